package roomrecord

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/mutes"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

func (d *desk) command(t *testing.T, tool admit.Tool, target string) {
	t.Helper()
	if err := d.edit().Do(room.HostAction{Command: admit.Command{Tool: tool, Target: target, Source: mutes.Microphone, ByHost: true}}); err != nil {
		t.Fatal(tool, err)
	}
}

func (d *desk) publishWithKey(t *testing.T, id string) {
	t.Helper()
	err := errors.Join(d.edit().Do(room.Retain{Peer: id}), d.edit().Enter(id, admit.Ticket{Publishes: true}))
	if err != nil {
		t.Fatal(err)
	}

	e := d.edit()
	presence := d.Entry(id).Presence.Next(e.Stamp(), Local, room.SignalingHTTP, d.now)
	presence.Tracks = []Track{{ID: "camera"}}
	e.TakeReport(id, presence)
}

// wait runs the timers when they ask for it, and returns how often that was.
func (d *desk) wait(duration time.Duration) (ticks int) {
	end := d.now.Add(duration)
	for ; ; ticks++ {
		e := d.edit()
		e.Tick()
		e.Forget(never, never)
		if e.Effects.Wake.IsZero() || e.Effects.Wake.After(end) {
			d.now = end
			return ticks
		}
		d.now = e.Effects.Wake
	}
}

type memoryDisk map[string][]byte

func (m memoryDisk) Update(_ room.ID, records map[string][]byte) {
	maps.Copy(m, records)
	maps.DeleteFunc(m, func(_ string, value []byte) bool { return value == nil })
}

func (m memoryDisk) Replace(id room.ID, records map[string][]byte) {
	clear(m)
	m.Update(id, records)
}

func (d *desk) disk() memoryDisk {
	disk, e := memoryDisk{}, d.edit()
	e.Unsave()
	e.Save(disk)
	return disk
}

func restoredDesk(t *testing.T, disk memoryDisk, now time.Time) *desk {
	t.Helper()
	stored, err := Decode("r", disk)
	if err != nil {
		t.Fatal(err)
	}

	d := &desk{ID: "r", clock: Clock{Node: Local}, now: now}
	d.edit().Restore(stored)
	return d
}

// wayIn is a kind of client, which is the peer "first" at its first visit.
type wayIn struct {
	first room.PeerConfig
	again func(*desk) (peer string, _ error)
}

func waysIn(now time.Time) map[string]wayIn {
	byToken := func(invited bool) wayIn {
		first := joinToken("ana", now)
		first.Invited, first.Entry.Name = invited, "Ana"
		return wayIn{first, func(d *desk) (string, error) {
			cfg := first
			cfg.Issued = d.now.UnixMilli()
			p, err := d.edit().AddPeer(fmt.Sprint("peer-", d.edit().Stamp().Time), cfg)
			return p.ID, err
		}}
	}

	guest := invited("first", false)
	guest.Entry.Name = "Ana"
	return map[string]wayIn{
		"join token": byToken(false),
		"LiveKit":    byToken(true),
		"REST":       {room.PeerConfig{}, func(d *desk) (string, error) { return "first", d.edit().Enter("first", admit.Ticket{}) }},
		"guest": {guest, func(d *desk) (string, error) {
			cfg := guest
			cfg.Step, cfg.Entry.Returning = admit.Find, true
			_, err := d.edit().AddPeer("first", cfg)
			if errors.Is(err, room.ErrPeerNotFound) { // the page gets a new token
				_, err = d.edit().AddPeer("second", invited("second", false))
				return "second", err
			}
			return "first", cmp.Or(err, d.edit().Enter("first", admit.Ticket{}))
		}},
	}
}

