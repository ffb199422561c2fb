package sfu

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/saved"
	"github.com/fjord-media/fjord/sfu/internal/relay"
)

// The parts of a session have the same test for their own fields.
func TestMoveForgetsNoField(t *testing.T) {
	type state struct {
		Snapshot relay.SnapshotParts
		Report   relay.ReportParts
	}
	saved.Check[Peer, state](t, saved.As{
		"options": "Snapshot.Dialect Snapshot.Simulcast",
		"meter":   "Report.Played",
		"rules":   "Report.Permissions Report.Selection",
		"session": "Snapshot Report",
		"dialect": "Snapshot.Dialect",
	}, saved.Transient{
		"the new node makes its own peer":                "id room log box closed waiting retired entered returns sessionlessAt arriving",
		"only a client that cannot move has a successor": "successor",
		"each websocket has its own first event":         "firstEventLimit firstEventDue",
		"rate limits start full":                         "limiter budget complaints",
	})
	saved.Check[Rules, state](t, saved.As{"Permissions": "Report.Permissions", "Grants": "Report.Grants", "selection": "Report.Selection"}, saved.Transient{
		"the restored join sets them":             "endpoint decrypts records",
		"the room sets the rules on the new node": "Muted Identity Subscriptions HandLowered RoomAttributes",
	})
	saved.Check[session, state](t, saved.As{
		"metadata":      "Report.Metadata",
		"connection":    "Snapshot.Snapshot Report.Report",
		"subscriptions": "Report.State",
		"roster":        "Report.Others",
		"selective":     "Report.Selection",
		"inbox":         "Report.Inbox",
		"packets":       "Report.Packets",
		"moves":         "Report.Messages",
	}, saved.Transient{
		"the dialect makes them from its own fields": "join client",
		"they belong to this node":                   "peer member closed lost loggedEncrypted checkpoints results",
	})
	saved.Check[moves, state](t, saved.As{"departure": "Report.Messages"}, saved.Transient{
		"they describe the move to this node": "arrived delivered",
	})
	saved.Check[eventRoster, state](t, saved.As{"absent": "Report.Others"}, saved.Transient{"it belongs to this node": "session"})
	saved.Check[pooledRoster, state](t, saved.As{"size": "Report.Pool.Size"}, saved.Transient{
		"the new node sends its whole directory": "session entered directory rules pages pagesStarted",
	})
}
