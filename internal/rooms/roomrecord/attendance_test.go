package roomrecord

// The attendance of a meeting decides when it ends, and which passes still count.

import (
	"encoding/json"
	"errors"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/mutes"
)

const week = 7 * 24 * time.Hour

func (d *desk) drop(peer string) { d.report(peer, room.PeerDisconnected{Reason: room.ConnectionLost}) }

func (d *desk) set(t *testing.T, name string, value int) {
	t.Helper()
	d.must(t, room.HostAction{Command: admit.Command{Tool: admit.Configure, Settings: map[string]int{name: value}}})
}

// visit has someone enter past the lock, and leave a second later.
func (d *desk) visit(t *testing.T, id string, cfg room.PeerConfig) {
	t.Helper()
	d.wait(time.Second)
	d.set(t, admit.Locked, 0)
	d.connect(t, id, cfg)
	d.lock(t)
	d.wait(time.Second)
	d.drop(id)
}

func (d *desk) shownMeeting() admit.Meeting {
	r := d.WithoutPeers()
	return r.Meeting.AsOf(r.Vacancy, d.now)
}

func TestWhatOvertakesALapsedPass(t *testing.T) {
	visits := func(cfg room.PeerConfig) func(*testing.T, *desk) {
		return func(t *testing.T, d *desk) { t.Helper(); d.visit(t, "next", cfg) }
	}
	hostLeavesAfter := func(stay time.Duration) func(*testing.T, *desk) {
		return func(t *testing.T, d *desk) {
			t.Helper()
			d.connect(t, "host", invited("host", true))
			d.wait(stay)
			d.drop("host")
		}
	}
	admits := func(hidden bool) func(*testing.T, *desk) {
		return func(t *testing.T, d *desk) {
			t.Helper()
			d.wait(time.Second)
			d.set(t, admit.Locked, 0)
			d.set(t, admit.WaitingRoom, 1)
			cfg := invited("next", false)
			cfg.Identity.Hidden = hidden
			_, _ = d.edit().AddPeer("next", cfg)
			d.admitFirstWaiting(t)
		}
	}

	for name, c := range map[string]struct {
		meanwhile func(*testing.T, *desk)
		want      error
	}{
		"nothing":                         {func(*testing.T, *desk) {}, nil},
		"a guest, without a host":         {visits(invited("next", false)), admit.ErrLocked},
		"a member of the backend":         {visits(room.PeerConfig{}), admit.ErrLocked},
		"an exempt peer":                  {visits(room.PeerConfig{Entry: admit.Entry{Exempt: true}}), nil},
		"a hidden viewer":                 {visits(room.PeerConfig{Identity: room.Identity{Hidden: true}}), nil},
		"an agent":                        {visits(room.PeerConfig{Identity: room.Identity{Agent: true}}), nil},
		"a host within the two minutes":   {hostLeavesAfter(admit.Grace - time.Second), nil},
		"a host beyond the two minutes":   {hostLeavesAfter(admit.Grace), admit.ErrWaiting},
		"an admission that is not used":   {admits(false), admit.ErrWaiting},
		"the admission of a hidden guest": {admits(true), nil},
		"a guest, after a host has left": {func(t *testing.T, d *desk) {
			t.Helper()
			hostLeavesAfter(time.Second)(t, d)
			d.visit(t, "next", invited("next", false))
		}, admit.ErrWaiting},
		"a patient who was added a day before": {func(t *testing.T, d *desk) {
			t.Helper()
			d.wait(time.Second)
			if err := d.edit().Enter("expected", admit.Ticket{}); err != nil {
				t.Fatal(err)
			}
			d.report("expected", nil)
		}, admit.ErrLocked},
		"an encoder": {func(t *testing.T, d *desk) { t.Helper(); d.wait(time.Second); d.publishWithKey(t, "expected") }, nil},
	} {
		for wayName, way := range waysIn(time.Unix(1e9, 0).Add(24 * time.Hour)) {
			for _, restarts := range []bool{false, true} {
				d := newDesk(room.Config{Persistent: true})
				_, _ = d.edit().AddPeer("expected", room.PeerConfig{})
				d.wait(24 * time.Hour)
				d.connect(t, "first", way.first)
				d.lock(t)
				d.drop("first")

				c.meanwhile(t, d)
				d.wait(10 * time.Minute)
				if restarts {
					d = restoredDesk(t, d.disk(), d.now)
				}
				for range 2 { // whoever waits keeps waiting
					if _, err := way.again(d); !errors.Is(err, c.want) {
						t.Errorf("after %s, restart %t: %s gets %v, want %v", name, restarts, wayName, err, c.want)
					}
				}
			}
		}
	}
}