func TestOneRuleForWhoMayReturn(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		absence time.Duration
		host    bool
		then    admit.Tool
		want    error
	}{
		{admit.Grace - time.Second, true, "", nil},
		{admit.Grace, true, "", admit.ErrWaiting},
		{admit.ReturnTime - time.Second, true, "", admit.ErrWaiting},
		{admit.ReturnTime - time.Second, false, "", nil},
		{admit.ReturnTime, false, "", admit.ErrLocked},
		{40 * day, false, "", admit.ErrLocked},
		{time.Second, false, admit.Leave, admit.ErrLocked},
		{10 * time.Minute, false, admit.Leave, admit.ErrLocked},
		{10 * time.Minute, false, admit.End, admit.ErrLocked},
	} {
		for name, way := range waysIn(time.Unix(1e9, 0)) {
			for _, reason := range []room.Disconnect{room.Left, room.ConnectionLost} {
				for _, restarts := range []bool{false, true} {
					d := newDesk(room.Config{Persistent: true})
					d.connect(t, "first", way.first)
					d.report("first", room.PeerDisconnected{Reason: reason})
					d.wait(c.absence)
					d.lock(t)
					if restarts {
						d = restoredDesk(t, d.disk(), d.now)
					}
					if c.host {
						d.connect(t, "host", invited("host", true))
					}
					if c.then != "" {
						d.command(t, c.then, "first")
					}

					listed := d.mayReturn("first")
					_, err := way.again(d)
					if !errors.Is(err, c.want) || listed == errors.Is(c.want, admit.ErrLocked) {
						t.Errorf("%s, %s, restart %t, %+v: got %v, listed: %t", name, reason, restarts, c, err, listed)
					}
				}
			}
		}
	}
}

func TestHostDecidesAboutALapsedPass(t *testing.T) {
	for name, way := range waysIn(time.Unix(1e9, 0)) {
		for tool, want := range map[admit.Tool]error{admit.Admit: nil, admit.Deny: admit.ErrDenied} {
			d := newDesk(room.Config{})
			d.connect(t, "host", invited("host", true))
			d.connect(t, "first", way.first)
			d.command(t, admit.Mute, "first")
			d.lock(t)
			d.report("first", room.PeerDisconnected{Reason: room.Left})
			d.wait(10 * time.Minute)

			_, _ = way.again(d)
			waiting := d.meeting.State.Waiting(d.now.UnixMicro())
			if len(waiting) != 1 || d.mayReturn("first") {
				t.Fatalf("%s: %q wait, and %+v are away", name, waiting, d.Passes().Away("", d.now))
			}

			d.command(t, tool, waiting[0])
			if away := d.Passes().Away("", d.now); (len(away) == 1) != (tool == admit.Admit) {
				t.Errorf("%s, %s: %+v are away", name, tool, away)
			}
			peer, err := way.again(d)
			if !errors.Is(err, want) {
				t.Fatalf("%s, %s: %v", name, tool, err)
			}
			if err == nil && (d.edit().Enter(peer, admit.Ticket{}) != nil || len(d.Entry(peer).Muted()) == 0) {
				t.Errorf("%s cannot connect after its admission, or has lost its mute", name)
			}
		}
	}
}

func TestHostRemovesThoseWhoAreAway(t *testing.T) {
	for name, way := range waysIn(time.Unix(1e9, 0)) {
		d := newDesk(room.Config{Persistent: true})
		d.connect(t, "first", way.first)
		d.lock(t)
		d.report("first", room.PeerDisconnected{Reason: room.Left})
		d.wait(10 * time.Minute)
		d = restoredDesk(t, d.disk(), d.now)

		away := d.Passes().Away("", d.now)
		if len(away) != 1 || away[0].Standing != admit.Lapsed || (away[0].Name != "Ana" && name != "REST") || admit.IsConcealed(away[0].Identity) {
			t.Fatalf("%s: %+v", name, away)
		}
		if err := d.edit().RemovePeer(away[0].ID, ""); err != nil || len(d.Passes().Away("", d.now)) > 0 {
			t.Fatalf("%s: %v", name, err)
		}

		d.wait(time.Second)
		if peer, err := way.again(d); err == nil && d.Entry(peer) != nil && d.Entry(peer).Visible() {
			t.Errorf("%s returns", name)
		}
	}
}

func TestMuteLastsUntilTheMeetingEnds(t *testing.T) {
	for name, way := range waysIn(time.Unix(1e9, 0)) {
		d := newDesk(room.Config{})
		d.connect(t, "first", way.first)
		d.command(t, admit.Mute, "first")
		d.connect(t, "other", room.PeerConfig{}) // or the meeting would end by itself

		peer := "first"
		for _, ends := range []bool{false, true} {
			d.command(t, admit.Leave, peer)
			d.report(peer, room.PeerDisconnected{Reason: room.Left})
			d.wait(3 * time.Hour)
			if ends {
				d.command(t, admit.End, "")
			}

			var err error
			if peer, err = way.again(d); err != nil || (len(d.Entry(peer).Muted()) == 0) != ends {
				t.Fatalf("%s, end %t: %v, %+v", name, ends, err, d.Entry(peer))
			}
			d.report(peer, nil)
		}
	}
}

