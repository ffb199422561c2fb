package mixed

// All nodes of a cluster stop together.

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// jointStopLimit is from the last signal to the last exit. It is far below the time that a drain gives idle rooms.
const jointStopLimit = 5 * time.Second

// jointLab is a cluster with the drain timeout of the systemd unit.
type jointLab struct {
	*spanlab.Cluster
	t       *testing.T
	routing string
	ears    audience
	owners  map[string]*spanlab.Node // by room, as at its creation
}

func startJointLab(t *testing.T, nodes int, routing string, env map[string]string) *jointLab {
	c := startSigningWith(t, nodes, routing, func(n *spanlab.Node) {
		n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_MIN_FREE_DISK"], n.Env["FJORD_DEFAULT_DRAIN_TIMEOUT"] = t.TempDir(), "1", "10m"
		delete(n.Env, "FJ_PEER_HOST")
		maps.Copy(n.Env, env)
	})
	return &jointLab{Cluster: c, t: t, routing: routing, ears: newAudience(t, c), owners: map[string]*spanlab.Node{}}
}

func inJointLabs(t *testing.T, env map[string]string, test func(*jointLab)) {
	for routing, nodes := range map[string]int{"spanning": 3, "transparent": 2} {
		t.Run(routing, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) { test(startJointLab(t, nodes, routing, env)) })
		})
	}
}

// roomAt creates a room that is not persistent.
func (l *jointLab) roomAt(owner *spanlab.Node) string {
	l.t.Helper()
	for range 50 {
		config := l.ears.config()
		if l.routing == "spanning" {
			config = fmt.Sprintf(`{"region":%q,%s`, owner.Name, config[1:])
		}

		r := owner.MustPostRoom(l.t, config)
		l.owners[r.ID] = l.Nodes[slices.IndexFunc(l.Nodes, func(n *spanlab.Node) bool { return n.Address == r.Address })]
		if r.Address == owner.Address {
			return r.ID
		}
	}
	l.t.Fatalf("no room is placed on %s", owner.Name)
	return ""
}

func (l *jointLab) roomOnEachNode() {
	l.t.Helper()
	for _, n := range l.Nodes {
		l.roomAt(n)
	}
}

// call connects a speaker and a listener with peer tokens.
func (l *jointLab) call(owner *spanlab.Node) (speaker, listener *spanlab.ResumingPeer) {
	l.t.Helper()
	room, addresses := l.roomAt(owner), []string{owner.Address}
	if l.routing == "spanning" {
		addresses = l.Addresses(owner)
	}

	speaker = l.ConnectResuming(addresses, owner.AddPeer(room), nil, spanlab.Audio("a"))
	listener = l.ConnectResuming(addresses, owner.AddPeer(room), nil)
	listener.Sees("a")
	return speaker, listener
}

func (l *jointLab) signal(offset time.Duration, nodes ...*spanlab.Node) {
	for i, n := range nodes {
		if i > 0 {
			time.Sleep(offset)
		}
		n.Signal(l.t, syscall.SIGTERM)
	}
}

// awaitExits calls exited for each node as soon as it has.
func (l *jointLab) awaitExits(limit time.Duration, exited func(*spanlab.Node)) {
	l.t.Helper()
	running := slices.Clone(l.Nodes)
	testkit.Within(l.t, limit, "all nodes exit", func() bool {
		running = slices.DeleteFunc(running, func(n *spanlab.Node) bool {
			if !n.Exited() {
				return false
			}
			exited(n)
			return true
		})
		return len(running) == 0
	})
}

func (l *jointLab) restartAfterExits(limit time.Duration) {
	l.t.Helper()
	l.awaitExits(limit, func(*spanlab.Node) {})
	for _, n := range l.Nodes {
		n.Launch()
	}
}

func (l *jointLab) expectRooms() {
	l.t.Helper()
	awaitSigning(l.t, l.Cluster, l.routing)
	for room, owner := range l.owners {
		testkit.Within(l.t, spanlab.Limit, "room "+room+" is back", func() bool {
			return owner.Status(http.MethodGet, "/room/"+room, "") == http.StatusOK
		})
	}
}

