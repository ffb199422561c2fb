package mixed

// Whatever one client repeats, the work that it causes is bounded, its last state arrives, and the operator can see it.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/signalclient"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	floodTime = 3 * time.Second
	// floodBatch makes 1,000 messages a second.
	floodBatch = 10
	// checkInterval is that of Pion's ICE agent. Whether a join waits for it depends on the order of goroutines.
	checkInterval = 200 * time.Millisecond
)

// isolationLab has the flooder on the first node, and the other clients on the last.
type isolationLab struct {
	*spanlab.Cluster
	t             *testing.T
	first, last   signalclient.Server
	probes, rooms int
}

func startIsolationLab(t *testing.T, nodes int) *isolationLab {
	l := &isolationLab{t: t, Cluster: startSigningWith(t, nodes, map[int]string{1: "off", 2: "spanning"}[nodes], func(n *spanlab.Node) {
		n.Env["FJ_LIVEKIT_KEYS"], n.Env["FJ_RESOURCES_BASE_PATH"] = "key: "+dataSecret, t.TempDir()
		n.Env["FJ_DIST_NODES"] = strings.Join(strings.Fields(n.Env["FJ_DIST_NODES"])[:nodes], " ")
		delete(n.Env, "FJ_PEER_HOST")
	})}
	at := func(n *spanlab.Node) signalclient.Server {
		n.Host.Simulated.SetLink(l.Clients.Simulated, netem.Shape{Delay: 10})
		s := signalclient.Server{Address: n.Address, HTTP: n.Client(), Key: "key", Secret: dataSecret}
		s.Settings.SetNet(simnet.PionNet(l.Clients.Simulated))
		return s
	}
	l.first, l.last = at(l.Nodes[0]), at(l.Nodes[nodes-1])
	return l
}

func (l *isolationLab) check(what string, err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatalf("%s: %v", what, err)
	}
}

func (l *isolationLab) limit() context.Context {
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	l.t.Cleanup(cancel)
	return ctx
}

func (l *isolationLab) join(s signalclient.Server, p signalclient.Participant) *signalclient.Client {
	l.t.Helper()
	c, err := s.Join(l.limit(), p)
	l.check("join", err)
	l.t.Cleanup(c.Leave)
	return c
}

// probe is the time of a join and a request on the flooder's node.
func (l *isolationLab) probe(room string) time.Duration {
	l.probes++
	began := time.Now()
	c := l.join(l.first, signalclient.Participant{Room: room, Name: fmt.Sprint("probe", l.probes)})
	defer c.Leave()
	l.check("request", c.SetNumber(1))
	l.check("response", c.Await(l.limit(), func(v *signalclient.View) bool { return v.Responses == 1 }))
	return time.Since(began)
}

func (l *isolationLab) slowed(budget string) (times float64, lines int) {
	for _, n := range l.Nodes {
		times += n.Metric(`fjord_clients_slowed_total{budget="` + budget + `"}`)
		lines += len(n.Matches(`budget=` + budget + `\b`))
	}
	return times, lines
}

