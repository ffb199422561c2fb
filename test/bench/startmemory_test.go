//go:build bench && linux

package bench

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

const (
	startMemoryLimit = 1.5 // times the most while running
	samplePeriod     = 2 * time.Millisecond
)

// TestBenchStartMemory compares the most anonymous memory during a start with the most while users join.
// A container's limit must cover that memory, whereas the kernel can drop the pages of files.
func TestBenchStartMemory(t *testing.T) {
	const members, joins, runs = 15_000, 1000, 3
	for _, layout := range []struct {
		rooms   int
		routing string
	}{{150, "single server"}, {1, "single server"}, {150, "spanning"}, {1, "spanning"}} {
		rooms := layout.rooms
		fmt.Println(layout.routing)
		s := &oldServer{t: t, members: members / rooms, env: map[string]string{
			"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_LOG_LEVEL": "warning", "FJ_JOIN_KEY": testkit.JoinKey,
		}}
		s.start(nil)
		s.request(http.MethodPost, "/room", `{"roomId":"`+oldRoom+`","persistent":true}`, http.StatusCreated)
		for i := range rooms - 1 {
			s.request(http.MethodPost, "/room", fmt.Sprintf(`{"roomId":"meeting%d","persistent":true}`, i), http.StatusCreated)
		}
		s.Stop(t)
		s.storeMembers()
		if layout.routing == "spanning" {
			maps.Copy(s.env, testkit.NewCluster(t).Env)
			s.env["FJ_DIST_NODE_NAME"], s.env["FJ_ROOM_ROUTING"] = "fjord@localhost", layout.routing
			s.start(nil) // converts the rooms
			s.Stop(t)
		}

		for range runs {
			s.Fjord = testkit.StartFjord(t, testkit.FjordOptions{Env: s.env})
			starting := mostMemory(s.Pid, func() {
				testkit.Within(t, 10*time.Minute, "the node is ready", s.Ready)
				time.Sleep(time.Second) // it releases memory only after it is ready
			})
			cpu, idle := cpuTime(t, s.Pid), anonymousMemory(s.Pid)
			running := mostMemory(s.Pid, func() {
				for i := range joins {
					s.join(2 * i) // only former visitors, so all runs have the same members
				}
			})
			s.Stop(t)

			ratio := float64(starting) / float64(running)
			what := fmt.Sprintf("%d rooms: start %d MB in %s, idle %d MB, running %d MB", rooms, starting/1e6, millis(cpu), idle/1e6, running/1e6)
			row(what, fmt.Sprintf("%.2f times", ratio), fmt.Sprintf("≤ %g", startMemoryLimit))
			if ratio > startMemoryLimit {
				t.Errorf("with %d rooms, the start takes %.2f times the running memory", rooms, ratio)
			}
		}
	}
}

// mostMemory samples, because the kernel keeps a maximum only of all resident memory.
func mostMemory(pid int, during func()) int {
	done, result := make(chan struct{}), make(chan int, 1)
	go func() {
		most := 0
		for {
			most = max(most, anonymousMemory(pid))
			select {
			case <-done:
				result <- most
				return
			case <-time.After(samplePeriod):
			}
		}
	}()

	func() {
		defer close(done)
		during()
	}()
	return <-result
}

// anonymousMemory is in bytes, and 0 for a process that has ended.
func anonymousMemory(pid int) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	var kilobytes int
	_, _ = fmt.Sscan(rest, &kilobytes)
	return kilobytes << 10
}