// expectEvents first gives the nodes the time after which they report what a previous run has left open.
func (l *jointLab) expectEvents(want string) {
	l.t.Helper()
	time.Sleep(40 * time.Second)
	for room := range l.owners {
		l.ears.heard(l.t, room, "room_", want)
	}
}

// Each round has new rooms, because those of the earlier ones are still persistent.
func TestRoomsOutlastJointRestarts(t *testing.T) {
	offsets := []time.Duration{0, time.Millisecond, 300 * time.Millisecond, time.Second, 4 * time.Second}
	inJointLabs(t, nil, func(l *jointLab) {
		t, random := l.t, rand.New(rand.NewPCG(1, 2))
		shuffled := func() []*spanlab.Node {
			nodes := slices.Clone(l.Nodes)
			random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
			return nodes
		}
		locked := l.roomAt(l.Nodes[0])
		l.Nodes[0].Request(http.MethodPatch, "/room/"+locked+"/meeting", `{"locked":true}`, nil)

		for round := range 10 {
			l.roomOnEachNode()
			speaker, listener := l.call(l.Nodes[round%len(l.Nodes)])

			l.signal(offsets[round%len(offsets)], shuffled()...)
			if round%2 == 0 { // as by systemctl restart
				l.awaitExits(jointStopLimit, (*spanlab.Node).Launch)
			} else {
				l.awaitExits(jointStopLimit, func(*spanlab.Node) {})
				for _, n := range shuffled() {
					n.Launch()
					time.Sleep(offsets[random.IntN(len(offsets))])
				}
			}

			l.expectRooms()
			testkit.Within(t, 3*spanlab.Limit, "the listener returns", func() bool { return listener.History().Joins > 1 })
			if listener.Sees("a"); listener.Client().ID() != listener.Peer.ID {
				t.Errorf("round %d: the listener is another peer", round)
			}
			refusedWith(t, l.Cluster, l.Nodes[0], signed(locked, "stranger", nil), "room is locked")
			speaker.Close()
			listener.Close()
		}

		l.expectEvents("room_created")
		for _, event := range []string{"peer_deleted", "room_crashed", "room_deleted"} {
			if rooms := l.ears.hook.counts(event); len(rooms) > 0 {
				t.Errorf("the backend got %s: %v", event, rooms)
			}
		}
	})
}

func TestJointStopWithoutADrainTimeout(t *testing.T) {
	for routing, nodes := range map[string]int{"spanning": 3, "transparent": 3, "off": 2, "by id": 2} {
		t.Run(routing, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := startJointLab(t, nodes, routing, map[string]string{"FJ_DRAIN_TIMEOUT": "0"})
				l.roomOnEachNode()
				l.signal(400*time.Millisecond, l.Nodes...)
				l.restartAfterExits(jointStopLimit)
				l.expectRooms()
				l.expectEvents("room_created")
			})
		})
	}
}

// The node that waits for a call outlives the others, and must not report their rooms as crashed.
func TestJointStopWaitsOnlyForCallsThatCannotResume(t *testing.T) {
	inJointLabs(t, map[string]string{"FJ_DRAIN_TIMEOUT": "30s"}, func(l *jointLab) {
		waiting := l.Nodes[0]
		l.roomOnEachNode()
		peer := l.Join(waiting, l.roomAt(waiting))

		l.signal(0, l.Nodes...)
		for _, n := range l.Others(waiting) {
			n.WaitExit(l.t, jointStopLimit)
		}
		testkit.During(l.t, 20*time.Second, "the call continues", peer.Open)

		l.restartAfterExits(20 * time.Second)
		l.expectRooms()
		l.Rejoin(waiting, peer.Account)
		l.expectEvents("room_created")
	})
}