func TestExpiredLinkReturnsOnlyWithAPass(t *testing.T) {
	for absence, want := range map[time.Duration]error{admit.ReturnTime - time.Second: nil, admit.ReturnTime: room.ErrPeerNotFound} {
		d := newDesk(room.Config{})
		cfg := invited("guest", false)
		d.connect(t, "guest", cfg)
		d.command(t, admit.Mute, "guest")
		d.report("guest", room.PeerDisconnected{Reason: room.Left})
		d.wait(absence)

		cfg.Step, cfg.Entry.Returning, cfg.Entry.LinkExpired = admit.Find, true, true
		if _, err := d.edit().AddPeer("guest", cfg); !errors.Is(err, want) {
			t.Errorf("after %s: %v", absence, err)
		}
	}
}

func TestWhoPassesTheLockOfTheNextMeeting(t *testing.T) {
	d := newDesk(room.Config{})
	for id, cfg := range map[string]room.PeerConfig{"unused": {}, "member": {Entry: admit.Entry{Exempt: true}}, "later member": {}, "encoder": {}} {
		_, _ = d.edit().AddPeer(id, cfg)
	}
	d.connect(t, "player", room.PeerConfig{})
	_ = d.edit().Do(room.Retain{Peer: "player"})
	d.lock(t)
	d.wait(40 * 24 * time.Hour)
	if err := d.edit().Enter("unused", admit.Ticket{}); err != nil {
		t.Errorf("a peer that has never connected gets %v in its own meeting", err)
	}

	d.command(t, admit.End, "")
	if p := d.Entry("player"); p.Connected() || !p.Visible() {
		t.Errorf("the player is %+v", p.Snapshot())
	}

	_ = d.edit().Do(room.SetExempt{Peer: "later member", Exempt: true})
	d.publishWithKey(t, "encoder")
	for id, want := range map[string]error{"unused": admit.ErrLocked, "player": admit.ErrLocked, "encoder": admit.ErrLocked, "member": nil, "later member": nil} {
		if err := d.edit().Enter(id, admit.Ticket{}); !errors.Is(err, want) {
			t.Errorf("%s listens: %v", id, err)
		}
	}
	if err := d.edit().Enter("unused", admit.Ticket{Publishes: true}); !errors.Is(err, admit.ErrLocked) {
		t.Errorf("a peer token publishes without a pass: %v", err)
	}
}

func TestEndReachesAPeerThatItsNodeDidNotKnow(t *testing.T) {
	d, other := newDesk(room.Config{}), newDesk(room.Config{})
	other.connect(t, "guest", invited("guest", false))
	d.now = d.now.Add(time.Second)
	d.command(t, admit.End, "")
	d.connect(t, "next", invited("next", false))

	d.edit().Merge(other.Whole())
	d.wait(time.Second)
	if d.Entry("guest").Visible() || !d.Entry("next").Connected() {
		t.Errorf("%+v", d.Snapshot().Peers)
	}
}

func TestVisitorOfAJoinTokenIsDeleted(t *testing.T) {
	d := newDesk(room.Config{Persistent: true})
	for _, name := range []string{"ana", "ben"} {
		d.connect(t, name, joinToken(name, d.now))
	}
	d.connect(t, "member", room.PeerConfig{Identity: room.Identity{Subject: "member"}})
	d.now = d.now.Add(time.Second)
	_ = d.edit().Do(room.SetPermissions{Peer: "ben", Permissions: room.Permissions{PublishAudio: new(false)}})
	for _, name := range []string{"ana", "ben", "member"} {
		d.report(name, room.PeerDisconnected{Reason: room.Left})
	}

	d.wait(29 * 24 * time.Hour)
	if len(d.Peers()) != 3 {
		t.Fatalf("%d peers are left", len(d.Peers()))
	}
	d.wait(2 * 24 * time.Hour)
	if len(d.Peers()) != 1 || d.Entry("ana") != nil {
		t.Errorf("%d peers are left, and the visitor is %+v", len(d.Peers()), d.Entry("ana"))
	}

	if p, err := d.edit().AddPeer("ben again", joinToken("ben", d.now)); err != nil || p.Permissions.Effective().PublishAudio {
		t.Errorf("the restricted visitor returns as %+v: %v", p, err)
	}
}

