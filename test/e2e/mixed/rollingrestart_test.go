package mixed

// Rolling restarts behind a load balancer that notices a drain late.

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/seed"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// guestStay is longer than a drain, so each guest that joins during one also outlasts it.
const guestStay = 8 * time.Second

func TestLiveKitJoinsDuringRollingRestarts(t *testing.T) {
	for _, c := range []struct {
		name     string
		peerHost string
		checks   time.Duration
	}{
		{"with FJ_PEER_HOST", spanlab.Balancer, 10 * time.Second},
		{"without FJ_PEER_HOST", "", 10 * time.Second},
		{"with the manual's checks", spanlab.Balancer, 500 * time.Millisecond},
	} {
		simlab.Subtest(t, c.name, func(t *testing.T) {
			l := startBackendLab(t, layout{"spanning", "spanning", 2}, func(n *spanlab.Node) {
				n.Env["FJ_DIST_NODES"] = strings.Join(strings.Fields(n.Env["FJ_DIST_NODES"])[:2], " ")
				n.Env["FJ_REGION"], n.Env["FJ_DRAIN_TIMEOUT"] = "one", "600"
				if c.peerHost != "" {
					n.Env["FJ_PEER_HOST"] = c.peerHost
				}
			})
			restartInTurn(l, l.StartSlowBalancer(c.checks))
		})
	}
}

// restartInTurn restarts the nodes during a call, ten times in make soak. Guests join that call or a new room all the time.
func restartInTurn(l *backendLab, balancerUses func(*spanlab.Node) bool) {
	t, random := l.t, seed.Rand(l.t)
	var tasks sync.WaitGroup
	t.Cleanup(tasks.Wait)
	tasks.Go(func() {
		for {
			select {
			case e := <-l.events:
				if p := e.GetParticipant(); e.GetEvent() == "participant_left" && !strings.HasPrefix(p.GetIdentity(), "guest") && t.Context().Err() == nil {
					t.Errorf("the backend gets %v", e)
				}
			case <-t.Context().Done():
				return
			}
		}
	})
	ana, ben := l.joinThroughBalancer("r", "ana", true), l.joinThroughBalancer("r", "ben", true)
	var guests sync.WaitGroup
	joins := 0
	// Guests come three times a second while a node is away, and otherwise at a rate that needs little CPU.
	arriveUntil := func(period time.Duration, what string, done func() bool) {
		for began := time.Now(); !done(); joins++ {
			if time.Since(began) > time.Minute {
				t.Fatalf("not within a minute: %s", what)
			}
			l.admitGuest(&guests, random, joins)
			time.Sleep(period/2 + upTo(random, period))
		}
	}
	restarts := len(l.Nodes)
	if testkit.Soak() {
		restarts = 10
	}
	for i := range restarts {
		n := l.Nodes[i%len(l.Nodes)]
		n.Signal(t, syscall.SIGTERM)
		arriveUntil(time.Second/3, n.Name+" exits", n.Exited)
		n.Launch()
		l.admitGuest(&guests, random, -1-i) // before the node is ready
		arriveUntil(time.Second/3, n.Name+" is ready", n.Ready)
		since := time.Now().Add(time.Second)
		arriveUntil(2*time.Second, "the call continues, and the balancer uses "+n.Name, func() bool {
			for _, c := range []*sdkClient{ana, ben} {
				if _, _, problem := c.state(); problem != nil {
					t.Fatalf("in restart %d, a participant %v", i+1, problem)
				}
			}
			return balancerUses(n) && ana.hears(since, "ben") && ben.hears(since, "ana")
		})
	}
	guests.Wait()
	_, resumes, _ := ana.state()
	t.Logf("%d guests have joined, and ana has resumed %d times", joins+restarts, resumes)
}

func (l *backendLab) joinThroughBalancer(room, identity string, talks bool) *sdkClient {
	token := (&grantsLab{room: room}).token(identity, "")
	return startSDKClient(l.t, sdkOptions{host: l.Clients, addresses: []string{spanlab.Balancer}, token: token, talks: talks})
}

func (l *backendLab) admitGuest(guests *sync.WaitGroup, random *rand.Rand, number int) {
	name := fmt.Sprint("guest", number)
	room := []string{"r", name}[random.IntN(2)]
	guest := l.joinThroughBalancer(room, name, false)
	guests.Go(func() {
		defer guest.leave()
		time.Sleep(guestStay)
		for began := time.Now(); !guest.connected() && time.Since(began) < testkit.Tolerated(spanlab.Limit); { // it may be resuming
			time.Sleep(100 * time.Millisecond)
		}
		if _, _, problem := guest.state(); l.t.Context().Err() == nil && (problem != nil || !guest.connected()) {
			l.t.Errorf("%s in room %s is connected: %t; problem: %v", name, room, guest.connected(), problem)
		}
	})
	l.t.Cleanup(guests.Wait)
}

// An idle node is drained at once, so only the join itself can delay its stop.
func TestLiveKitJoinOutlastsTheStopOfAnIdleNode(t *testing.T) {
	for _, after := range []time.Duration{100, 400, 700} {
		simlab.Subtest(t, fmt.Sprint(after*time.Millisecond), func(t *testing.T) {
			l := startBackendLab(t, layout{"spanning", "spanning", 2}, func(n *spanlab.Node) {
				n.Env["FJ_DIST_NODES"] = strings.Join(strings.Fields(n.Env["FJ_DIST_NODES"])[:2], " ")
				n.Env["FJ_REGION"], n.Env["FJ_DRAIN_TIMEOUT"] = "one", "600"
			})
			if testkit.Simulated() {
				l.SetLinks(netem.Shape{Delay: 125})
			}
			n := l.Nodes[0]
			client := startSDKClient(t, sdkOptions{host: l.Clients, addresses: l.Addresses(n), token: (&grantsLab{room: "r"}).token("ana", "")})
			time.Sleep(after * time.Millisecond)
			n.Signal(t, syscall.SIGTERM)
			n.WaitExit(t, time.Minute)
			testkit.Within(t, spanlab.Limit, "the client connects", func() bool { return client.connected() || client.hasEnded() })
			if _, _, problem := client.state(); problem != nil {
				t.Error(problem)
			}
		})
	}
}