func TestHostWhomACrashHasCutOvertakesAPass(t *testing.T) {
	for _, downtime := range []time.Duration{time.Second, 5 * time.Minute} {
		d := newDesk(room.Config{Persistent: true})
		d.connect(t, "host", invited("host", true))
		d.visit(t, "first", room.PeerConfig{})
		d.wait(5 * time.Minute)

		d = restoredDesk(t, d.disk(), d.now)
		d.wait(downtime) // the second outlasts the host's peer
		if err := d.edit().Enter("first", admit.Ticket{}); !errors.Is(err, admit.ErrWaiting) {
			t.Errorf("%s after the start: %v", downtime, err)
		}
	}
}

func TestLockedClassReturnsAfterItsHostHasLeft(t *testing.T) {
	ways := waysIn(time.Unix(1e9, 0))
	ways["added again"] = wayIn{room.PeerConfig{Identity: room.Identity{Subject: "ana"}}, func(d *desk) (string, error) {
		p, err := d.edit().AddPeer("again", room.PeerConfig{Identity: room.Identity{Subject: "ana"}})
		return p.ID, err
	}}

	for name, way := range ways {
		d := newDesk(room.Config{})
		d.connect(t, "host", invited("host", true))
		d.connect(t, "first", way.first)
		d.connect(t, "classmate", room.PeerConfig{})
		d.lock(t)
		d.set(t, admit.JoinMuted, 1)
		for _, peer := range []string{"host", "first", "classmate"} {
			d.wait(time.Second)
			d.drop(peer)
		}
		d.wait(5 * time.Minute)

		peer, err := way.again(d)
		if err != nil || len(d.Entry(peer).Muted()) > 0 {
			t.Fatalf("%s gets %v, or is muted", name, err)
		}
		d.report(peer, nil)
		d.wait(time.Second)
		if err := d.edit().Enter("classmate", admit.Ticket{}); err != nil {
			t.Errorf("after the return of %s, its classmate gets %v", name, err)
		}
	}
}

