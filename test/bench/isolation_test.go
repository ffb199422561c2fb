//go:build bench && linux

package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/signalclient"
)

// probeTimes are in milliseconds: a join, a participant's request and a backend's request, in each room.
type probeTimes [6][]float64

// probeVariable has the probe that a child process runs, as JSON.
const probeVariable = "FJORD_BENCH_PROBE"

// probe uses two rooms for some time.
type probe struct {
	Address  string
	Rooms    [2]string
	Duration time.Duration
}

// addTo runs the probe in a process of its own, as on another user's device. In the process of the flood's
// 30 receivers, it would wait for their goroutines.
func (p probe) addTo(t *testing.T, times *probeTimes) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	spec, _ := json.Marshal(p)
	child := exec.CommandContext(t.Context(), self, "-test.run=^TestBenchIsolation$")
	child.Env = append(os.Environ(), probeVariable+"="+string(spec))
	output, err := child.CombinedOutput()
	var measured probeTimes
	if err != nil || json.NewDecoder(bytes.NewReader(output)).Decode(&measured) != nil {
		t.Fatalf("the probe has failed: %v\n%s", err, output)
	}
	for i := range times {
		times[i] = append(times[i], measured[i]...)
	}
}

func (p probe) run(t *testing.T) (times probeTimes) {
	server := signalclient.Server{Address: p.Address, HTTP: &http.Client{Transport: &http.Transport{}}, Key: liveKitKey, Secret: liveKitSecret}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for end := time.Now().Add(p.Duration); time.Now().Before(end); {
		for i, room := range p.Rooms {
			timed := func(column int, action func() error) {
				time.Sleep(7 * time.Millisecond)
				began := time.Now()
				if err := action(); err != nil {
					t.Fatal(err)
				}
				times[3*i+column] = append(times[3*i+column], time.Since(began).Seconds()*1000)
			}
			var c *signalclient.Client
			timed(0, func() (err error) {
				c, err = server.Join(ctx, signalclient.Participant{Room: room, Name: fmt.Sprint("probe", time.Now().UnixNano())})
				return err
			})
			for n := 1; n <= 3; n++ {
				timed(1, func() error {
					return cmp.Or(c.SetNumber(n), c.Await(ctx, func(v *signalclient.View) bool { return v.Responses == n }))
				})
				timed(2, func() error {
					_, err := server.GetParticipant(ctx, signalclient.Participant{Room: room, Name: "p0"})
					return err
				})
			}
			c.Leave()
		}
	}
	return times
}

// isolationLimit is in milliseconds. It bounds the p95 of requests beside a flood, and what a flood adds to the median join.
const isolationLimit = 25

// TestBenchIsolation: times of joins and requests while one client of a room of 30 repeats a message
// up to 10,000 times a second. FLOODS is a regular expression for the names of the floods.
func TestBenchIsolation(t *testing.T) {
	var p probe
	if json.Unmarshal([]byte(os.Getenv(probeVariable)), &p) == nil {
		times, _ := json.Marshal(p.run(t))
		fmt.Println(string(times))
		return
	}
	if os.Getenv(benchNetwork) == "" {
		inNamespace(t)
		return
	}
	pinClients(t)
	server, chosen := startOursAsLiveKit(t), regexp.MustCompile(os.Getenv("FLOODS"))
	other := newSignalingRoom(t, server, "other")
	other.fill(3)
	fmt.Printf("%-32s %s\n%32s %s\n", "", "in its room, median / p95 ms                 in another room", "",
		strings.Repeat("join           request        backend        ", 2)+"cores")
	for i, flood := range signalclient.Floods() {
		if chosen.MatchString(flood.Name) {
			t.Run(flood.Name, func(t *testing.T) {
				r := newSignalingRoom(t, server, fmt.Sprint("room", i))
				r.fill(30)
				r.compareUnder(flood, other.name)
			})
		}
	}
}

func (r *signalingRoom) compareUnder(flood signalclient.Flood, other string) {
	var usual, flooded probeTimes
	probeFor := func(d time.Duration, times *probeTimes) {
		probe{Address: r.server.Address, Rooms: [2]string{r.name, other}, Duration: d}.addTo(r.t, times)
	}
	probeFor(time.Second, &usual)
	f, err := flood.Open(r.t.Context(), r.server, r.name)
	if err != nil {
		r.t.Fatal(err)
	}
	defer f.Close()
	ended := make(chan error, 1)
	go func() {
		_, err := f.Run(100, func() bool { return false })
		ended <- err
	}()
	began := time.Now()
	before, _ := r.process.Usage(r.t.Context())
	probeFor(4*time.Second, &flooded)
	after, _ := r.process.Usage(r.t.Context())
	cores := (after.CPU - before.CPU).Seconds() / time.Since(began).Seconds()
	if len(ended) > 0 {
		r.t.Error("the flood has ended:", <-ended)
	}
	f.Close()
	time.Sleep(500 * time.Millisecond)
	probeFor(time.Second, &usual)
	fmt.Printf("%-32s ", flood.Name)
	for i := range usual {
		fmt.Printf("%-15s", fmt.Sprintf("%.1f / %.1f", median(flooded[i]), p95(flooded[i])))
	}
	fmt.Printf("%.2f\n", cores)
	for i, room := range []string{"its room", "another room"} {
		added := median(flooded[3*i]) - median(usual[3*i])
		if added >= isolationLimit {
			fmt.Printf("MISSED: in %s, the flood adds %.1f ms to the median join, target under %d\n", room, added, isolationLimit)
		}
		slowest := max(p95(flooded[3*i+1]), p95(flooded[3*i+2]))
		if slowest >= isolationLimit {
			fmt.Printf("MISSED: in %s, requests have a p95 of %.1f ms, target under %d\n", room, slowest, isolationLimit)
		}
	}
}

func p95(values []float64) float64 {
	return slices.Sorted(slices.Values(values))[len(values)*95/100]
}
