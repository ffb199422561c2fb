package roomrecord

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// modelGuest is what a host knows of a guest, without the room's record.
type modelGuest struct {
	id        string // as a visitor
	subject   string // of its join token; empty: it has an invitation
	peer      string
	issued    time.Time // its token
	connected bool
	revoked   bool
	// It may enter a restricted meeting until mayUntil, and must be let in until mustUntil.
	mayUntil, mustUntil time.Time
	leftAt              time.Time // zero once it is admitted
}

// appointments is one room with a host who holds one meeting after another.
type appointments struct {
	*desk
	t        *testing.T
	random   *rand.Rand
	guests   [6]modelGuest
	tokens   int
	settings map[string]int
	history  []string
}

func TestNobodyEntersWithoutTheHostsConsent(t *testing.T) {
	for seed := range uint64(200) {
		timeout := []*int{nil, new(int(admit.Grace.Seconds()))}[seed%2]
		a := &appointments{desk: newDesk(room.Config{PeerDisconnectedTimeout: timeout}), t: t, random: rand.New(rand.NewPCG(seed, 0)), settings: map[string]int{}}
		for i, subject := range []string{"ana", "ben"} {
			a.guests[i] = modelGuest{id: admit.VisitorID("", subject), subject: subject}
		}

		a.note("seed %d", seed)
		for range 300 {
			a.step(&a.guests[a.random.IntN(len(a.guests))])
		}
	}
}

func (a *appointments) note(format string, args ...any) {
	a.history = append(a.history, a.now.Format(time.TimeOnly)+" "+fmt.Sprintf(format, args...))
}

func (a *appointments) fail(text string) {
	a.t.Fatalf("%s after\n%s", text, strings.Join(a.history, "\n"))
}

func (a *appointments) command(c admit.Command) bool {
	a.note("host: %+v", c)
	return a.edit().Do(room.HostAction{Command: c}) == nil
}

func (a *appointments) step(g *modelGuest) {
	switch a.random.IntN(14) {
	case 0, 1, 2, 3:
		a.openLink(g)
	case 4:
		a.disconnect(g, room.Left)
	case 5:
		a.disconnect(g, room.NodeLost)
	case 6, 7:
		if g.id != "" && a.meeting.State.Knows(g.id, a.now.UnixMicro()) && a.command(admit.Command{Tool: admit.Admit, Target: g.id}) {
			a.admit(g)
		}
	case 8:
		a.configure()
	case 9:
		a.command(admit.Command{Tool: admit.End})
		for i, g := range a.guests {
			a.guests[i] = modelGuest{id: g.id, subject: g.subject, issued: g.issued}
		}
	case 10:
		a.command(admit.Command{Tool: admit.Revoke, Edition: a.meeting.State.NextEdition(a.now.UnixMicro())})
		for i, g := range a.guests {
			if g.subject == "" {
				a.guests[i].mustUntil, a.guests[i].revoked = time.Time{}, true
			}
		}
	default:
		for range []int{1, 4, 7, 25, 800}[a.random.IntN(5)] {
			a.pass(5 * time.Second)
		}
	}
}

func (a *appointments) admit(g *modelGuest) {
	g.mayUntil, g.leftAt = a.now.Add(admit.VisitorMemory+time.Second), time.Time{}
	a.overtake()
}

// overtake leaves only their two minutes to those who are away.
func (a *appointments) overtake() {
	for i := range a.guests {
		g := &a.guests[i]
		if end := g.leftAt.Add(admit.Grace); !g.leftAt.IsZero() && g.leftAt.Before(a.now) && end.Before(g.mustUntil) {
			g.mustUntil, g.mayUntil = end, end.Add(time.Second)
		}
	}
}

func (a *appointments) configure() {
	name, value := []string{admit.Locked, admit.WaitingRoom}[a.random.IntN(2)], a.random.IntN(2)
	for i, g := range a.guests {
		waits := slices.Contains(a.meeting.State.Waiting(a.now.UnixMicro()), g.id)
		if name == admit.WaitingRoom && value == 0 && waits { // that admits all who wait
			a.admit(&a.guests[i])
		}
	}

	a.settings[name] = value
	a.command(admit.Command{Tool: admit.Configure, Settings: map[string]int{name: value}})
}

func (a *appointments) disconnect(g *modelGuest, reason room.Disconnect) {
	if !g.connected {
		return
	}

	a.note("%s: %s", g.id, reason)
	presence := a.Entry(g.peer).Presence.Lost()
	presence.Reason = reason
	a.edit().TakeReport(g.peer, presence)
	g.connected, g.mustUntil, g.mayUntil = false, a.now.Add(admit.ReturnTime), a.now.Add(admit.ReturnTime+time.Second) // no host is connected
	if g.leftAt = a.now; g.revoked {
		g.mustUntil, g.mayUntil = a.now.Add(admit.Grace), a.now.Add(admit.Grace+time.Second)
	}
}