func TestDefaultTimeoutSparesARoomThatIsNeeded(t *testing.T) {
	for name, c := range map[string]struct {
		named, locked, moved, back bool
		want                       int
	}{
		"open": {want: 20}, "locked": {locked: true, want: 3600}, "moved out": {moved: true, want: 3600},
		"moved back": {moved: true, back: true, want: 20}, "named": {named: true, locked: true, want: 20},
	} {
		attributes := map[string]string{roomattr.DepartureTimeout: "20", roomattr.DefaultDeparture: "20"}
		if c.named {
			delete(attributes, roomattr.DefaultDeparture)
		}
		d, way := newDesk(room.Config{Attributes: roomattr.Encode(attributes)}), waysIn(time.Unix(1e9, 0))["LiveKit"]
		d.connect(t, "teacher", joinToken("teacher", d.now))
		d.connect(t, "first", way.first)
		if c.locked {
			d.lock(t)
		}
		if c.moved {
			d.command(t, admit.MoveOut, "ana")
		}
		d.report("first", room.PeerDisconnected{Reason: room.Left})
		d.wait(2 * time.Hour)
		if c.back {
			_, _ = way.again(d)
		}

		d.report("teacher", room.PeerDisconnected{Reason: room.ConnectionLost})
		d.now = d.now.Add(time.Duration(c.want-1) * time.Second)
		early := d.edit().Tick()
		d.now = d.now.Add(time.Second)
		if early || !d.edit().Tick() {
			t.Errorf("%s: the room does not end after %d s", name, c.want)
		}
	}
}

func TestTimersReadOnlyWhatIsDue(t *testing.T) {
	const visitors = 3000
	d := newDesk(room.Config{})
	for i := range visitors {
		cfg := joinToken(fmt.Sprint(i), d.now)
		cfg.Invited = true
		d.connect(t, cfg.Identity.Subject, cfg)
		d.report(cfg.Identity.Subject, room.PeerDisconnected{Reason: room.Left})
		d.wait(20 * time.Millisecond)
	}

	ticks := d.wait(5 * time.Minute)
	if len(d.index.unchecked) > 0 || len(d.Passes().Away("", d.now)) != visitors || len(d.Peers()) > 0 {
		t.Errorf("%d tombstones are read at each tick, and %d are away", len(d.index.unchecked), len(d.Passes().Away("", d.now)))
	}
	if ticks += d.wait(time.Hour); ticks > visitors/5 || d.Size() > 0 {
		t.Errorf("%d ticks have left %d records", ticks, d.Size())
	}
}

func TestNameIsStoredOnlyForAPassThatCounts(t *testing.T) {
	for _, locked := range []int{0, 1} {
		d := newDesk(room.Config{Persistent: true})
		d.connect(t, "first", waysIn(d.now)["LiveKit"].first)
		if err := d.edit().Do(room.HostAction{Command: admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.Locked: locked}}}); err != nil {
			t.Fatal(err)
		}
		d.command(t, admit.Mute, "first") // so that the tombstone stays
		d.report("first", room.PeerDisconnected{Reason: room.Left})

		for _, want := range []bool{locked == 1, false} {
			d.wait(40 * time.Minute)
			if stored := string(d.disk()[peerRecord+"first"]); strings.Contains(stored, "Ana") != want || strings.Contains(stored, `"ana"`) {
				t.Errorf("the disk has %s", stored)
			}
		}
	}
}

// See docs/develop/formats.md.
func TestSampleOfPasses(t *testing.T) {
	var records map[string]json.RawMessage
	text, err := os.ReadFile("../../../testdata/formats/pass-1/records.json")
	if err = errors.Join(err, json.Unmarshal(text, &records)); err != nil {
		t.Fatal(err)
	}
	disk := memoryDisk{}
	for name, value := range records {
		disk[name] = value
	}

	d := restoredDesk(t, disk, time.Unix(1e9+600, 0))
	var away []string
	for _, a := range d.Passes().Away("", d.now) {
		away = append(away, fmt.Sprint(a.ID, " ", a.Name, " ", a.Standing, " ", a.Exempt, " ", a.Moved))
	}
	if want := []string{"guest Ana lapsed false false", "moved Ben lapsed false true", "member  valid true false"}; !slices.Equal(away, want) {
		t.Errorf("%q are away", away)
	}
	if err := d.edit().Enter("left", admit.Ticket{}); !errors.Is(err, admit.ErrLocked) {
		t.Errorf("the peer that has left gets %v", err)
	}
}
