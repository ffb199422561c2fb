package fishjam

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/saved"
)

// oneOffer is missing, because its clients cannot move.
func TestMoveForgetsNoField(t *testing.T) {
	type state struct {
		Snapshot features
		Report   report
	}
	saved.Check[socket, state](t, saved.As{"resume": "Report"}, saved.Transient{"they belong to this node": "peer id log send"})
	saved.Check[resumption, state](t, saved.As{
		"possible": "Snapshot.Resumes",
		"received": "Report.Received",
		"handled":  "Report.Received",
		"id":       "Report.ResumeID",
		"sent":     "Report.Acknowledged Report.Events",
	}, saved.Transient{"they belong to a websocket of this node": "uncounted next"})
	saved.Check[call, state](t, saved.As{"features": "Snapshot", "rounds": "Report"}, saved.Transient{"they belong to this node": "socket session"})
	saved.Check[rounds, state](t, saved.As{"again": "Report.Again", "wanted": "Report.Wanted"}, saved.Transient{
		"they belong to this node":                  "call move timers",
		"a move ends the round":                     "state crossed retries requests deferred since answeredAt",
		"they describe this node's ICE credentials": "generation confirmed took",
	})
}