// openLink tries the guest's earlier token first, as the call page does.
func (a *appointments) openLink(g *modelGuest) {
	if g.connected {
		return
	}

	err := a.enter(g)
	if err != nil && a.now.Before(g.mustUntil) {
		a.fail(fmt.Sprintf("%s cannot return: %v", g.id, err))
	}
	if err != nil && g.subject == "" && !errors.Is(err, admit.ErrWaiting) {
		a.tokens++
		*g = modelGuest{id: fmt.Sprint("guest-", a.tokens), issued: a.now}
		err = a.enter(g)
	}
	if err != nil {
		return
	}

	if isRestricted := a.settings[admit.Locked]+a.settings[admit.WaitingRoom] > 0; isRestricted && !a.now.Before(g.mayUntil) {
		a.fail(g.id + " has entered without consent")
	}
	if a.now.Sub(g.leftAt) >= admit.ReturnTime {
		a.overtake()
	}
	a.report(g.peer, nil)
	g.connected, g.leftAt = true, time.Time{}
}

// enter asks as the peer websocket does: only a new token adds its peer.
func (a *appointments) enter(g *modelGuest) error {
	if g.id == "" {
		return room.ErrPeerNotFound
	}

	cfg := invited(g.id, false)
	cfg.Entry.Edition = min(a.meeting.State.Edition(), g.issued.UnixMicro()+1000)
	if a.now.Sub(g.issued) > room.InvitedTimeout*time.Second {
		cfg.Step, cfg.Entry.Returning = admit.Find, true
	}
	id := g.id
	if g.subject != "" {
		a.tokens++
		id, cfg = fmt.Sprint("peer-", a.tokens), joinToken(g.subject, a.now)
	}

	peer, err := a.edit().AddPeer(id, cfg)
	g.peer = peer.ID
	a.note("%s enters: %v", g.id, err)
	return err
}

func joinToken(subject string, issued time.Time) room.PeerConfig {
	return room.PeerConfig{Identity: room.Identity{Subject: subject}, Issued: issued.UnixMilli(), Step: admit.Connect}
}

func (d *desk) lock(t *testing.T) {
	t.Helper()
	err := d.edit().Do(room.HostAction{Command: admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.Locked: 1}}})
	if err != nil {
		t.Fatal(err)
	}
}

func TestGuestThatNeverConnectsHasNoAdmission(t *testing.T) {
	d := newDesk(room.Config{})
	if _, err := d.edit().AddPeer("guest", invited("guest", false)); err != nil {
		t.Fatal(err)
	}
	d.lock(t)
	d.pass(room.InvitedTimeout * time.Second)

	if _, err := d.edit().AddPeer("guest", invited("guest", false)); !errors.Is(err, admit.ErrLocked) {
		t.Errorf("it returns with %v", err)
	}
}

func TestHostKeepsItsSessionAndItsRoomThroughLaterMeetings(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "host", invited("host", true))
	d.report("host", room.PeerDisconnected{Reason: room.Left})
	d.pass(time.Minute)
	if err := d.edit().Do(room.HostAction{Command: admit.Command{Tool: admit.End}}); err != nil {
		t.Fatal(err)
	}

	cfg := invited("host", true)
	cfg.Step, cfg.Entry.Returning = admit.Find, true
	if _, err := d.edit().AddPeer("host", cfg); err != nil {
		t.Errorf("the host returns: %v", err)
	}
	if !d.Persistent(d.now.Add(29*24*time.Hour)) || d.Persistent(d.now.Add(31*24*time.Hour)) {
		t.Error("the room does not stay for 30 days")
	}
}

// See docs/develop/formats.md.
func TestSampleOfTheLastEnd(t *testing.T) {
	var m Meeting
	text, err := os.ReadFile("../../../testdata/formats/last-end-1/meeting.json")
	if err == nil {
		err = json.Unmarshal(text, &m)
	}

	const now = 1000000100000000
	if s := m.State; err != nil || s.Knows("earlier", now) || !s.Knows("later", now) || len(s.Visitors) != 2 {
		t.Errorf("it reads as %+v: %v", s, err)
	}
}

// See docs/develop/formats.md.
func TestSampleOfMutedAll(t *testing.T) {
	var m Meeting
	text, err := os.ReadFile("../../../testdata/formats/muted-all-1/meeting.json")
	if err == nil {
		err = json.Unmarshal(text, &m)
	}

	if s := m.State; err != nil || !s.MutedAll() || !s.Visitors["guest"].Viewer {
		t.Errorf("it reads as %+v: %v", s, err)
	}
}
