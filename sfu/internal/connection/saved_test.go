package connection

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/saved"
)

func TestMoveForgetsNoField(t *testing.T) {
	type state struct {
		Snapshot Snapshot
		Report   Report
	}
	saved.Check[Connection, state](t, saved.As{
		"config":       "Snapshot.Simulcast",
		"link":         "Snapshot.Reception Report.Sending",
		"publisher":    "Report.Published",
		"transport":    "Snapshot.Inherited Report.ControlIndexes",
		"offerer":      "Snapshot.Offerer Report.OffererIndexes",
		"number":       "Report.Number",
		"version":      "Snapshot.Version Report.Version",
		"remote":       "Snapshot.Remote",
		"dtlsClient":   "Snapshot.Remote.Passive",
		"hasStandbys":  "Snapshot.HasStandbys",
		"takesNewKeys": "Snapshot.TakesNewKeys",
	}, saved.Transient{
		"they belong to this node":               "node handler",
		"the next offer has these m-lines again": "open",
		"a move restarts ICE":                    "local",
		"only a connection that is ready moves":  "ready early",
	})
	saved.Check[handler, state](t, saved.As{"channels": "Report.Data"}, saved.Transient{"they belong to this node's transport": "connection transport firstUse silentAt confirmed side ready optional"})
	saved.Check[Publisher, state](t, saved.As{"tracks": "Snapshot.Lines Report.Published", "weights": "Report.Published.Weight"}, saved.Transient{
		"they belong to this node":                                "config link member",
		"the new node logs a refused track once more":             "refused",
		"a session moves only after it has joined":                "pending",
		"a track that is published after a move keeps its own id": "former joinedAt",
	})
	saved.Check[publication, state](t, saved.As{
		"UpTrack":     "Snapshot.Lines Report.Published.Disabled Report.Published.Renumbered",
		"metadata":    "Report.Published.Metadata",
		"mutedByPeer": "Report.Published.MutedByPeer",
		"audience":    "Report.Published.Audience",
		"exempt":      "Report.Published.Exempt",
	}, nil)
}
