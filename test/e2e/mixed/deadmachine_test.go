package mixed

// A machine that has lost power costs the others a few seconds.

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	// survivorDelay is how long after the loss of a machine a new room may be refused.
	survivorDelay = 7 * time.Second
	startDelay    = 4 * time.Second
)

func powerOff(t *testing.T, c *spanlab.Cluster, nodes ...*spanlab.Node) {
	t.Helper()
	for _, n := range nodes {
		c.Unplug(n)
		n.Kill(t)
	}
}

// createsRooms makes enough rooms, in each of three ways, that every node is the arbiter of some.
func createsRooms(t *testing.T, c *spanlab.Cluster, n *spanlab.Node) {
	t.Helper()
	for i := range 4 {
		n.MustPostRoom(t, fmt.Sprintf(`{"roomId":"backend-%d"}`, i))
		l := admissionLab{c, t, fmt.Sprint("token-", i), n, n}
		l.enters(n, l.sign("ana", claims{"create": true}), "")
		roomService(t, n, "CreateRoom", fmt.Sprintf(`{"name":"livekit-%d"}`, i))
	}
}

func startsQuickly(t *testing.T, n *spanlab.Node) {
	t.Helper()
	began := time.Now()
	n.Start()
	testkit.Within(t, time.Minute, n.Name+" is ready", n.Ready)
	took := time.Since(began)
	t.Logf("ready after %s", took)
	if took > startDelay {
		t.Errorf("%s is ready after %s", n.Name, took)
	}
}

func TestSurvivorsCreateRooms(t *testing.T) {
	for _, mode := range []string{"off", "transparent", "spanning"} {
		for _, nodes := range []int{2, 4} {
			simlab.Subtest(t, fmt.Sprint(mode, " ", nodes), func(t *testing.T) {
				c := startLasting(t, nodes, mode, "FJ_LIVEKIT_KEYS", "key: "+sampleSecret)
				powerOff(t, c, c.Nodes[nodes/2:]...)
				time.Sleep(map[int]time.Duration{2: 5 * time.Second, 4: survivorDelay}[nodes])
				createsRooms(t, c, c.Nodes[0])
			})
		}
	}
}

func TestRestartBesideADeadMachine(t *testing.T) {
	for _, mode := range []string{"off", "transparent", "spanning"} {
		for _, nodes := range []int{2, 3} {
			simlab.Subtest(t, fmt.Sprint(mode, " ", nodes), func(t *testing.T) {
				c := startLasting(t, nodes, mode, "FJ_LIVEKIT_KEYS", "key: "+sampleSecret)
				l := newAdmissionLab(t, c, `{"roomId":"weekly","persistent":true}`)
				powerOff(t, c, l.entry)
				l.owner.Terminate()
				startsQuickly(t, l.owner)
				createsRooms(t, c, l.owner)
				if status := l.owner.Status(http.MethodGet, "/room", ""); status != http.StatusOK {
					t.Errorf("GET /room: %d", status)
				}
				limit := time.Second
				if nodes == 2 && mode != "spanning" { // only the dead machine could report a deletion
					limit = 35 * time.Second
					if l.owner.Status(http.MethodGet, "/room/weekly", "") != http.StatusServiceUnavailable {
						t.Error("the stored room is not held")
					}
				}
				testkit.Within(t, limit, "the stored room runs", func() bool { return l.owner.Status(http.MethodGet, "/room/weekly", "") == http.StatusOK })
			})
		}
	}
}

// In Fishjam's recipe the first node lists no other, as with DNS discovery after the others have gone.
func TestFirstNodeOfFishjamsRecipeStartsQuickly(t *testing.T) {
	for _, second := range []string{"has stopped", "runs"} {
		simlab.Subtest(t, "the second "+second, func(t *testing.T) {
			c := startLasting(t, 2, "off", "FJ_LIVEKIT_KEYS", "key: "+sampleSecret)
			first := c.Nodes[0]
			delete(first.Env, "FJ_DIST_NODES")
			first.Terminate()
			if second == "runs" {
				time.Sleep(70 * time.Second)
			} else {
				c.Nodes[1].Terminate()
			}
			startsQuickly(t, first)
			createsRooms(t, c, first)
		})
	}
}

func TestStallOfASecondCreatesNoIDTwice(t *testing.T) {
	for _, mode := range []string{"off", "spanning"} {
		t.Run(mode, func(t *testing.T) { simlab.Simulate(t, func(t *testing.T) { contestDuringStalls(t, mode) }) })
	}
}

func contestDuringStalls(t *testing.T, mode string) {
	c := startLasting(t, 2, mode)
	for i := range 10 {
		c.Nodes[0].Host.Simulated.StallLink(c.Nodes[1].Host.Simulated, time.Second)
		time.Sleep(time.Duration(i) * 100 * time.Millisecond)
		statuses := make([]int, 2)
		var requests sync.WaitGroup
		for j, n := range c.Nodes {
			requests.Go(func() { statuses[j] = n.Status(http.MethodPost, "/room", fmt.Sprintf(`{"roomId":"once-%d"}`, i)) })
		}
		requests.Wait()
		if occurrences(statuses, http.StatusCreated) > 1 {
			t.Errorf("round %d: %v", i, statuses)
		}
		time.Sleep(2 * time.Second)
	}
}
