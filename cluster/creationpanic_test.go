package cluster

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// createUntilPanic recovers as the HTTP server does.
func createUntilPanic(t *testing.T, r *Router, cfg room.Config) {
	defer func() {
		if recover() == nil {
			t.Error("the creation did not panic")
		}
	}()
	_, _ = r.Create(t.Context(), cfg)
}

func TestPanicInUsagePollReleasesWaitersAndID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFakeNet().mesh(t, "f2@h", "f1@h")[0]
		var polled atomic.Bool
		m.calling = func(function string) {
			if strings.Contains(function, "usage") && !polled.Swap(true) {
				time.Sleep(time.Millisecond)
				panic("bug")
			}
		}
		go createUntilPanic(t, m.router, room.Config{RoomID: "x"})
		synctest.Wait()
		created, err := m.router.Create(t.Context(), room.Config{})
		if err != nil || created.Address != "f1@h:4000" { // without a poll of its own, it would not know that f1 takes rooms
			t.Fatalf("the creation that shared the poll: %+v, %v", created, err)
		}
		synctest.Wait()
		if _, err = m.router.Create(t.Context(), room.Config{RoomID: "x"}); err != nil {
			t.Errorf("the retry of the creation that panicked: %v", err)
		}
	})
}

type panickingLocal struct{ *fakeLocal }

func (panickingLocal) Create(context.Context, room.Config) (room.Created, error) { panic("bug") }

func TestPanicInCreationFreesCapacity(t *testing.T) {
	m := newFakeNet().mesh(t, "f1@h")[0]
	m.Cluster.local.Limits = Limits{Rooms: 1}
	m.Cluster.local.Local = panickingLocal{m.local}
	createUntilPanic(t, m.router, room.Config{RoomID: "x"})
	m.Cluster.local.Local = m.local
	if _, err := m.router.Create(t.Context(), room.Config{RoomID: "x"}); err != nil {
		t.Error(err)
	}
}
