package mixed

// Moves of clients that are slow, stall or die.

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const failedMoves = `fjord_moves_total{result="failed"}`

// slowCall has a witness at the room's owner, and clients with a machine each, whose media are on the source.
type slowCall struct {
	*spanlab.Cluster
	audience
	t                    *testing.T
	room                 string
	owner, source, third *spanlab.Node
	witness              *spanlab.ResumingPeer
	machines             int
	clients              []*slowClient
	tasks                sync.WaitGroup
}

type slowClient struct {
	*spanlab.ResumingPeer
	track string
	host  *testkit.Host
}

func startSlowCall(t *testing.T, env map[string]string) *slowCall {
	c := &slowCall{Cluster: spanlab.Start(t, env), t: t}
	c.audience = newAudience(t, c.Cluster)
	c.room, c.owner, c.source, c.third = c.Room(c.config())
	c.witness = c.JoinResuming(c.owner, c.room, sparseAudio("witness"))
	t.Cleanup(c.tasks.Wait)
	return c
}

func sparseAudio(id string) *sfupeer.Source {
	return &sfupeer.Source{ID: id, Kind: "audio", Codec: "opus", Interval: 100 * time.Millisecond}
}

// machine adds one, and returns what puts a client on it.
func (c *slowCall) machine() (*testkit.Host, func(*sfupeer.Options)) {
	c.machines++
	host := c.AddClients(c.machines)
	there, err := call.Options(host)
	if err != nil {
		c.t.Fatal(err)
	}
	return host, func(o *sfupeer.Options) { o.HTTP, o.Setting = there.HTTP, there.Setting }
}

func (c *slowCall) add() *slowClient {
	c.t.Helper()
	host, there := c.machine()
	client := &slowClient{track: fmt.Sprint("track", c.machines), host: host}
	client.ResumingPeer = c.ConnectResuming(c.Addresses(c.source), c.source.AddPeer(c.room), there, sparseAudio(client.track))
	client.Sees("witness")
	c.witness.Sees(client.track)
	c.clients = append(c.clients, client)
	return client
}

// freeze holds back all packets from and to a machine, and returns when they flow again.
func freeze(c *spanlab.Cluster, host *testkit.Host, lasts time.Duration) {
	for _, n := range c.Nodes {
		host.Simulated.StallLink(n.Host.Simulated, lasts)
	}
	time.Sleep(lasts)
}

// holdAt calls a function when the client reaches a step, and lets the client continue afterwards.
func (c *slowCall) holdAt(client *slowClient, step string, meanwhile func()) {
	pause := client.PauseAt(step)
	c.tasks.Go(func() {
		defer pause.Release()
		for !pause.Reached() {
			if time.Sleep(10 * time.Millisecond); c.t.Context().Err() != nil {
				c.t.Errorf("%s has not reached the step %s", client.track, step)
				return
			}
		}
		meanwhile()
	})
}

// stallAt stops the client's whole process at a step.
func (c *slowCall) stallAt(client *slowClient, step string, lasts time.Duration) {
	c.holdAt(client, step, func() { freeze(c.Cluster, client.host, lasts) })
}

// allHaveMoved checks that no client has joined again, and that neither the backend nor the witness has noticed.
func (c *slowCall) allHaveMoved() {
	c.t.Helper()
	for _, client := range c.clients {
		testkit.Within(c.t, cluster.MoveLimit, client.track+" resumes at another node", func() bool {
			h := client.History()
			return h.Address != "" && h.Address != c.source.Address && c.owner.Seats(c.room)[client.Peer.ID] != c.source.Name
		})
		client.Sees("witness")
		c.witness.Sees(client.track)
		if h := client.History(); h.Joins != 1 {
			c.t.Errorf("%s has joined again: %+v", client.track, h)
		}
		c.heard(c.t, c.room, client.Peer.ID, cameIn, c.owner)
	}
	if w := c.witness.Client(); w.Count("endpointRemoved")+w.Count("tracksRemoved") > 0 {
		c.t.Errorf("the witness has seen a client leave: %s", w.Events())
	}
	if failures := c.source.Matches("a peer was not moved"); len(failures) > 0 {
		c.t.Errorf("moves have failed: %v", failures)
	}
}

