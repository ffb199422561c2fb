package mixed

// A node with spare CPU passes each change on at once, and loses none.

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/signalclient"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	frameTime = time.Second / 60
	// noDelay is the delay of an isolationLab's links to its clients, and the interval between two writes to a websocket.
	noDelay = 12 * time.Millisecond
)

func onOneNodeAndTwo(t *testing.T, test func(*testing.T, *isolationLab)) {
	for nodes := 1; nodes <= 2; nodes++ {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) { test(t, startIsolationLab(t, nodes)) })
		})
	}
}

// roomService calls a method on the last node, for the room "r".
func (l *isolationLab) roomService(method, fields string) {
	l.t.Helper()
	_, err := l.last.Post(l.limit(), "/twirp/livekit.RoomService/"+method, l.last.Token(signalclient.Participant{Room: "r", Name: "backend"}),
		"application/json", `{"room":"r",`+fields+`}`)
	l.check(method, err)
}

// slowest is the time until a condition holds for the view of each client.
func (l *isolationLab) slowest(clients []*signalclient.Client, began time.Time, met func(*signalclient.View) bool) time.Duration {
	l.t.Helper()
	for _, c := range clients {
		l.check(c.Name, c.Await(l.limit(), met))
	}
	return time.Since(began)
}

func TestIdleRoomOf150AddsNoDelay(t *testing.T) {
	onOneNodeAndTwo(t, func(t *testing.T, l *isolationLab) {
		audience := make([]*signalclient.Client, 148)
		var joins sync.WaitGroup
		for i := range audience {
			joins.Go(func() {
				audience[i] = l.join([]signalclient.Server{l.first, l.last}[i%2], signalclient.Participant{Room: "r", Name: fmt.Sprint("p", i)})
			})
		}
		joins.Wait()
		speaker := l.join(l.first, signalclient.Participant{Room: "r", Name: "speaker", Publishes: true})
		listener := l.join(l.first, signalclient.Participant{Room: "r", Name: "listener"})
		time.Sleep(2 * time.Second)
		expect := func(what string, act func() error, met func(*signalclient.View) bool) {
			t.Helper()
			began := time.Now()
			l.check(what, act())
			if took := l.slowest(audience, began, met); took > noDelay {
				t.Errorf("%s takes %v", what, took)
			}
			time.Sleep(time.Until(began.Add(25 * time.Millisecond)))
		}
		for n := 1; n <= 20; n++ {
			expect("an attribute", func() error { return listener.SetNumber(n) }, func(v *signalclient.View) bool { return v.Number("listener") == n })
		}
		for n := 1; n <= 20; n++ {
			expect("a mute", func() error { return speaker.Mute(n%2 == 1) },
				func(v *signalclient.View) bool { return v.Microphone("speaker").GetMuted() == (n%2 == 1) })
		}
		for n := 1; n <= 60; n++ {
			expect("a packet", func() error { return signalclient.Send(speaker.Reliable, []byte("token")) }, func(v *signalclient.View) bool { return v.Packets == n })
		}
		var request sync.WaitGroup
		expect("the backend's change", func() error {
			request.Go(func() { l.roomService("UpdateParticipant", `"identity":"listener","attributes":{"n":"99"}`) })
			return nil
		}, func(v *signalclient.View) bool { return v.Number("listener") == 99 })
		request.Wait()
		expect("a leave", func() error { request.Go(listener.Leave); return nil }, func(v *signalclient.View) bool { return v.Participants["listener"] == nil })
		request.Wait()

		l.join(l.first, signalclient.Participant{Room: "r", Name: "newcomer"})
		if took := l.slowest(audience, time.Now(), func(v *signalclient.View) bool { return v.Participants["newcomer"] != nil }); took > 0 {
			t.Errorf("a newcomer can send packets %v before the others know it", took)
		}
	})
}

// history is the states of the participant "ana" that a client has seen. It is guarded by that client's lock.
type history struct{ numbers, mutes []int }

func (h *history) note(before, after *lkpb.ParticipantInfo) {
	if after.GetIdentity() != "ana" {
		return
	}
	if text := after.GetAttributes()["n"]; text != before.GetAttributes()["n"] {
		n, _ := strconv.Atoi(text)
		h.numbers = append(h.numbers, n)
	}
	if len(before.GetTracks()) > 0 && len(after.GetTracks()) > 0 && before.GetTracks()[0].GetMuted() != after.GetTracks()[0].GetMuted() {
		h.mutes = append(h.mutes, len(h.numbers))
	}
}

