package relay

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/sfu/internal/handover"
)

func TestSuspendedTrunkEndsNoMoveAfterItsRelease(t *testing.T) {
	posted := 0
	r := &Relay{moves: map[string]*MoveLink{}, post: func(string, []byte) { posted++ }}
	n := &relayNode{relay: r, name: "b", up: true}
	r.nodes = map[string]*relayNode{"b": n}
	early, _ := r.OpenMove("b", "early") // the trunk works
	released, _ := r.OpenMove("b", "released")
	released.Send(MoveMessage{Event: handover.Release})

	n.suspended = true
	n.failMoves(true)
	if len(early.Inbox) != 1 || len(released.Inbox) != 0 {
		t.Errorf("the early move has %d events, and the released one %d", len(early.Inbox), len(released.Inbox))
	}
	early.Send(MoveMessage{Event: handover.Abort})
	if posted != 2 {
		t.Error("the other node, which may wait for the outcome, gets no Abort")
	}
	n.failMoves(false)
	if len(released.Inbox) != 1 {
		t.Error("the released move outlasts its trunk")
	}
}

func TestTargetOfAForgottenMoveGetsAbort(t *testing.T) {
	var posted []string
	r := &Relay{moves: map[string]*MoveLink{}, post: func(_ string, message []byte) { posted = append(posted, string(message)) }}
	n := &relayNode{relay: r, name: "b", up: true}
	n.takeMove(MoveMessage{ID: "given up", Event: handover.Abort}) // a response to this would never end
	n.takeMove(MoveMessage{ID: "given up", Event: handover.Prepared})
	if want := fmt.Sprintf(`"ID":"given up","Event":%d`, handover.Abort); len(posted) != 1 || !strings.Contains(posted[0], want) {
		t.Errorf("the target gets %q", posted)
	}
}
