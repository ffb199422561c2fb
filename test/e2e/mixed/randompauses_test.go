package mixed

// A machine pauses for 1 to 5 s at one step of a join, a resume, a move or a drain.

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// pauseRecovery is how long after a pause the media may take to return. After a crash, a LiveKit client needs 3.1 s.
// Each also needs the round trips of a join.
const (
	pauseRecovery  = 3100 * time.Millisecond
	joinRoundTrips = 12
)

// pausePoint is a step of one client. Both clients perform the action.
type pausePoint struct{ action, step string }

func pausePoints() (points []pausePoint) {
	liveKit := []string{"LiveKit dial", "LiveKit response", "LiveKit answer", "LiveKit connected"}
	moving := []string{"Fjord offerData", "Fjord sdpAnswer", "Fjord " + sfupeer.Dial}
	for _, a := range []struct {
		action string
		steps  []string
	}{
		{"join", []string{"Fjord connected", "Fjord offerData", "Fjord sdpAnswer"}},
		{"resume", []string{"Fjord " + sfupeer.Dial}},
		{"move", moving},
		{"drain", moving},
	} {
		for _, step := range slices.Concat([]string{"before"}, liveKit, a.steps) {
			points = append(points, pausePoint{a.action, step})
		}
	}
	return points
}

// TestRandomPauses checks that a pause fails no join, ends no session, and interrupts the media for no longer than itself
// and a crash. Consecutive seeds take the steps in turn. A seed also chooses the cluster, the machine and the length of the pause.
func TestRandomPauses(t *testing.T) {
	points := pausePoints()
	pinned := []uint64{
		60,         // A paused node takes a join that has gone to another node.
		95,         // A pause of over 3 s hits a client that is connecting.
		5008, 5246, // The source of a move pauses before it has stopped sending.
		968363305, 968363328, // It pauses after that.
		5215, 968363398, // The node pauses through which the moved client resumes.
		968363272,    // A third node pauses while the source exits.
		20482,        // The room's owner is paused throughout a move.
		41122, 50234, // A target gets a move that was given up, and its retry.
		71475,          // A move begins between the return of the heartbeats and that of the trunk.
		101150, 101536, // A client leaves its paused target, and is moved there again.
		111087, // A move begins in the middle of a resume.
		200933, // A paused signaling node holds back the first message of a resume.
		407596, // The retry of a move begins before the resume that the failed one has caused.
		701667, // A client reaches its paused target before the last step of its move does.
	}
	for number := range simlab.Seeds(t, len(points), 300, pinned...) {
		point := points[number%uint64(len(points))]
		t.Run(fmt.Sprintf("seed %d, %s, %s", number, point.action, point.step), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				startPausedCall(t, rand.New(rand.NewPCG(number, 0))).perform(point)
			})
		})
	}
}

// pausedCall has a witness of each protocol, and a client of each that acts. Those two share a machine.
type pausedCall struct {
	*backendLab
	random    *rand.Rand
	roundTrip time.Duration
	machine   *testkit.Host
	account   spanlab.Account
	tasks     sync.WaitGroup

	liveKit, liveKitWitness *sdkClient
	fjord, fjordWitness     *sfupeer.Session

	mu   sync.Mutex
	step string // at which the pause begins; empty before the action, and once it has begun

	paused    chan time.Duration // gets its length when it begins
	pauseEnds time.Time
}