func TestStalledClientsMove(t *testing.T) {
	for _, step := range moveSteps() {
		t.Run(step, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				c := startSlowCall(t, nil)
				for range 5 {
					c.add()
				}
				time.Sleep(time.Second) // for the rounds that the last join has caused
				for i, client := range c.clients {
					c.stallAt(client, step, time.Duration(i+1)*time.Second)
				}
				c.source.Terminate()
				c.allHaveMoved()
			})
		})
	}
}

// The client's packets flow, but it takes 8 s for each step.
func TestSlowClientMoves(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startSlowCall(t, nil)
		client := c.add()
		for _, step := range moveSteps() {
			c.holdAt(client, step, func() { time.Sleep(8 * time.Second) })
		}
		c.source.Signal(t, syscall.SIGTERM)
		time.Sleep(5 * time.Second)
		client.Sees("witness")
		c.witness.Sees(client.track)
		c.source.WaitExit(t, cluster.MoveLimit)
		c.allHaveMoved()
	})
}

// Each client stalls at any number of steps, and some just before the move. A seed also chooses the
// delay between the nodes, and whether the source stops or drains.
func TestMovesUnderRandomStalls(t *testing.T) {
	for number := range simlab.Seeds(t, 3, 200) {
		t.Run(fmt.Sprint("seed ", number), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				c, random := startSlowCall(t, nil), rand.New(rand.NewPCG(number, 0))
				lasts := func() time.Duration { return time.Second + upTo(random, 4*time.Second) }
				for range 3 {
					c.add()
				}
				shape := netem.Shape{Delay: []float64{testkit.LANDelay, 20, 125}[random.IntN(3)]}
				c.SetLinks(shape)
				time.Sleep(time.Second)
				for _, client := range c.clients {
					for _, step := range moveSteps() {
						if d := lasts(); random.IntN(2) == 0 {
							t.Logf("%s stalls for %v at %s", client.track, d, step)
							c.stallAt(client, step, d)
						}
					}
					if d := lasts(); random.IntN(2) == 0 {
						t.Logf("%s stalls for %v before the move", client.track, d)
						c.tasks.Go(func() { freeze(c.Cluster, client.host, d) })
					}
				}
				if time.Sleep(upTo(random, time.Second)); random.IntN(2) == 0 {
					c.source.Terminate()
				} else {
					c.source.BeginMoves()
				}
				c.allHaveMoved()
			})
		})
	}
}

// The media of this client stay where they are, and it stalls before it opens its next websocket.
func TestStallAfterTheStopOfASignalingNode(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startSlowCall(t, oneRegion())
		client := c.add()
		if at := c.owner.Seats(c.room)[client.Peer.ID]; at == c.source.Name {
			t.Fatalf("the media are on %s", at)
		}
		c.stallAt(client, sfupeer.Dial, 5*time.Second)
		c.source.Terminate()
		c.allHaveMoved()
	})
}

// Fishjam's SDKs keep their websocket, whose node holds back their events during the move.
func TestStalledFishjamSDKMoves(t *testing.T) {
	for _, step := range []string{"offerData", "sdpAnswer"} {
		t.Run(step, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				c := startSlowCall(t, oneRegion())
				signaling, source := c.third, c.owner
				signaling.Request(http.MethodPost, "/cluster/nodes/"+signaling.Name+"/cordon", "", nil)
				time.Sleep(time.Second) // until heartbeats report the trunks, which standby nodes need
				host, there := c.machine()
				stalls := make(chan time.Duration, 1)
				peer, err := c.Connect(signaling.Address, signaling.AddPeer(c.room), func(o *sfupeer.Options) {
					there(o)
					o.Extensions, o.KeepPath = false, false
					o.Answer = func(sdp string) string {
						if len(stalls) > 0 {
							freeze(c.Cluster, host, <-stalls)
						}
						return sdp
					}
				}, sparseAudio("sdk"))
				if err != nil {
					t.Fatal(err)
				}
				peer.Sees("witness")
				c.witness.Sees("sdk")
				time.Sleep(2 * time.Second)
				if step == "offerData" {
					c.tasks.Go(func() { freeze(c.Cluster, host, 5*time.Second) })
				} else {
					stalls <- 5 * time.Second
				}
				source.Terminate()
				peer.Sees("witness")
				c.witness.Sees("sdk")
				if failures := source.Matches("a peer was not moved"); len(failures) > 0 || !peer.Open() || len(stalls) > 0 {
					t.Errorf("the websocket is open: %t; failures: %v", peer.Open(), failures)
				}
				c.heard(t, c.room, peer.ID(), cameIn, signaling)
			})
		})
	}
}