// It is the next appointment of someone else's, although its peer has been there before.
func TestWhoReturnsAsANewcomer(t *testing.T) {
	member := room.PeerConfig{Identity: room.Identity{Subject: "ben"}}
	for name, before := range map[string]func(*desk){
		"added again long before": func(d *desk) {
			d.visit(t, "ben", member)
			_, _ = d.edit().AddPeer("again", member)
			d.wait(10 * time.Minute)
		},
		"added twice": func(d *desk) {
			_, _ = d.edit().AddPeer("ben", member)
			_, _ = d.edit().AddPeer("again", member)
		},
	} {
		d := newDesk(room.Config{})
		before(d)
		d.visit(t, "first", room.PeerConfig{})
		d.wait(time.Second)
		if err := d.edit().Enter("ben", admit.Ticket{}); err != nil {
			t.Fatal(name, err)
		}
		d.report("ben", nil)

		d.wait(10 * time.Minute)
		if err := d.edit().Enter("first", admit.Ticket{}); !errors.Is(err, admit.ErrLocked) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWhoKeepsAMeetingFromEnding(t *testing.T) {
	liveKit := func(kind string) room.PeerConfig {
		return room.PeerConfig{Identity: room.Identity{Subject: kind, Attributes: room.Attributes(`{"livekitKind":"` + kind + `"}`)}}
	}
	for name, c := range map[string]struct {
		cfg          room.PeerConfig
		keyed, keeps bool
	}{
		"a member": {keeps: true}, "a hidden viewer": {cfg: room.PeerConfig{Identity: room.Identity{Hidden: true}}, keeps: true},
		"a phone": {cfg: liveKit("sip"), keeps: true}, "an agent": {cfg: room.PeerConfig{Identity: room.Identity{Agent: true}}},
		"LiveKit's agent": {cfg: liveKit("agent")}, "an ingress": {cfg: liveKit("ingress")}, "a stream key": {keyed: true},
	} {
		d := newDesk(room.Config{})
		_, _ = d.edit().AddPeer("stays", c.cfg)
		if c.keyed {
			d.must(t, room.Retain{Peer: "stays"})
		}
		d.report("stays", nil)
		d.visit(t, "guest", invited("guest", false))

		d.wait(admit.VacantTime - time.Millisecond)
		isEarly := d.shownMeeting().LastEnd() != 0
		d.wait(time.Millisecond)
		shown := d.shownMeeting().LastEnd()

		d.wait(week)
		d.connect(t, "host", invited("host", true))
		d.wait(time.Minute)
		if stored := d.meeting.State.LastEnd(); isEarly || (stored == 0) != c.keeps || stored != shown || !d.Entry("stays").Connected() {
			t.Errorf("%s: early %t, shown %d, stored %d, %+v", name, isEarly, shown, stored, d.Entry("stays").Snapshot())
		}
	}
}

func TestEveryDepartureBeginsTheHour(t *testing.T) {
	for name, leave := range map[string]func(*desk){
		"lost":    func(d *desk) { d.drop("guest") },
		"removed": func(d *desk) { _ = d.edit().RemovePeer("guest", "") },
		"crashed": func(d *desk) { d.report("guest", room.PeerCrashed{}) },
		"cut":     func(d *desk) { *d = *restoredDesk(t, d.disk(), d.now) },
		"cut, and removed at once": func(d *desk) {
			*d = *restoredDesk(t, d.disk(), d.now)
			_ = d.edit().RemovePeer("guest", "")
		},
		"removed on a node that keeps no traces": func(d *desk) {
			p := d.Entry("guest").Peer
			p.Removed = write(d.edit(), &Removal{At: d.now.UnixMilli()})
			d.edit().Merge(Update{Header: d.Header, Peers: []Peer{p}})
		},
	} {
		d := newDesk(room.Config{Persistent: true})
		d.visit(t, "early", room.PeerConfig{})
		d.set(t, admit.Locked, 0)
		d.connect(t, "guest", invited("guest", false))
		d.wait(3 * time.Hour)
		leave(d)
		due := d.now.Add(admit.VacantTime)

		isEarly := d.shownMeeting().LastEnd() != 0
		d.wait(10 * time.Minute)
		d = restoredDesk(t, d.disk(), d.now.Add(week))
		if end := d.shownMeeting().LastEnd(); isEarly || end != due.UnixMicro() {
			t.Errorf("%s: early %t, ends at %s, want %s", name, isEarly, time.UnixMicro(end), due)
		}
	}
}

func TestEndLiftsOnlyWhatHostsHaveDecided(t *testing.T) {
	for name, end := range map[string]func(*desk){
		"request": func(d *desk) { d.command(t, admit.End, "") },
		"timeout": func(d *desk) { d.wait(week) },
	} {
		d := newDesk(room.Config{})
		for _, id := range []string{"host's", "backend's", "both"} {
			d.connect(t, id, room.PeerConfig{})
			d.publish(id, "voice", "audio", mutes.Microphone)
		}
		d.must(t, room.MuteTrack{Peer: "backend's", Track: "voice", Muted: true})
		d.must(t, room.MuteTrack{Peer: "both", Track: "voice", Muted: true})
		d.command(t, admit.Mute, "host's")
		d.command(t, admit.Mute, "both")
		d.must(t, room.HostAction{Command: admit.Command{Tool: admit.MuteAll, Lasting: true, ByHost: true}})
		for _, p := range slices.Clone(d.Peers()) {
			d.drop(p.ID)
		}

		end(d)
		d.connect(t, "next", invited("next", false))
		for id, want := range map[string]int{"host's": 0, "backend's": 2, "both": 2, "next": 0} {
			if got := d.Entry(id).Muted(); len(got) != want {
				t.Errorf("after a %s, %s has the mutes %q", name, id, got)
			}
		}
	}
}

func TestTimeoutKeepsOnlyThePassesOfThoseWhomTheBackendExpects(t *testing.T) {
	d := newDesk(room.Config{})
	_, _ = d.edit().AddPeer("added", room.PeerConfig{})
	_, _ = d.edit().AddPeer("signed", joinToken("ana", d.now))
	d.connect(t, "guest", invited("guest", false))
	d.set(t, admit.WaitingRoom, 1)
	for id, byHost := range map[string]bool{"host's": true, "backend's": false} {
		_, _ = d.edit().AddPeer(id, room.PeerConfig{})
		d.must(t, room.HostAction{Command: admit.Command{Tool: admit.Admit, Target: id, ByHost: byHost}})
	}
	d.drop("guest")

	d.wait(admit.VacantTime - time.Minute)
	for id, tool := range map[string]admit.Tool{"admitted": admit.Admit, "denied": admit.Deny} {
		_, _ = d.edit().AddPeer(id, invited(id, false))
		d.command(t, tool, id)
	}

	d.wait(time.Minute)
	if away := d.Passes().Away("", d.now); len(away) != 2 || away[0].ID != "added" || away[1].ID != "backend's" {
		t.Errorf("before any request, %+v are away", away)
	}
	for id, want := range map[string]error{"added": nil, "backend's": nil, "host's": admit.ErrWaiting, "signed": admit.ErrWaiting} {
		if err := d.edit().Enter(id, admit.Ticket{}); !errors.Is(err, want) {
			t.Errorf("%s gets %v", id, err)
		}
	}
	for _, id := range []string{"admitted", "denied"} {
		if _, err := d.edit().AddPeer(id, invited(id, false)); !errors.Is(err, admit.ErrWaiting) {
			t.Errorf("the %s guest gets %v", id, err)
		}
	}
}

func TestGroupsReturnToTheirMeeting(t *testing.T) {
	for absence, want := range map[time.Duration]error{70 * time.Minute: nil, longAbsence + 59*time.Minute: nil, longAbsence + 61*time.Minute: admit.ErrLocked} {
		d, cfg := newDesk(room.Config{Persistent: true}), waysIn(time.Unix(1e9, 0))["LiveKit"].first
		d.connect(t, "first", cfg)
		d.lock(t)
		d.command(t, admit.MoveOut, "ana")
		d.report("first", room.PeerDisconnected{Reason: room.Left})
		cfg.Entry.MovedOut = d.now.UnixMilli()

		d.wait(absence)
		cfg.Issued = d.now.UnixMilli()
		if _, err := d.edit().AddPeer("back", cfg); !errors.Is(err, want) {
			t.Errorf("after %s: %v", absence, err)
		}
	}
}

// A node that was cut off has taken the room for empty.
func TestTimeoutBeyondAPartitionTakesNothingFromThoseWhoStayed(t *testing.T) {
	d := newDesk(room.Config{})
	for _, id := range []string{"stays", "lost"} {
		d.connect(t, id, room.PeerConfig{})
		d.command(t, admit.Mute, id)
	}
	d.lock(t)

	isolated := &desk{ID: "r", clock: Clock{Node: "other 1", Time: d.clock.Time}, now: d.now}
	isolated.edit().Merge(d.Whole())
	for _, found := range slices.Clone(isolated.Peers()) {
		p := found.Peer
		p.Presence.Connected, p.Presence.Doubts, p.DisconnectedAt = false, 1, d.now.UnixMilli()
		isolated.edit().commit(isolated.Header, p)
	}
	isolated.wait(2 * time.Hour)
	isolated.set(t, admit.Locked, 1)

	d.wait(2 * time.Hour)
	refuted := d.Entry("stays").Presence
	refuted.Doubts = 2
	d.edit().TakeReport("stays", refuted)
	d.edit().Merge(isolated.Whole())
	d.wait(time.Minute)

	d.drop("stays")
	if err := d.edit().Enter("stays", admit.Ticket{}); d.meeting.State.LastEnd() == 0 || err != nil || len(d.Entry("stays").Muted()) == 0 {
		t.Errorf("the peer that has stayed gets %v, and the mutes %q", err, d.Entry("stays").Muted())
	}
	if err := d.edit().Enter("lost", admit.Ticket{}); !errors.Is(err, admit.ErrLocked) || len(d.Entry("lost").Muted()) > 0 {
		t.Errorf("the peer that was really lost gets %v, and the mutes %q", err, d.Entry("lost").Muted())
	}
}

func TestMeetingEndsOnceAfterAClockWasAhead(t *testing.T) {
	d := newDesk(room.Config{})
	d.now = d.now.AddDate(1, 0, 0)
	d.visit(t, "then", room.PeerConfig{})
	d.now = d.now.AddDate(-1, 0, 0)

	d.visit(t, "guest", invited("guest", false))
	d.must(t, room.HostAction{Command: admit.Command{Tool: admit.MuteAll, Lasting: true, ByHost: true}})
	d.now = d.now.Add(admit.VacantTime)
	d.lock(t)
	end := d.meeting.State.LastEnd()

	d.lock(t)
	if m := d.meeting.State; end == 0 || m.LastEnd() != end || m.MutedAll() {
		t.Errorf("the ends are %d and %d: %+v", end, m.LastEnd(), m)
	}
}

// Release 0.10.0 has kept no trace of a guest who has left.
func TestStoredMuteOfEveryoneEnds(t *testing.T) {
	d := newDesk(room.Config{})
	d.must(t, room.HostAction{Command: admit.Command{Tool: admit.MuteAll, Lasting: true}})
	d.wait(week)
	d.connect(t, "next", invited("next", false))
	d.wantMuted(t, "next", "")
}

// See docs/develop/formats.md.
func TestSampleOfAttendance(t *testing.T) {
	var records map[string]json.RawMessage
	text, err := os.ReadFile("../../../testdata/formats/attendance-1/records.json")
	if err = errors.Join(err, json.Unmarshal(text, &records)); err != nil {
		t.Fatal(err)
	}
	disk := memoryDisk{}
	for name, value := range records {
		disk[name] = value
	}

	d := restoredDesk(t, disk, time.Unix(1e9, 0).Add(week+10*time.Minute))
	m := d.meeting.State
	if m.LastEnd() == 0 || m.LastRequestedEnd() != 0 || m.When(admit.LastPerson) == 0 || m.When(admit.LastHost) == 0 {
		t.Errorf("the meeting is %+v", m)
	}
	if err := d.edit().Enter("overtaken", admit.Ticket{}); !errors.Is(err, admit.ErrWaiting) {
		t.Errorf("the overtaken peer gets %v", err)
	}
	if !d.Entry("admitted").Pass.Value.ByHost || !d.Entry("renewed").Pass.Value.Renewed {
		t.Error("a pass has lost a field")
	}

	d.command(t, admit.End, "")
	d.wantMuted(t, "renewed", "camera")
}

func TestHostWhoIsAwayOvertakesNobody(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "host", invited("host", true))
	d.visit(t, "first", room.PeerConfig{})
	d.wait(admit.Grace - time.Second)
	d.drop("host")
	d.wait(time.Minute)
	if err := d.edit().Enter("first", admit.Ticket{}); err != nil || !d.Entry("host").Visible() {
		t.Errorf("%v, beside %+v", err, d.Entry("host").Snapshot())
	}
}

func TestOnlyArrivalsAndDeparturesLeaveTraces(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "host", invited("host", true))
	d.visit(t, "expected", room.PeerConfig{Identity: room.Identity{Subject: "ana"}})
	_, _ = d.edit().AddPeer("again", room.PeerConfig{Identity: room.Identity{Subject: "ana"}})
	d.wait(time.Hour)

	before := d.meeting.State
	d.publish("host", "voice", "audio", mutes.Microphone)
	d.edit().TakeReport("expected", d.Entry("expected").Presence) // its media node repeats itself
	if !reflect.DeepEqual(d.meeting.State, before) {
		t.Errorf("%+v has become %+v", before, d.meeting.State)
	}

	d.command(t, admit.End, "")
	other := &desk{ID: "r", clock: Clock{Node: "other 1"}, now: d.now.Add(time.Second)}
	whole := d.Whole()
	whole.Peers[0].DisconnectedAt = other.now.UnixMilli()
	other.edit().Merge(whole)
	if m := other.meeting.State; m.When(admit.LastHost) != 0 || m.When(admit.LastPerson) != 0 {
		t.Errorf("the next meeting has the traces of the last: %+v", m)
	}

	part := newDesk(room.Config{})
	e := part.edit()
	e.Part = true
	e.Put("guest", room.PeerConfig{}, nil)
	e.TakeReport("guest", Presence{}.Next(e.Stamp(), Local, "", part.now))
	e.TakeReport("guest", part.Entry("guest").Presence.Lost())
	if !part.meeting.State.IsZero() {
		t.Errorf("a part has the meeting %+v", part.meeting.State)
	}
}