func startPausedCall(t *testing.T, random *rand.Rand) *pausedCall {
	t.Helper()
	nodes, regions, balanced, drainTimeout := 2+random.IntN(2), random.IntN(3) > 0, random.IntN(2) == 0, []string{"0", "600"}[random.IntN(2)]
	c := &pausedCall{random: random, paused: make(chan time.Duration, 1)}
	c.backendLab = startBackendLab(t, layout{"spanning", "spanning", nodes}, func(n *spanlab.Node) {
		n.Env["FJ_DIST_NODES"] = strings.Join(strings.Fields(n.Env["FJ_DIST_NODES"])[:nodes], " ")
		n.Env["FJ_DRAIN_TIMEOUT"] = drainTimeout
		if regions {
			ownRegion(n)
		} else {
			n.Env["FJ_REGION"] = "one"
		}
		if balanced {
			n.Env["FJ_PEER_HOST"] = spanlab.Balancer
		}
	})
	t.Cleanup(c.tasks.Wait)
	delay := []float64{testkit.LANDelay, 20, 125}[random.IntN(3)]
	c.SetLinks(netem.Shape{Delay: delay})
	c.roundTrip, c.machine = time.Duration(2*delay*float64(time.Millisecond)), c.AddClients(1)
	owner, witnesses := c.anyNode(), c.anyNode()
	c.note("%d nodes, %v ms apart; a region each: %t; FJ_PEER_HOST: %t; FJ_DRAIN_TIMEOUT=%s; room at %s; witnesses at %s",
		nodes, delay, regions, balanced, drainTimeout, owner.Name, witnesses.Name)
	owner.MustPostRoom(t, `{"roomId":"r"}`)
	c.account = owner.AddPeer("r")
	c.fjordWitness = c.ConnectResuming(c.Addresses(witnesses), owner.AddPeer("r"), nil, sparseAudio("witness")).Session
	c.liveKitWitness = startSDKClient(t, sdkOptions{host: c.Clients, addresses: c.Addresses(witnesses), token: c.token("witness", ""), talks: true})
	testkit.Within(t, spanlab.Limit, "the witness connects", c.liveKitWitness.connected)
	return c
}

func (c *pausedCall) anyNode() *spanlab.Node { return c.Nodes[c.random.IntN(len(c.Nodes))] }

func (c *pausedCall) note(format string, args ...any) {
	c.t.Helper()
	c.t.Log(time.Now().Format("15:04:05.000 ") + fmt.Sprintf(format, args...))
}

func (c *pausedCall) join(at *spanlab.Node) {
	o, err := call.Options(c.machine)
	if err != nil {
		c.t.Fatal(err)
	}
	c.fjord = sfupeer.NewSession(c.Addresses(at), c.account.Token, o, sparseAudio("ana"))
	c.t.Cleanup(c.fjord.Close)
	c.liveKit = startSDKClient(c.t, sdkOptions{
		host: c.machine, addresses: c.Addresses(at), token: c.token("ana", ""), talks: true, onStep: func(step string) { c.reach("LiveKit " + step) },
	})
}

func (c *pausedCall) perform(point pausePoint) {
	entry := c.anyNode()
	if point.action != "join" {
		c.join(entry)
		c.awaitMedia(time.Now(), spanlab.Limit)
	}
	time.Sleep(time.Second + upTo(c.random, time.Second))
	leaving := entry
	for _, n := range c.Nodes {
		if n.Name == entry.Seats("r")[c.account.Peer.ID] {
			leaving = n
		}
	}
	c.note("%s, with the websockets at %s and the media at %s", point.action, entry.Name, leaving.Name)
	c.step = point.step
	if point.step == "before" {
		c.reach("before")
		time.Sleep(upTo(c.random, 4*time.Second))
	}
	if point.action == "join" {
		c.join(entry)
	}
	c.watchFjordClient(point.step)
	switch point.action {
	case "resume":
		c.fjord.Reset()
		c.liveKit.dropWebsocket()
	case "move":
		leaving.BeginMoves()
	case "drain":
		leaving.Signal(c.t, syscall.SIGTERM)
	}
	var lasts time.Duration
	select {
	case lasts = <-c.paused:
		time.Sleep(time.Until(c.pauseEnds))
	case <-time.After(spanlab.Limit):
		c.t.Fatalf("no client has reached the step %s", point.step)
	}
	c.awaitMedia(time.Now(), pauseRecovery+joinRoundTrips*c.roundTrip)
	switch point.action {
	case "move":
		testkit.Deadline(c.t, cluster.MoveLimit, "all peers have moved", func() bool {
			for _, node := range c.Others(leaving)[0].Seats("r") {
				if node == leaving.Name {
					return false
				}
			}
			return true
		})
	case "drain":
		leaving.WaitExit(c.t, cluster.MoveLimit+cluster.HandOverLimit)
	}
	time.Sleep(3 * time.Second) // for the timers that the pause has started
	c.awaitMedia(time.Now(), time.Second)
	// As documented, Fjord's client counts as gone if it closes its websocket and then sends no packet for ResumeSilence.
	looksGone := point.action == "resume" && lasts+sparseAudio("").Interval >= room.ResumeSilence
	for len(c.events) > 0 {
		e := <-c.events
		if e.GetEvent() == "participant_left" && (!looksGone || e.GetParticipant().GetIdentity() != c.account.Peer.ID) {
			c.t.Errorf("the backend gets %v", e)
		}
	}
}

