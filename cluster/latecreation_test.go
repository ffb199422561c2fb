package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/creation"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/node/etf"
)

func TestLateRoomWithAChosenIDIsKeptAndCompleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := newFakeNet().mesh(t, "f1@h", "f2@h", "f3@h")
		entry, owner := ms[1], ms[2] // f3 wins the tie
		owner.freezeBefore("gen " + fishjamService)
		var completed atomic.Int32
		ctx := room.WithLateCreation(t.Context(), func(context.Context) { completed.Add(1) })

		// The room may yet fail to appear, so a retry must not get "already exists".
		for _, m := range []*fakeMember{entry, entry, ms[0]} {
			if _, err := m.router.Create(ctx, room.Config{RoomID: "mine"}); !errors.Is(err, room.ErrUnreachable) {
				t.Fatalf("at %s, before the answer: %v", m.name, err)
			}
		}

		owner.hook(nil)
		owner.unfreeze()
		time.Sleep(creation.LateAnswerLimit)
		for _, m := range ms {
			if _, err := m.router.Create(ctx, room.Config{RoomID: "mine"}); !errors.Is(err, room.ErrExists) {
				t.Errorf("at %s, after the answer: %v", m.name, err)
			}
		}
		if copies(ms, "mine") != 1 || completed.Load() != 1 {
			t.Errorf("%d rooms, completed %d times", copies(ms, "mine"), completed.Load())
		}
	})
}

// Release 0.10.0 sends the request for any id.
func TestDiscardSparesARoomThatAClientMayKnow(t *testing.T) {
	m := newFakeNet().mesh(t, "f1@h")[0]
	used := room.NewID()
	for id, stays := range map[room.ID]bool{
		"chosen": true, used: true, room.NewID(): false, fishjam.RoutedID("f1@h"): false, room.ID(testProject(t).Prefix()) + room.NewID(): false,
	} {
		r := room.Room{ID: id}
		if id == used {
			r.Peers = []room.Peer{{ID: "ana"}}
		}
		m.local.rooms[id] = r

		request, _ := json.Marshal(id) // a string
		_, err := m.creator.Handlers()[creation.DiscardRequest](t.Context(), request)
		if err != nil || m.local.Has(id) != stays {
			t.Errorf("%s stays: %t; %v", id, m.local.Has(id), err)
		}
	}
}

func TestNodeThatWouldIgnoreALockGetsNoLockedRoom(t *testing.T) {
	ms := newFakeNet().mesh(t, "f1@h", "f2@h")
	serve := ms[0].gen[fishjamService]
	ms[0].gen[fishjamService] = func(ctx context.Context, from string, request etf.Term) (etf.Term, error) {
		if call, _ := etf.AsTuple(request, 2); !etf.Equal(call[0], etf.Atom("create_room")) {
			return etf.Tuple{etf.Atom("error"), etf.Atom("unknown_call")}, nil // as release 0.10.0 does
		}
		return serve(ctx, from, request)
	}

	for _, id := range []room.ID{"", "a", "", "b"} {
		c, err := ms[1].router.Create(t.Context(), room.Config{RoomID: id, Meeting: admit.Setup{Locked: true}})
		if err != nil || !strings.HasPrefix(c.Address, "f2@") {
			t.Errorf("room %q is at %q: %v", id, c.Address, err)
		}
	}
}

func TestPausedNodeRefusesItsBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := newFakeNet().mesh(t, "f1@h", "f2@h")
		refuses := func() bool { return ms[0].routes.RefuseBacklog("f2@h") != nil }
		ms[0].client.Ping(0)
		time.Sleep(time.Second)
		if refuses() {
			t.Error("it refuses without a pause")
		}

		time.Sleep(membership.SuspectAfter)
		beforeTick := refuses()
		ms[0].client.Ping(1)
		afterTick := refuses()
		time.Sleep(membership.BacklogPeriod)
		if !beforeTick || !afterTick || refuses() {
			t.Errorf("it refuses before its next tick: %t, after it: %t, and later: %t", beforeTick, afterTick, refuses())
		}
	})
}
