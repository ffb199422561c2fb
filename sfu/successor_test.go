package sfu

import (
	"testing"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// The refusal of an offer reaches its client before the peer learns of it, so a DELETE may come between them.
func TestClosedPeerReportsNoLoss(t *testing.T) {
	for _, closed := range []bool{false, true} {
		var p Peer
		p.closed.Store(closed)

		reported := false
		p.lost(&session{join: dialect.Join{Lost: func() { reported = true }}})
		if reported == closed {
			t.Errorf("closed: %t, and a loss is reported: %t", closed, reported)
		}
	}
}