// watchFjordClient reports when that client reaches a step, and lets it continue.
func (c *pausedCall) watchFjordClient(step string) {
	event, ok := strings.CutPrefix(step, "Fjord ")
	if !ok {
		return
	}
	hold := c.fjord.PauseAt(event)
	c.tasks.Go(func() {
		defer hold.Release()
		for !hold.Reached() && c.t.Context().Err() == nil {
			time.Sleep(time.Millisecond)
		}
		c.reach(step)
	})
}

// reach begins the pause if this is its step. A delay of up to two round trips spreads the pauses over the
// steps between the nodes, which no client sees.
func (c *pausedCall) reach(step string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.step != step {
		return
	}
	c.step = ""
	hosts := []*testkit.Host{c.machine, c.Clients}
	for _, n := range c.Nodes {
		hosts = append(hosts, n.Host)
	}
	victim := hosts[len(hosts)-1-c.random.IntN(len(c.Nodes))]
	if c.random.IntN(6) == 0 {
		victim = c.machine
	}
	after, lasts := upTo(c.random, 2*c.roundTrip+time.Millisecond), time.Second+upTo(c.random, 4*time.Second)
	c.tasks.Go(func() {
		time.Sleep(after)
		c.note("%s pauses for %v", victim.Addr(), lasts)
		victim.Simulated.StallDisk(lasts)
		for _, other := range hosts {
			if other != victim {
				victim.Simulated.StallLink(other.Simulated, lasts)
			}
		}
		c.pauseEnds = time.Now().Add(lasts)
		c.paused <- lasts
	})
}

// awaitMedia waits until each client and its witness hear each other. It fails at once if a session has ended.
func (c *pausedCall) awaitMedia(since time.Time, limit time.Duration) {
	c.t.Helper()
	fresh := since.Add(2*c.roundTrip + 50*time.Millisecond) // later than the packets that a pause has held back
	hears := func(s *sfupeer.Session, track string) bool {
		return s.Client() != nil && s.Client().Received(track).Last.After(fresh)
	}
	for ; ; time.Sleep(50 * time.Millisecond) {
		for name, client := range map[string]*sdkClient{"LiveKit's client": c.liveKit, "its witness": c.liveKitWitness} {
			if _, _, problem := client.state(); problem != nil {
				c.t.Fatalf("%s %v", name, problem)
			}
		}
		heard := []bool{c.liveKit.hears(fresh, "witness"), c.liveKitWitness.hears(fresh, "ana"), hears(c.fjord, "witness"), hears(c.fjordWitness, "ana")}
		if !slices.Contains(heard, false) {
			c.note("media flow after %v", time.Since(since))
			return
		}
		if time.Since(since) > limit {
			c.t.Fatalf("after %v, LiveKit's client, its witness, Fjord's client and its witness hear: %v\n%+v\n%+v", limit, heard, c.fjord.History(), c.fjordWitness.History())
		}
	}
}
