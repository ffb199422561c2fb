//go:build bench && linux

package bench

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

const (
	storingClients = 32
	persistentRoom = `{"persistent":true}`
)

// startStoring returns a node once it is ready, and how long that took. binary "" is this build.
func startStoring(t *testing.T, binary, folder string) (*testkit.Fjord, time.Duration) {
	t.Helper()
	began := time.Now()
	f := testkit.StartFjord(t, testkit.FjordOptions{
		Binary: binary, Env: map[string]string{"FJ_RESOURCES_BASE_PATH": folder, "FJ_LOG_LEVEL": "warning"},
	})
	for !f.Ready() { // testkit.Within polls too seldom for this measurement
		if f.Exited() || time.Since(began) > time.Minute {
			t.Fatal("the node does not become ready")
		}
		time.Sleep(2 * time.Millisecond)
	}
	return f, time.Since(began)
}

// TestBenchStoredRooms restarts a node with 10,000 and with 100,000 persistent rooms.
func TestBenchStoredRooms(t *testing.T) {
	folder, stored := t.TempDir(), 0
	f, _ := startStoring(t, "", folder)
	idle := rss(t, f.Pid)
	var seconds, megabytes []float64
	for _, rooms := range []int{10_000, 100_000} {
		fillWith(t, f, rooms-stored, storingClients, persistentRoom)
		stored = rooms
		var times, cpu, sizes []float64
		for range 5 {
			f.Kill(t)
			var took time.Duration
			f, took = startStoring(t, "", folder)
			times = append(times, took.Seconds())
			cpu = append(cpu, cpuTime(t, f.Pid).Seconds())
			sizes = append(sizes, float64(rss(t, f.Pid)-idle)/1e6)
		}
		_, list, err := f.Do(http.MethodGet, "/room", "")
		if found := strings.Count(list, `"roomId"`); found != rooms {
			t.Fatalf("%d of %d rooms were restored: %v", found, rooms, err)
		}
		seconds = append(seconds, median(times))
		megabytes = append(megabytes, median(sizes))
		row(fmt.Sprintf("start with %d stored rooms, median of 5", rooms), fmt.Sprintf("%.2f s", median(times)), "≤ 3 s")
		row("  CPU time", fmt.Sprintf("%.2f s", median(cpu)), "")
		row("  added memory", fmt.Sprintf("%.0f MB", median(sizes)), "")
	}
	row("ten times the rooms: time, memory", fmt.Sprintf("%.1f, %.1f times", seconds[1]/seconds[0], megabytes[1]/megabytes[0]), "about 10")
}

// TestBenchStoredCreations alternates between three nodes in short turns, because a machine's speed drifts.
func TestBenchStoredCreations(t *testing.T) {
	release := testkit.ReleaseBinary(t)
	const turns, perTurn = 40, 1000
	kinds := []struct {
		name, binary, body, target string

		node      *testkit.Fjord
		took, cpu time.Duration
	}{
		{name: "rooms of the last release", binary: release, body: "{}"},
		{name: "rooms", body: "{}", target: "≥ 0.9"},
		{name: "persistent rooms", body: persistentRoom, target: "≥ 0.25"},
	}
	for i := range kinds {
		k := &kinds[i]
		k.node, _ = startStoring(t, k.binary, t.TempDir())
		k.cpu = cpuTime(t, k.node.Pid)
	}
	for turn := range turns * len(kinds) {
		k := &kinds[turn%len(kinds)]
		k.took += fillWith(t, k.node, perTurn, storingClients, k.body)
	}
	for i, k := range kinds {
		row(k.name+", created by 32 clients", fmt.Sprintf("%.0f /s", turns*perTurn/k.took.Seconds()), "")
		row("  CPU time per room", millis((cpuTime(t, k.node.Pid)-k.cpu)/(turns*perTurn)), "")
		if i > 0 {
			row("  rate against "+kinds[i-1].name, fmt.Sprintf("%.2f", kinds[i-1].took.Seconds()/k.took.Seconds()), k.target)
		}
	}
}