// A drain may be taken back, so the other node waits as ever. But then it is the last.
func TestStopBesideADrainedNodeKeepsTheRooms(t *testing.T) {
	for _, routing := range []string{"spanning", "transparent"} {
		t.Run(routing, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := startJointLab(t, 2, routing, nil)
				drained, last := l.Nodes[0], l.Nodes[1]
				drained.Request(http.MethodPost, "/drain", `{"stay":true}`, nil)
				l.roomAt(last)

				last.Terminate()
				time.Sleep(20 * time.Second) // until the other node takes it for dead
				l.signal(0, drained)
				l.restartAfterExits(jointStopLimit)
				l.expectRooms()
				l.expectEvents("room_created")
			})
		})
	}
}

func TestJointStopAfterADeath(t *testing.T) {
	for routing, want := range map[string]string{
		"spanning": "room_created",
		// The missing node may run beyond a partition, and report the crash. So the return must be reported too.
		"transparent": "room_created room_crashed room_created",
	} {
		t.Run(routing, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := startJointLab(t, 3, routing, nil)
				dead, others := l.Nodes[2], l.Nodes[:2]
				for _, n := range others {
					l.roomAt(n)
				}
				if routing == "spanning" {
					l.roomAt(dead)
				} else {
					maps.DeleteFunc(l.owners, func(_ string, owner *spanlab.Node) bool { return owner == dead })
				}

				dead.Kill(t)
				l.signal(300*time.Millisecond, others...)
				l.restartAfterExits(jointStopLimit)
				l.expectRooms()
				l.expectEvents(want)
			})
		})
	}
}

// withoutDisk gives a node a default folder that it cannot create.
func withoutDisk(t *testing.T, n *spanlab.Node) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	err := os.WriteFile(file, nil, 0o600)
	if err != nil {
		t.Fatal(err)
	}

	delete(n.Env, "FJ_RESOURCES_BASE_PATH")
	n.Env["FJORD_DEFAULT_RESOURCES_BASE_PATH"] = filepath.Join(file, "resources")
}

// One node cannot store the rooms, and outlives those that do.
func TestJointStopWithANodeThatStoresNothing(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *spanlab.Node){
		"its disk does not return": func(_ *testing.T, n *spanlab.Node) { n.Env["FJ_RESTART_IN_PLACE"] = "false" },
		"it has no disk":           withoutDisk,
	} {
		t.Run(name, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := startJointLab(t, 3, "spanning", nil)
				odd := l.Nodes[2]
				odd.Terminate()
				change(t, odd)
				odd.Start()
				if odd.Env["FJ_RESOURCES_BASE_PATH"] == "" {
					odd.WaitLog(t, time.Second, "Running in memory")
				}
				l.WaitTrunks(spanlab.Limit)
				l.roomOnEachNode()
				l.call(odd)

				l.signal(0, l.Nodes...)
				for _, n := range l.Others(odd) {
					n.WaitExit(t, jointStopLimit)
				}
				l.signal(0, odd) // ends its drain
				l.restartAfterExits(jointStopLimit)
				l.expectRooms()
				l.expectEvents("room_created")
			})
		})
	}
}

func TestJointStopEndsTheRoomsIfNoDiskReturns(t *testing.T) {
	inJointLabs(t, map[string]string{"FJ_RESTART_IN_PLACE": "false"}, func(l *jointLab) {
		l.roomOnEachNode()
		l.signal(0, l.Nodes...)
		l.restartAfterExits(time.Minute)
		l.expectEvents("room_created room_deleted")
	})
}

// After a quiet restart, the other nodes know the rooms again, and a stop of one node is reported as ever.
func TestJointStopHidesNoLaterEnd(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *spanlab.Node){
		"a crash":        func(t *testing.T, n *spanlab.Node) { n.Kill(t) },
		"a rolling stop": func(_ *testing.T, n *spanlab.Node) { n.Terminate() },
	} {
		t.Run(name, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := startJointLab(t, 2, "transparent", nil)
				owner := l.Nodes[0]
				room := l.roomAt(owner)
				l.signal(0, l.Nodes...)
				l.restartAfterExits(jointStopLimit)
				l.expectRooms()

				end(t, owner)
				l.ears.heard(t, room, "room_", "room_created room_crashed")
				owner.Start()
				l.ears.heard(t, room, "room_", "room_created room_crashed room_created")
			})
		})
	}
}
