//go:build bench && linux

package bench

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	manyRooms  = 50_000
	idlePeriod = 30 * time.Second // includes one pass over all rooms
)

// slowestDuring makes a request every 5 ms while do runs, and returns the longest that one took.
func slowestDuring(t *testing.T, n *spanlab.Node, path string, do func()) (slowest time.Duration) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	var requests sync.WaitGroup
	requests.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
			began := time.Now()
			if status := n.Status(http.MethodGet, path, ""); status != http.StatusOK {
				t.Errorf("status %d", status)
			}
			slowest = max(slowest, time.Since(began))
		}
	})
	do()
	stop()
	requests.Wait()
	return slowest
}

// TestBenchManyRooms: one node owns 50,000 idle spanning rooms, and a second one starts.
func TestBenchManyRooms(t *testing.T) {
	c := spanlab.New(t)
	env := map[string]string{"FJ_DIST_NODES": "n1@10.77.0.1", "FJ_LOG_LEVEL": "warning"}
	owner, second, third := c.AddNode(env), c.AddNode(env), c.AddNode(env)
	owner.Start()
	var last string
	for range manyRooms {
		last = owner.MustPostRoom(t, "").ID
	}
	catchUp := func(n *spanlab.Node) time.Duration {
		began := time.Now()
		n.Start()
		testkit.Within(t, time.Minute, "the node is ready", n.Ready)
		return time.Since(began)
	}
	var took, slowest []time.Duration
	for round := range 5 {
		if round > 0 {
			second.Kill(t)
		}
		slowest = append(slowest, slowestDuring(t, owner, "/room/"+last, func() { took = append(took, catchUp(second)) }))
	}
	row("a new node catches up with 50,000 rooms, median of 5", quantile(took, 0.5).Round(time.Millisecond).String(), "target 3 s")
	row("slowest request to the owner meanwhile", millis(quantile(slowest, 0.5)), "target 50 ms")
	catchUp(third)
	c.WaitTrunks(spanlab.Limit)
	time.Sleep(2 * time.Second)
	const received = "fjord_link_received_bytes_total"
	row("bytes that a third node receives, beside a second's", fmt.Sprintf("%.2f times", third.Metric(received)/second.Metric(received)), "target 1: each room once")

	cpu := cpuTime(t, owner.Pid)
	time.Sleep(idlePeriod)
	row("idle CPU of the owner", fmt.Sprintf("%.1f %% of a core", 100*(cpuTime(t, owner.Pid)-cpu).Seconds()/idlePeriod.Seconds()), "target 3 %")
	row("slowest request to the idle owner", millis(slowestDuring(t, owner, "/room/"+last, func() { time.Sleep(idlePeriod) })), "target 50 ms")
	row("memory of the owner and of a standby", fmt.Sprintf("%.0f and %.0f MB", owner.Metric("process_resident_memory_bytes")/1e6, second.Metric("process_resident_memory_bytes")/1e6), "")
}
