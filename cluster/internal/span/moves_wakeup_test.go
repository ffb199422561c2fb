package span

// A node that wakes up from a pause gets old and new messages at once, and handles them in any order.
// A simulated cluster cannot choose that order, so these tests play the other node.

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// meetB connects a node b that takes no peers.
func (n loneNode) meetB() {
	connect(n.Service, "b")
	n.fromB(envelope{Hello: true, Beat: &beat{Draining: true}})
}

func (n loneNode) fromB(e envelope) {
	message, err := json.Marshal(e)
	if err != nil {
		n.t.Error(err)
	}
	n.Receive("b", 1, message)
}

// stamp is later than all that the node has made, and earlier than those that it will make.
func (n loneNode) stamp() replica.Stamp { return locked(n.shared, n.replica.Stamp) }

// slowAdmissions is a relay whose admissions last until the node stops.
type slowAdmissions struct {
	*sfu.Relay
	ids chan string
}

func (slowAdmissions) Synced(string) bool { return true }

func (r slowAdmissions) Admit(ctx context.Context, _, _, _, id, _ string, _ func() error) error {
	r.ids <- id
	<-ctx.Done()
	return errors.New("the node stops")
}

func TestDelayedMoveDoesNotReplaceItsRetry(t *testing.T) {
	var log logtest.Buffer
	admitted := make(chan string, 3)
	n := startLoneNode(t, func(o *Options) {
		o.Relay = slowAdmissions{o.Relay.(*sfu.Relay), admitted}
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	peer := n.add(room.PeerConfig{})
	n.meetB()

	move := func(id string) envelope {
		return envelope{Move: &moveRequest{Room: "r", Peer: peer, Generation: n.stamp(), ID: id}}
	}
	admits := func(want string) {
		t.Helper()
		wait.For(t, "a move is admitted", func() bool { return len(admitted) > 0 })
		if got := <-admitted; got != want {
			t.Fatalf("the %s move is admitted, want the %s one", got, want)
		}
	}
	first, second, third := move("first"), move("second"), move("third")

	n.fromB(second)
	admits("second")

	n.fromB(first)
	wait.For(t, "the first move is refused or admitted", func() bool {
		return strings.Contains(log.String(), "a peer was not moved to this node") || len(admitted) > 0
	})

	n.fromB(third)
	admits("third")
}

// watchedSocket reports its close.
type watchedSocket struct {
	absentSocket
	onClose func(reason string)
}

func (s watchedSocket) Close(_ int, reason string) { s.onClose(reason) }

// The client has been on node b during the pause, and has come back. This node still has its first
// session, and learns of the second while the third replaces the first.
func TestReturnToAPausedNodeKeepsItsSession(t *testing.T) {
	n, client := startLoneNode(t), absentSocket{room.Client{ID: "c"}}
	peer, other := n.add(room.PeerConfig{}), n.add(room.PeerConfig{})

	joinOther := func() {
		_, err := n.Rooms.Join(t.Context(), "r", other, absentSocket{room.Client{ID: "other"}})
		n.want(err, nil)
	}
	joinOther()

	var update envelope
	var updated, ended atomic.Bool
	_, err := n.Rooms.Join(t.Context(), "r", peer, watchedSocket{client, func(string) {
		n.fromB(update)
		updated.Store(true)
	}})
	n.want(err, nil)

	n.meetB()
	onB := locked(n.shared, func() replica.Peer { record, _ := n.replica.Peer("r", peer); return record })
	onB.Presence = replica.Presence{Seat: nodeB, Connected: true, Generation: n.stamp()}
	update.Replica = &replica.Message{Update: &replica.Update{ID: "r", Peers: []replica.Peer{onB}}}

	_, err = n.Rooms.Join(t.Context(), "r", peer, watchedSocket{client, func(string) { ended.Store(true) }})
	n.want(err, nil)
	if !updated.Load() {
		t.Fatal("the first session has not been replaced")
	}

	joinOther() // each join closes the connections that the records lack
	if ended.Load() {
		t.Error("the newest session has ended")
	}
}
