//go:build bench && linux

package bench

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/signalclient"
)

// TestBenchVisitors: an empty room whose visitors' deadlines pass. This tree and the release run at the same time.
func TestBenchVisitors(t *testing.T) {
	if os.Getenv(benchNetwork) == "" {
		inNamespace(t)
		return
	}

	var rooms [2]*signalingRoom
	var backends [2]caller
	for i, binary := range []string{"", testkit.ReleaseBinary(t)} {
		o := startBinary(t, binary, map[string]string{"FJ_LIVEKIT_KEYS": liveKitKey + ": " + liveKitSecret, "FJ_RESOURCES_BASE_PATH": t.TempDir()})
		server := signalclient.Server{Address: o.API.Host, HTTP: &http.Client{Transport: &http.Transport{}}, Key: liveKitKey, Secret: liveKitSecret}
		rooms[i] = &signalingRoom{t: t, server: server, process: o.process, name: "hall"}
		backends[i] = caller{t, server.HTTP, "http://" + server.Address, testkit.Token}
		backends[i].text(http.MethodPost, "/room", `{"roomId":"hall","persistent":true}`)
	}

	visit := func(first, count int) {
		rooms[0].repeat(count, 50, func(i int) (err error) {
			for _, r := range rooms {
				err = errors.Join(err, r.server.Visit(t.Context(), signalclient.Participant{Room: r.name, Name: fmt.Sprint("visitor ", first+i)}))
			}
			return err
		})
	}

	visit(0, 1000)
	meeting := func() string { return backends[0].text(http.MethodGet, "/room/hall/meeting", "") }
	testkit.Within(t, time.Minute, "all are away", func() bool { return strings.Count(meeting(), `"pass"`) == 1000 })

	var times []time.Duration
	for range 21 {
		began := time.Now()
		meeting()
		times = append(times, time.Since(began))
	}
	row(fmt.Sprintf("GET /meeting with 1,000 away, %d kB", len(meeting())/1000), millis(quantile(times, 0.5)), "")

	visit(1000, 8800)
	const period = 90 * time.Second // until the last tombstone of the release is gone
	before := [2]time.Duration{cpuOf(t, rooms[0].process.pid), cpuOf(t, rooms[1].process.pid)}
	time.Sleep(period)
	own, released := cpuOf(t, rooms[0].process.pid)-before[0], cpuOf(t, rooms[1].process.pid)-before[1]
	row("CPU time in the 90 s after 9,800 visitors", millis(own), "at most a quarter of "+millis(released))
}