// loggedHistory reads the same from the event log of a node.
func (l *isolationLab) loggedHistory() (h history) {
	number := regexp.MustCompile(`"n":"(\d+)"`)
	for _, e := range l.logged("r") {
		switch {
		case strings.Contains(e, `"track_metadata_updated"`):
			h.mutes = append(h.mutes, len(h.numbers))
		case strings.Contains(e, `"peer_metadata_updated"`) && number.MatchString(e):
			if n, _ := strconv.Atoi(number.FindStringSubmatch(e)[1]); !slices.Contains(h.numbers, n) {
				h.numbers = append(h.numbers, n)
			}
		}
	}
	return h
}

func TestEveryUpdateArrivesInOrder(t *testing.T) {
	onOneNodeAndTwo(t, func(t *testing.T, l *isolationLab) {
		seen := make([]history, 30)
		observers := make([]*signalclient.Client, len(seen))
		for i := range seen {
			observers[i] = l.join([]signalclient.Server{l.last, l.first}[i%2],
				signalclient.Participant{Room: "r", Name: fmt.Sprint("p", i), Observer: signalclient.Observer{Update: seen[i].note}})
		}
		ana := l.join(l.first, signalclient.Participant{Room: "r", Name: "ana", Publishes: true})
		time.Sleep(2 * time.Second)
		var want history
		change := func() {
			n := len(want.numbers) + 1
			l.check("attribute", ana.SetNumber(n))
			if want.numbers = append(want.numbers, n); n%2 == 0 {
				l.check("mute", ana.Mute(len(want.mutes)%2 == 0))
				want.mutes = append(want.mutes, n)
			}
		}
		for range 20 {
			want.numbers = append(want.numbers, len(want.numbers)+1)
			l.roomService("UpdateParticipant", fmt.Sprintf(`"identity":"ana","attributes":{"n":"%d"}`, len(want.numbers)))
		}
		if a, b := l.Nodes[0].Host.Simulated, l.Nodes[len(l.Nodes)-1].Host.Simulated; a != b {
			a.SetLink(b, netem.Shape{Delay: 125})
			b.SetLink(a, netem.Shape{Delay: 125})
		}
		for range 240 {
			change()
			time.Sleep(frameTime)
		}
		for range 200 { // this burst exceeds the room's pace, but not the client's budget
			change()
		}
		ana.Leave()
		l.slowest(observers, time.Now(), func(v *signalclient.View) bool { return v.Participants["ana"] == nil })
		time.Sleep(2 * time.Second)
		for i, got := range append(seen, l.loggedHistory()) {
			if !slices.Equal(got.numbers, want.numbers) || !slices.Equal(got.mutes, want.mutes) {
				t.Fatalf("observer %d of %d (the last is the event log) has the numbers %v, and mutes after %v", i+1, len(seen)+1, got.numbers, got.mutes)
			}
		}
	})
}

// repeatedCalls are requests of a LiveKit client. The budget is the one that 400 calls a second exceed.
var repeatedCalls = []struct {
	name, budget, metadata string
	call                   func(c *signalclient.Client, n int) error
}{
	{"attributes", "updates", "", (*signalclient.Client).SetNumber},
	{"attributes beside 3 kB", "updates", strings.Repeat("x", 3000), (*signalclient.Client).SetNumber},
	{"the same permissions", "", "", func(c *signalclient.Client, _ int) error { return c.AllowOnly("ben") }},
	{"other permissions", "subscriptions", "", func(c *signalclient.Client, n int) error { return c.AllowOnly(fmt.Sprint("p", n)) }},
	{"subscriptions", "", "", func(c *signalclient.Client, n int) error { return c.Subscribe("TR_none", n%2 == 0) }},
	{"tracks", "publications", "", func(c *signalclient.Client, _ int) error { return c.AddTrack("again") }},
	{"packets", "", "", func(c *signalclient.Client, _ int) error { return signalclient.Send(c.Lossy, []byte("cursor")) }},
}

func (l *isolationLab) timesSlowed() (sum float64) {
	for budget := range strings.FieldsSeq("messages bytes joins negotiations publications subscriptions updates packets deliveries room_updates") {
		times, _ := l.slowed(budget)
		sum += times
	}
	return sum
}

// staysResponsive repeats a call, and then has the same client ping, offer and mute.
func (l *isolationLab) staysResponsive(what string, ana, ben *signalclient.Client, period, limit time.Duration, call func(*signalclient.Client, int) error) {
	for n, end := 1, time.Now().Add(6*time.Second); time.Now().Before(end); n++ {
		l.check(what, call(ana, n))
		time.Sleep(period)
	}
	before := signalclient.Read(ana, func(v *signalclient.View) signalclient.View { return *v })
	muted, began := signalclient.Read(ben, func(v *signalclient.View) bool { return v.Microphone("ana").GetMuted() }), time.Now()
	l.check(what, ana.Ping())
	l.check(what, ana.Offer())
	l.check(what, ana.Mute(!muted))
	if took := l.slowest([]*signalclient.Client{ana}, began, func(v *signalclient.View) bool { return v.Pongs > before.Pongs && v.Answers > before.Answers }); took > noDelay {
		l.t.Errorf("%s every %v: a ping and an offer take %v", what, period, took)
	}
	if took := l.slowest([]*signalclient.Client{ben}, began, func(v *signalclient.View) bool { return v.Microphone("ana").GetMuted() != muted }); took > limit {
		l.t.Errorf("%s every %v: a mute takes %v", what, period, took)
	}
}