func TestConnectedPlayerKeepsItsPassThroughATimeout(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "player", room.PeerConfig{})
	d.must(t, room.Retain{Peer: "player"})
	d.visit(t, "guest", invited("guest", false))
	d.wait(week)
	if err := d.edit().Enter("player", admit.Ticket{}); err != nil || d.meeting.State.LastEnd() == 0 {
		t.Errorf("%v, in %+v", err, d.meeting.State)
	}
}

func TestParticipantWhoIsMovedBackOvertakesNobody(t *testing.T) {
	d, way := newDesk(room.Config{}), waysIn(time.Unix(1e9, 0))["LiveKit"]
	d.connect(t, "moved", way.first)
	d.drop("moved")
	d.visit(t, "first", room.PeerConfig{})
	d.command(t, admit.MoveOut, "ana")
	d.wait(10 * time.Minute)

	peer, err := way.again(d)
	d.report(peer, nil)
	if err = errors.Join(err, d.edit().Enter("first", admit.Ticket{})); err != nil {
		t.Error(err)
	}
}

func TestMeetingWithoutParticipantsDoesNotEnd(t *testing.T) {
	d := newDesk(room.Config{Persistent: true})
	d.connect(t, "host", invited("host", true))
	d.connect(t, "moved", waysIn(d.now)["LiveKit"].first)
	d.command(t, admit.MoveOut, "ana")
	d.drop("moved")
	d.wait(time.Minute)
	d.command(t, admit.End, "")

	d = restoredDesk(t, d.disk(), d.now.Add(week))
	if m := d.shownMeeting(); m.LastEnd() != m.LastRequestedEnd() {
		t.Errorf("%+v", m)
	}
}
