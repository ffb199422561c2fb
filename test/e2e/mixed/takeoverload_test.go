package mixed

// Takeovers while there is much to do: webhooks that wait, many rooms, busy links.

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// What a slow receiver had not taken from a home comes from another node, before all that is newer.
func TestTakeoverOfWebhooks(t *testing.T) {
	for name, fault := range map[string]func(t *testing.T, home, second *spanlab.Node){
		"killed":     func(t *testing.T, home, _ *spanlab.Node) { home.Kill(t) },
		"two killed": func(t *testing.T, home, second *spanlab.Node) { home.Kill(t); second.Kill(t) },
		"stopped": func(t *testing.T, home, _ *spanlab.Node) {
			home.Signal(t, syscall.SIGTERM)
			home.WaitExit(t, spanlab.Limit)
		},
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			c := spanlab.Start(t, nil)
			ears := newAudience(t, c)
			resume := ears.hook.stall(t)
			room, home, second, third := c.Room(ears.config())
			for range 5 {
				third.AddPeer(room)
			}
			fault(t, home, second)
			testkit.Within(t, spanlab.Limit, "the room is deleted", func() bool {
				status, _, _ := third.Do(http.MethodDelete, "/room/"+room, "")
				return status == http.StatusNoContent
			})
			resume()
			ears.heard(t, room, "room_", "room_created room_deleted", third)
			if diff := cmp.Diff(ears.sockets[third].of(room), ears.hook.of(room)); diff != "" {
				t.Errorf("the webhook differs from a listener:\n%s", diff)
			}
			// The second node may have taken over, and begun to send, before it was killed.
			if n := int(ears.hook.repeats.Load()); n > 1+strings.Count(name, "two") {
				t.Errorf("%d came again, but only one was on its way from each lost node", n)
			}
		})
	}
}

// Nodes that stop together leave nothing to each other. If their disks return, they leave the rest to their next start.
func TestWebhooksOfAClusterThatStops(t *testing.T) {
	for _, inPlace := range []string{"false", "true"} {
		simlab.Subtest(t, inPlace, func(t *testing.T) {
			c := spanlab.New(t)
			for range 3 {
				c.AddNode(map[string]string{"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_RESTART_IN_PLACE": inPlace}).Start()
			}
			c.WaitTrunks(spanlab.Limit)

			ears := newAudience(t, c)
			ears.hook.delay.Store(int64(100 * time.Millisecond))
			room, home, _, _ := c.Room(ears.config())
			for range 15 {
				home.AddPeer(room)
			}

			stopAll(t, c)
			if inPlace == "true" {
				for _, n := range c.Nodes {
					n.Start()
				}
			}
			ears.heard(t, room, "peer_added", strings.Repeat("peer_added ", 15))
		})
	}
}

// A call outlives its home among 600 rooms (long form: 9,000), whose lists keep the links busy.
func TestTakeoverOfManyRooms(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		m := meetOnThree(t, nil)
		rooms := map[bool]int{false: 600, true: 9000}[testkit.Soak()]
		var last string
		for range rooms - 1 {
			last, _, _, _ = m.Room("")
			m.second.AddPeer(last)
		}
		var lists sync.WaitGroup
		var over atomic.Bool
		stop := func() { over.Store(true); lists.Wait() }
		defer stop()
		for _, n := range []*spanlab.Node{m.second, m.third} {
			lists.Go(func() {
				for !over.Load() {
					_, _, _ = n.Do(http.MethodGet, "/room", "")
				}
			})
		}
		lost := m.home.Metric("fishjam_rooms ")
		m.home.Kill(t)
		testkit.Within(t, spanlab.Limit, fmt.Sprint(lost, " rooms have a new home"), func() bool {
			return m.heirsMetric("fishjam_rooms ") == float64(rooms)
		})
		stop()
		claims := m.heirsMetric("fjord_takeovers_total")
		t.Logf("%.0f claims, on average %.2f s after the home's last sign of life", claims, m.heirsMetric("fjord_takeover_seconds_total")/claims)
		m.Rejoin(m.second, m.a.Account, camera("a2")).Sees("b", "c")
		m.undisturbed(t)

		m.home.Start()
		m.WaitTrunks(spanlab.Limit)
		m.Rejoin(m.home, m.second.AddPeer(last))
		t.Logf("resident: %.0f MB", m.second.Metric("process_resident_memory_bytes")/1e6)
	})
}
