//go:build bench && linux

package bench

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// TestBenchMoves: from the drain of a node with 500 peers until all have resumed on other nodes.
func TestBenchMoves(t *testing.T) {
	c := spanlab.Start(t, nil)
	source := c.Nodes[0]
	crowd := c.AddCrowd(source, 500)
	time.Sleep(3 * time.Second) // for the keyframes that the joins have requested
	nodesCPU := func() (cpu time.Duration) {
		for _, n := range c.Nodes {
			cpu += cpuTime(t, n.Pid)
		}
		return cpu
	}

	nodes, clients := nodesCPU(), cpuTime(t, os.Getpid())
	took := crowd.Move()
	nodes, clients = nodesCPU()-nodes, cpuTime(t, os.Getpid())-clients
	load, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		t.Fatal(err)
	}
	crowd.AllReceive()

	mean, most := crowd.KeyFrameRequests()
	row("500 peers leave a node", fmt.Sprintf("%.1f s", took.Seconds()), "target 15 s")
	row("  keyframe requests per track: mean, most", fmt.Sprintf("%.2f, %d", mean, most), "target 1")
	row("  failed attempts, peers that joined again", fmt.Sprint(source.Metric(`fjord_moves_total{result="failed"}`), ", ", crowd.Rejoins()), "")
	row("  CPU of the nodes, of the clients", fmt.Sprintf("%.1f s, %.1f s", nodes.Seconds(), clients.Seconds()), "load average "+strings.Fields(string(load))[0])
}