func TestBudgetsAllowACallInEachFrame(t *testing.T) {
	onOneNodeAndTwo(t, func(t *testing.T, l *isolationLab) {
		for i, c := range repeatedCalls {
			room := fmt.Sprint("r", i)
			ben := l.join(l.last, signalclient.Participant{Room: room, Name: "ben"})
			ana := l.join(l.first, signalclient.Participant{Room: room, Name: "ana", Metadata: c.metadata, Publishes: true})
			all := l.timesSlowed()
			l.staysResponsive(c.name, ana, ben, frameTime, noDelay, c.call)
			if l.timesSlowed() > all {
				t.Errorf("%s in each frame exceed a budget", c.name)
			}
			l.staysResponsive(c.name, ana, ben, time.Second/400, noDelay+20*time.Millisecond, c.call)
			if _, lines := l.slowed(c.budget); c.budget != "" && lines == 0 {
				t.Errorf("%s: the log does not name the budget %s", c.name, c.budget)
			}
			ana.Leave()
			ben.Leave()
		}
	})
}

// Each change sends the participant's whole state, so a small request can cause much work.
func TestChangesOfALargeStateDelayNoPing(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startIsolationLab(t, 1)
		ben := l.join(l.last, signalclient.Participant{Room: "r", Name: "ben"})
		ana := l.join(l.first, signalclient.Participant{Room: "r", Name: "ana", Metadata: strings.Repeat("x", 40_000), Publishes: true})
		l.staysResponsive("attributes beside 40 kB", ana, ben, frameTime, noDelay+200*time.Millisecond, (*signalclient.Client).SetNumber)
		l.check("all responses", ana.Await(l.limit(), func(v *signalclient.View) bool { return v.Responses == v.Number("ana") && v.Responses >= 360 }))
		if updates := signalclient.Read(ana, func(v *signalclient.View) int { return v.Updates["ana"] }); updates > 70 { // 1,000 of the budget, of which each costs 16
			t.Errorf("the client has got its state %d times", updates)
		}
	})
}

func TestAFileDisplacesNoLossyPacketOfItsSender(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l, cursors := startIsolationLab(t, 1), 0
		ben := l.join(l.last, signalclient.Participant{Room: "r", Name: "ben", Observer: signalclient.Observer{
			Packet: func(_ *signalclient.Client, _ *signalclient.View, p *lkpb.DataPacket) {
				if p.GetKind() == lkpb.DataPacket_LOSSY {
					cursors++
				}
			},
		}})
		ana := l.join(l.first, signalclient.Participant{Room: "r", Name: "ana"})
		absent := slices.Repeat([]string{"x"}, 200) // they count as receivers
		for range 120 {
			l.check("chunk", signalclient.Send(ana.Reliable, make([]byte, 10_000), absent...))
			l.check("cursor", signalclient.Send(ana.Lossy, []byte("cursor")))
			time.Sleep(frameTime)
		}
		time.Sleep(time.Second)
		times, _ := l.slowed("deliveries")
		if got := signalclient.Read(ben, func(*signalclient.View) int { return cursors }); got != 120 || times == 0 {
			t.Errorf("%d of 120 arrive, and the file was slowed %v times", got, times)
		}
	})
}

// The leave ends its node's part of the room.
func TestUpdatesOfANodesLastClientPrecedeItsLeave(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startIsolationLab(t, 2)
		var seen history
		ben := l.join(l.last, signalclient.Participant{Room: "r", Name: "ben", Observer: signalclient.Observer{Update: seen.note}})
		ana := l.join(l.first, signalclient.Participant{Room: "r", Name: "ana"})
		for n := 1; n <= 300; n++ {
			l.check("attribute", ana.SetNumber(n))
		}
		ana.Leave()
		l.check("the leave", ben.Await(l.limit(), func(v *signalclient.View) bool { return v.Updates["ana"] > 1 && v.Participants["ana"] == nil }))
		if len(seen.numbers) != 300 || !slices.IsSorted(seen.numbers) {
			t.Errorf("got %v", seen.numbers)
		}
	})
}
