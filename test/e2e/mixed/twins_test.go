package mixed

// Two rooms with one id, which the sides of a network partition have created. TestRandomFaults has found these cases.

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const twinConfig = `{"roomId":"twin","persistent":true}`

func startPair(t *testing.T, routing string) (c *spanlab.Cluster, a, b *spanlab.Node) {
	t.Helper()
	c = startSigningWith(t, 2, routing, func(n *spanlab.Node) {
		n.Env["FJ_DIST_NODES"], n.Env["FJ_DIST_NET_TICKTIME"] = "n1@10.77.0.1 n2@10.77.0.2", "4"
		delete(n.Env, "FJ_PEER_HOST")
	})
	return c, c.Nodes[0], c.Nodes[1]
}

// separate returns when both nodes have declared the other dead.
func separate(a, b *spanlab.Node) {
	a.Host.Cut(b.Host)
	time.Sleep(12 * time.Second)
}

// awaitTwins ends the partition, and then checks how many nodes have the room.
func awaitTwins(t *testing.T, a, b *spanlab.Node, want int) {
	t.Helper()
	a.Host.Mend()
	testkit.WaitMesh(t, 35*time.Second, a.Fjord, b.Fjord)
	time.Sleep(5 * time.Second)
	if _, body, _ := a.Do(http.MethodGet, "/cluster/room", ""); strings.Count(body, `"id":"twin"`) != want || strings.Count(body, `"rooms":[`) != 2 {
		t.Errorf("want the room on %d nodes: %s", want, body)
	}
}

// Two nodes that cannot reach each other choose different arbiters. The third node passes both tombstones on, so neither is the later one.
func TestCreationsInAPartialPartitionLeaveOneRoom(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startSigning(t, 3, "transparent")
		a, b := c.Nodes[0], c.Nodes[2]
		a.Host.Reset(b.Host)
		var requests sync.WaitGroup
		const ids = 20
		for i := range ids * len(c.Nodes) {
			n := c.Nodes[i%len(c.Nodes)]
			requests.Go(func() { n.Status(http.MethodPost, "/room", fmt.Sprintf(`{"roomId":"twin-%d"}`, i/len(c.Nodes))) })
		}
		requests.Wait()
		a.Host.Mend()
		time.Sleep(5 * time.Second)
		_, body, _ := c.Nodes[1].Do(http.MethodGet, "/cluster/room", "")
		for i := range ids {
			if n := strings.Count(body, fmt.Sprintf(`"id":"twin-%d"`, i)); n != 1 {
				t.Errorf("room %d is on %d nodes", i, n)
			}
		}
	})
}

func TestDeletionEndsTheRoomOfTheOtherSideToo(t *testing.T) {
	for _, routing := range []string{"transparent", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			_, a, b := startPair(t, routing)
			separate(a, b)
			a.MustPostRoom(t, twinConfig)
			b.MustPostRoom(t, twinConfig)
			a.Request(http.MethodDelete, "/room/twin", "", nil)
			awaitTwins(t, a, b, 0)
		})
	}
}

func TestFailedCreationKeepsTheRoomOfTheOtherSide(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		_, a, b := startPair(t, "spanning")
		separate(a, b)
		a.MustPostRoom(t, twinConfig)
		b.Host.Simulated.StallDisk(5 * time.Second)
		if status := b.Status(http.MethodPost, "/room", twinConfig); status != http.StatusServiceUnavailable {
			t.Fatalf("with a stalled disk: %d", status)
		}
		awaitTwins(t, a, b, 1)
	})
}

// A balancer without a readiness check sends requests as soon as the port is open.
func TestNewNodeKnowsTheRoomsAtItsFirstResponse(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c, _, b := startPair(t, "transparent")
		b.Terminate()
		for _, pair := range [][2]int{{0, 1}, {1, 0}} {
			c.Nodes[pair[0]].Host.Simulated.SetLink(c.Nodes[pair[1]].Host.Simulated, netem.Shape{Delay: 20})
		}
		testkit.Within(t, spanlab.Limit, "the remaining node creates the room", func() bool {
			return c.Nodes[0].Status(http.MethodPost, "/room", twinConfig) == http.StatusCreated
		})
		b.Start() // with a new disk
		if status := b.Status(http.MethodGet, "/room/twin", ""); status != http.StatusOK {
			t.Errorf("GET: %d", status)
		}
	})
}

// The restarted node has never seen the other as a member. Only its list of nodes says that one is absent.
func TestDeletionsAtANodeThatRestartsAloneLast(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		_, a, b := startPair(t, "spanning")
		b.Kill(t)
		a.Host.Reset(b.Host)
		responds(t, a.Fjord, http.StatusCreated, http.MethodPost, "/room", twinConfig)
		b.Start()
		responds(t, b.Fjord, http.StatusNotFound, http.MethodDelete, "/room/twin", "")
		awaitTwins(t, a, b, 0)
	})
}
