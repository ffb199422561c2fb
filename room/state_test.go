package room

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestPeerless(t *testing.T) {
	tests := []struct {
		status []string
		want   bool
	}{
		{nil, true},
		{[]string{"disconnected"}, true},
		{[]string{"disconnected", "connected"}, false},
	}
	for _, tt := range tests {
		var s state
		for _, status := range tt.status {
			s.peers = append(s.peers, &Peer{Status: status})
		}
		if got := s.peerless(); got != tt.want {
			t.Errorf("%v: %v", tt.status, got)
		}
	}
}

func TestSnapshotIsACopy(t *testing.T) {
	s := state{id: "r", config: Config{RoomID: "r"}, peers: []*Peer{{ID: "p"}}, members: make([]*member, 1), timers: []*purge{{}}, components: []Component{{ID: "c"}}}
	snap := s.snapshot()
	s.add(Peer{ID: "q"}, nil)
	later := s.snapshot()
	s.edit(0).ID, s.components[0].ID = "x", "x"
	s.remove(1)
	s.add(Peer{ID: "z"}, nil)
	if later := later.room(); len(later.Peers) != 2 || later.Peers[0].ID != "p" || later.Peers[1].ID != "q" {
		t.Errorf("a later snapshot has %+v", later.Peers)
	}
	want := Room{ID: "r", Config: Config{RoomID: "r"}, Peers: []Peer{{ID: "p"}}, Components: []Component{{ID: "c"}}}
	if diff := cmp.Diff(want, snap.room()); diff != "" {
		t.Error(diff)
	}
}

func TestEditCopiesOnlyItsPeer(t *testing.T) {
	var s state
	s.add(Peer{ID: "p"}, nil)
	s.add(Peer{ID: "q"}, nil)
	for _, status := range []string{Connected, Disconnected} {
		before := s.snapshot()
		p := s.edit(1)
		if p.Status = status; s.edit(1) != p {
			t.Error("a second edit has detached the first")
		}
		if after := s.snapshot(); after.peers[0] != before.peers[0] || after.room().Peers[1].Status != status || before.room().Peers[1].Status == status {
			t.Errorf("before: %+v, after: %+v", before.room().Peers, after.room().Peers)
		}
	}
}

func TestLatestArmingWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p purge
		box := make(chan uint64, 10)
		after := func(d time.Duration, n uint64) func() {
			timer := time.AfterFunc(d, func() { box <- n })
			return func() { timer.Stop() }
		}
		p.arm(60, time.Now(), after)
		time.Sleep(40 * time.Second)
		p.arm(60, time.Now(), after)
		time.Sleep(59 * time.Second)
		synctest.Wait()
		if len(box) != 0 {
			t.Fatal("the first arming fired")
		}
		time.Sleep(2 * time.Second)
		if due := <-box; !p.latest(due) || p.latest(1) {
			t.Errorf("wrong arming %v", due)
		}
		p.arm(60, time.Now(), after)
		stale := p.armed
		p.disarm()
		p.disarm()
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if len(box) != 0 || p.latest(stale) {
			t.Error("disarmed and yet due")
		}
	})
}