// logged returns a room's events, without the backslashes of nested JSON.
func (l *isolationLab) logged(room string) (events []string) {
	for cursor, more := "", true; more; {
		var page struct {
			Events []json.RawMessage
			Cursor string
			More   bool
		}
		l.Nodes[len(l.Nodes)-1].Request(http.MethodGet, "/events?limit=1000&room="+room+"&after="+cursor, "", &page)
		for _, e := range page.Events {
			events = append(events, strings.ReplaceAll(string(e), `\`, ""))
		}
		cursor, more = page.Cursor, page.More
	}
	return events
}

// floodBounds has the most that a flood may cause within floodTime: responses to the flooder, updates or
// packets for another client, and events. The first is 0 where the client does not count them.
// Each is a budget's burst and three seconds of its rate. The other clients cause up to 30 of the events.
var floodBounds = map[string]struct{ responses, received, events int }{
	"LiveKit attributes":              {2500, 710, 740},
	"LiveKit attributes beside 10 kB": {2500, 180, 210},
	"LiveKit mutes":                   {710, 710, 740},
	"LiveKit permissions":             {0, 5, 30},
	"LiveKit subscriptions":           {0, 5, 30},
	"LiveKit offers":                  {385, 5, 30},
	"LiveKit tracks":                  {0, 5, 30},
	"LiveKit reliable packets":        {0, 1510, 30},
	"LiveKit files":                   {0, 125, 30},
	"LiveKit lossy packets":           {0, 1585, 30},
	"LiveKit joins":                   {0, 140, 165},
	"Fishjam metadata":                {0, 710, 740},
	"Fishjam messages":                {0, 5, 30},
	"Fishjam connects":                {0, 140, 115},
	"websocket pings":                 {0, 5, 30},
	"WHIP offers":                     {0, 140, 160},
	"agent tracks":                    {0, 970, 1000},
}

func TestOneClientCannotSlowTheOthers(t *testing.T) {
	for nodes := 1; nodes <= 2; nodes++ {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := startIsolationLab(t, nodes)
				l.join(l.last, signalclient.Participant{Room: "other", Name: "observer"})
				for _, flood := range signalclient.Floods() {
					l.withstands(flood)
				}
			})
		})
	}
}

func (l *isolationLab) withstands(flood signalclient.Flood) {
	l.rooms++
	t, room := l.t, fmt.Sprint("room", l.rooms)
	observer := l.join(l.last, signalclient.Participant{Room: room, Name: "p0"})
	defer observer.Leave()
	f, err := flood.Open(t.Context(), l.first, room)
	l.check(flood.Name, err)
	defer f.Close()
	time.Sleep(time.Second)
	usual := max(l.probe(room), l.probe("other"))
	times, lines := l.slowed(flood.Budget)

	end, ended := time.Now().Add(floodTime), make(chan error, 1)
	var last int
	go func() {
		var err error
		last, err = f.Run(floodBatch, func() bool { return !time.Now().Before(end) })
		ended <- err
	}()
	time.Sleep(floodTime - time.Second)
	if took := max(l.probe(room), l.probe("other")); took > max(2*usual, usual*3/2+checkInterval) {
		t.Errorf("%s: a join takes %v instead of %v", flood.Name, took, usual)
	}
	time.Sleep(time.Until(end))

	received := signalclient.Read(observer, func(v *signalclient.View) int { return v.Updates[signalclient.Flooder] + v.Packets })
	responses, events, most := 0, len(l.logged(room)), floodBounds[flood.Name]
	if f.Client != nil {
		responses = signalclient.Read(f.Client, func(v *signalclient.View) int { return max(v.Responses, v.Answers, v.Updates[signalclient.Flooder]) })
	}
	t.Logf("%s: %d responses, %d received, %d events", flood.Name, responses, received, events)
	if most.responses > 0 && responses > most.responses || received > most.received || events > most.events || events == 0 {
		t.Errorf("%s: the most is %+v", flood.Name, most)
	}
	if now, logged := l.slowed(flood.Budget); now == times || logged != lines+1 {
		t.Errorf("%s: the budget %q has slowed it %v times, with %d lines in the log", flood.Name, flood.Budget, now-times, logged-lines)
	}
	l.check(flood.Name, <-ended)
	l.hasLastState(flood.Name, observer, last)
}

// hasLastState waits for a flood's last message at another client, and at the backend.
func (l *isolationLab) hasLastState(flood string, observer *signalclient.Client, last int) {
	const name = signalclient.Flooder
	var arrived func(*signalclient.View) bool
	stored := ""
	switch {
	case strings.HasPrefix(flood, "LiveKit attributes"):
		arrived, stored = func(v *signalclient.View) bool { return v.Number(name) == last }, fmt.Sprintf(`"n":"%d"`, last)
	case flood == "LiveKit mutes":
		time.Sleep(floodTime) // the state alternates until the node has read all
		arrived, stored = func(v *signalclient.View) bool { return v.Microphone(name).GetMuted() == (last%2 == 0) }, fmt.Sprint(`"muted":`, last%2 == 0)
	case flood == "LiveKit reliable packets":
		arrived = func(v *signalclient.View) bool {
			return v.Packets == last && string(v.LastPacket) == strconv.Itoa(last)
		}
	case flood == "Fishjam metadata":
		arrived, stored = func(v *signalclient.View) bool { return v.Participants[name].GetName() == strconv.Itoa(last) }, fmt.Sprintf(`"name":"%d"`, last)
	default:
		return
	}
	l.check(flood+": the last state", observer.Await(l.limit(), arrived))
	testkit.Within(l.t, time.Second, flood+": the backend has "+stored, func() bool {
		text, err := l.last.GetParticipant(l.limit(), signalclient.Participant{Room: observer.Room, Name: name})
		return err == nil && strings.Contains(strings.ReplaceAll(string(text), " ", ""), stored)
	})
}

func TestLastChangeBeforeALeaveIsLogged(t *testing.T) {
	for nodes := 1; nodes <= 2; nodes++ {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := startIsolationLab(t, nodes)
				l.join(l.last, signalclient.Participant{Room: "r", Name: "observer"})
				c := l.join(l.first, signalclient.Participant{Room: "r", Name: "ana"})
				for n := 1; n <= 600; n++ {
					l.check("request", c.SetNumber(n))
				}
				c.Leave()
				time.Sleep(2 * time.Second)
				_, text, err := l.Nodes[nodes-1].Do(http.MethodGet, "/events?limit=1000&room=r", "")
				before, _, left := strings.Cut(text, "peer_disconnected")
				if err != nil || !left || !strings.Contains(strings.ReplaceAll(before, `\`, ""), `"n":"600"`) {
					t.Errorf("%v: the events end with %s", err, text[max(0, len(text)-2000):])
				}
			})
		})
	}
}

// The room never shows the backend's value, because the client's next change replaces it.
func TestOverwrittenUpdateOfTheBackendIsConfirmed(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startIsolationLab(t, 2)
		c, end := l.join(l.first, signalclient.Participant{Room: "r", Name: "ana"}), time.Now().Add(6*time.Second)
		var changes sync.WaitGroup
		defer changes.Wait()
		changes.Go(func() {
			for n := 1; time.Now().Before(end) && c.SetNumber(n) == nil; n++ {
				time.Sleep(5 * time.Millisecond)
			}
		})
		time.Sleep(time.Second)
		began := time.Now()
		_, err := l.last.Post(l.limit(), "/twirp/livekit.RoomService/UpdateParticipant", l.last.Token(signalclient.Participant{Room: "r", Name: "backend"}),
			"application/json", `{"room":"r","identity":"ana","attributes":{"n":"of the backend"}}`)
		if took := time.Since(began); err != nil || took > time.Second {
			t.Errorf("%v after %v", err, took)
		}
	})
}

func TestBackendsUpdatesDoNotCountTowardsTheClientsBudget(t *testing.T) {
	const variation = 2 * time.Millisecond // an update beyond the budget waits for 20 ms
	for _, nodes := range []int{1, 2} {
		simlab.Simulate(t, func(t *testing.T) {
			l := startIsolationLab(t, nodes)
			l.join(l.first, signalclient.Participant{Room: "r", Name: "ana"})
			var first time.Duration
			for n := range 40 {
				began := time.Now()
				_, err := l.last.Post(l.limit(), "/twirp/livekit.RoomService/UpdateParticipant", l.last.Token(signalclient.Participant{Room: "r", Name: "backend"}),
					"application/json", fmt.Sprintf(`{"room":"r","identity":"ana","metadata":"%060000d"}`, n))
				if n == 0 {
					first = time.Since(began)
				}
				if took := time.Since(began); err != nil || took > first+variation {
					t.Fatalf("%d nodes, update %d: %v after %v; the first took %v", nodes, n, err, took, first)
				}
			}
		})
	}
}
