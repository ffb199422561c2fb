package roomrecord

// Returns at the edges of a pass: in the waiting room, at a revocation, and across a stop.

import (
	"errors"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// waitingWithLapsedPass has a host in a locked room, and the peer "first" in its waiting room.
func waitingWithLapsedPass(t *testing.T, way wayIn) *desk {
	t.Helper()
	d := newDesk(room.Config{Persistent: true})
	d.connect(t, "host", invited("host", true))
	d.connect(t, "first", way.first)
	d.report("first", room.PeerDisconnected{Reason: room.ConnectionLost})
	d.lock(t)
	d.wait(10 * time.Minute)

	if _, err := way.again(d); !errors.Is(err, admit.ErrWaiting) {
		t.Fatal(err)
	}
	return d
}

func (d *desk) admitFirstWaiting(t *testing.T) (visitor string) {
	t.Helper()
	visitor = d.meeting.State.Waiting(d.now.UnixMicro())[0]
	d.command(t, admit.Admit, visitor)
	return visitor
}

func TestLapsedPassIsListedAfterItsHolderHasStoppedWaiting(t *testing.T) {
	for name, way := range waysIn(time.Unix(1e9, 0)) {
		d := waitingWithLapsedPass(t, way)
		if d.mayReturn("first") {
			t.Errorf("%s is listed as waiting and as away", name)
		}

		d.wait(2 * time.Minute)
		if !d.mayReturn("first") {
			t.Errorf("%s is in neither list", name)
		}
	}
}

func TestRemovalOfAnAdmittedVisitorEndsItsLapsedPass(t *testing.T) {
	for name, way := range waysIn(time.Unix(1e9, 0)) {
		d := waitingWithLapsedPass(t, way)
		if err := d.edit().RemovePeer(d.admitFirstWaiting(t), ""); err != nil {
			t.Fatal(name, err)
		}

		if away := d.Passes().Away("", d.now); len(away) > 0 {
			t.Errorf("%s may return: %+v", name, away)
		}
	}
}

func TestRevocationSparesTheAdmissionOfAPeerWithoutALink(t *testing.T) {
	way := waysIn(time.Unix(1e9, 0))["REST"]
	d := waitingWithLapsedPass(t, way)
	d.admitFirstWaiting(t)
	d.wait(time.Second)
	d.revoke(t, d.now.UnixMicro())

	if _, err := way.again(d); err != nil {
		t.Error(err)
	}
}

func TestLongStopGivesNoGraceToAHostWhoHasLeft(t *testing.T) {
	d := newDesk(room.Config{Persistent: true})
	d.connect(t, "host", invited("host", true))
	d.report("host", room.PeerDisconnected{Reason: room.Left})

	d = restoredDesk(t, d.disk(), d.now.Add(admit.ReturnTime))
	d.wait(time.Second)
	if len(d.Peers()) > 0 || d.mayReturn("host") {
		t.Errorf("the host may return: %+v", d.Passes().Away("", d.now))
	}
}

func TestRevokedHostHasNoSessionAfterLeave(t *testing.T) {
	d := newDesk(room.Config{Persistent: true})
	d.connect(t, "host", invited("host", true))
	d.revoke(t, d.now.UnixMicro())
	d.command(t, admit.Leave, "host")
	d.report("host", room.PeerDisconnected{Reason: room.Left})

	if away := d.Passes().Away("host", d.now); len(away) > 0 {
		t.Errorf("the host may return: %+v", away)
	}
}

func TestLossJustBeforeAStopCountsFromTheStart(t *testing.T) {
	for _, c := range []struct {
		reason room.Disconnect
		before time.Duration
		want   bool
	}{
		{room.ConnectionLost, 2 * time.Second, true},
		{room.ConnectionLost, overdueGrace, false},
		{room.Left, 2 * time.Second, false},
	} {
		d := newDesk(room.Config{Persistent: true})
		d.connect(t, "guest", invited("guest", false))
		d.report("guest", room.PeerDisconnected{Reason: c.reason})
		d.wait(c.before)
		d.edit().Suspend()

		d = restoredDesk(t, d.disk(), d.now.Add(2*time.Hour))
		if d.mayReturn("guest") != c.want {
			t.Errorf("%+v: the list is %+v", c, d.Passes().Away("", d.now))
		}
	}
}

func TestSecondStartDoesNotRenewAPass(t *testing.T) {
	d := newDesk(room.Config{Persistent: true})
	d.connect(t, "member", room.PeerConfig{})
	disk := d.disk()

	d = restoredDesk(t, disk, d.now)
	d.now = d.now.Add(admit.Grace)
	e := d.edit()
	e.Tick()
	e.Save(disk)

	d = restoredDesk(t, disk, d.now.Add(admit.ReturnTime))
	if d.mayReturn("member") {
		t.Errorf("the member may return: %+v", d.Passes().Away("", d.now))
	}
}

// Its peer outlasts its "Leave" by half a minute.
func TestGuestWhoWaitsAgainIsListedOnlyWhileItsTokenWorks(t *testing.T) {
	for _, isRemoved := range []bool{false, true} {
		d, way := newDesk(room.Config{}), waysIn(time.Unix(1e9, 0))["guest"]
		d.connect(t, "first", way.first)
		d.set(t, admit.WaitingRoom, 1)
		d.drop("first")
		d.command(t, admit.Leave, "first")
		if _, err := way.again(d); !errors.Is(err, admit.ErrWaiting) {
			t.Fatal(err)
		}

		if isRemoved {
			if err := d.edit().RemovePeer("first", ""); err != nil || d.meeting.State.Knows("first", d.now.UnixMicro()) {
				t.Errorf("a removed guest waits: %v", err)
			}
			continue
		}

		d.command(t, admit.End, "")
		d.admitFirstWaiting(t)
		if peer, err := way.again(d); peer != "first" || err != nil {
			t.Errorf("after its admission to the next meeting, it comes as %s: %v", peer, err)
		}
	}
}