func TestStalledLiveKitClientsMove(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startDataLab(t, 10)
		sender := l.join("sender", 0, 0)
		var clients []*dataClient
		for _, step := range []string{"dial", "reconnect", "answer"} {
			for _, lasts := range []time.Duration{time.Second, 5 * time.Second} {
				c := l.join(fmt.Sprint(step, lasts), 1, 0)
				c.stallAt(step, lasts)
				clients = append(clients, c)
			}
		}
		l.Nodes[1].Signal(t, syscall.SIGTERM)
		for range 40 {
			sender.send(sender.reliable, "chat", 100)
			time.Sleep(200 * time.Millisecond)
		}
		l.Nodes[1].WaitExit(t, spanlab.Limit)
		for _, c := range clients {
			c.gets("chat", 40, spanlab.Limit)
			c.send(c.reliable, c.name, 100, "sender")
			sender.gets(c.name, 1, spanlab.Limit)
			if c.stallAt("", 0) != "" {
				t.Errorf("%s has not reached its step", c.name)
			}
		}
		if failures := l.Nodes[1].Matches("a peer was not moved"); len(failures) > 0 {
			t.Errorf("moves have failed: %v", failures)
		}
	})
}

func TestClientDiesDuringAMove(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startSlowCall(t, nil)
		for range moveSteps() {
			c.add()
		}
		time.Sleep(time.Second)
		for i, step := range moveSteps() {
			client := c.clients[i]
			pause := client.PauseAt(step)
			c.tasks.Go(func() {
				for !pause.Reached() && t.Context().Err() == nil {
					time.Sleep(10 * time.Millisecond)
				}
				client.host.Simulated.Drop(func(simnet.Packet) bool { return true })
			})
		}
		began := time.Now()
		c.source.Signal(t, syscall.SIGTERM)
		for _, client := range c.clients {
			c.heardWithin(t, afterResumeWait-time.Since(began), c.room, client.Peer.ID, cameIn+" peer_disconnected track_removed", c.owner)
		}
		c.source.WaitExit(t, afterResumeWait-time.Since(began))
	})
}

func TestDrainDoesNotOutwaitItsTimeout(t *testing.T) {
	for _, step := range moveSteps()[:2] {
		t.Run(step, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				c := startSlowCall(t, map[string]string{"FJ_DRAIN_TIMEOUT": "2"})
				client := c.add()
				busy := client.PauseAt(step)
				c.source.Signal(t, syscall.SIGTERM)
				c.source.WaitExit(t, 3*time.Second)
				busy.Release()
				testkit.Within(t, spanlab.Limit, "the client joins again", func() bool { return client.History().Joins > 1 })
				client.Sees("witness")
			})
		})
	}
}

func TestClientThatCannotReachTheTargetStays(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startSlowCall(t, nil)
		client := c.add()
		for _, n := range c.Others(c.source) {
			client.host.Drop(testkit.Packets{To: n.Host, UDP: true})
		}
		c.source.BeginMoves()
		testkit.Deadline(t, 11*time.Second, "the move fails", func() bool { return c.source.Metric(failedMoves) > 0 })
		client.Sees("witness")
		if c.witness.Sees(client.track); client.History().Joins != 1 {
			t.Errorf("the client has joined again: %+v", client.History())
		}
	})
}

// There are more busy clients than a node moves at a time.
func TestBusyClientsDoNotDelayOtherMoves(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startSlowCall(t, nil)
		var pauses []*sfupeer.Pause
		for range 34 {
			viewer := c.JoinResuming(c.source, c.room)
			testkit.Within(t, spanlab.Limit, "the viewer connects", viewer.Client().Connected)
			time.Sleep(100 * time.Millisecond)
			pauses = append(pauses, viewer.PauseAt("offerData"))
		}
		c.source.BeginMoves()
		testkit.Deadline(t, 5*time.Second, "all moves begin", func() bool {
			return !slices.ContainsFunc(pauses, func(p *sfupeer.Pause) bool { return !p.Reached() })
		})
		for _, p := range pauses {
			p.Release()
		}
		testkit.Within(t, spanlab.Limit, "all peers move", func() bool { return c.source.Metric(`fjord_moves_total{result="moved"}`) == 34 })
	})
}
