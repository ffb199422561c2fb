//go:build bench && linux

package bench

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/cli/loadtest"
)

const (
	// A server carries a load within these limits, and with video at its top layer.
	leastDelivered = 0.99
	longestDelay   = 50.0 // ms, at p99

	// capacityWindow is long enough that the frames in flight at its ends are well below 1 %.
	capacityWindow = 4 * time.Second
	// Above mostClientCores, the clients send late or skip frames.
	mostClientCores = 0.9

	overload, overloadTime = 1.5, 12 * time.Second
	// afterOverload is below 1, because a server at its capacity misses the limits in some windows.
	afterOverload, recoveryLimit = 0.75, 10 * time.Second
)

// capacityLoad is a kind of traffic. Its sizes are viewers or rooms, and take about half a core of a 2.0 GHz Xeon.
type capacityLoad struct {
	name           string
	video          int
	roomSize       int // 0: a broadcast
	fjord, liveKit int
}

func (c capacityLoad) ofSize(size float64) loadtest.Load {
	n := max(1, int(math.Round(size)))
	l := loadtest.Load{Video: c.video, People: []int{n}, Audio: true, Relay: true, RampUp: 10 * time.Second, Settle: time.Second}
	if c.roomSize > 0 {
		l.Meeting, l.Rooms, l.People = true, n, []int{c.roomSize}
	}
	return l.OfBrowsers()
}

// TestBenchCapacity finds the participants that one core carries. The clients would saturate
// their core before the server does, so the load is constant and the server's CPU quota falls:
// the capacity is the participants divided by the smallest quota that carries them. Fjord must then
// deliver the audio at 150 % of its capacity, and recover. These variables change the run:
//
//	SERVERS, LOADS  regular expressions for their names
//	ROUNDS          the number of rounds; by default 3
//	SCALE           a factor for the loads, for a faster or slower machine
func TestBenchCapacity(t *testing.T) {
	if os.Getenv(benchNetwork) == "" {
		inNamespace(t)
		return
	}
	pinClients(t)
	rounds, scale := int(numberFromEnv(t, "ROUNDS", 3)), numberFromEnv(t, "SCALE", 1)
	servers, loads := regexp.MustCompile(os.Getenv("SERVERS")), regexp.MustCompile(os.Getenv("LOADS"))
	for _, c := range []capacityLoad{
		{name: "broadcast", video: 1000, fjord: 200, liveKit: 70},
		{name: "rooms of three", video: 1000, roomSize: 3, fjord: 14, liveKit: 6},
		{name: "voice calls", roomSize: 2, fjord: 70, liveKit: 30},
	} {
		if !loads.MatchString(c.name) {
			continue
		}
		var fjord, liveKit []float64
		for range rounds {
			if servers.MatchString("Fjord") {
				t.Run(c.name+"/Fjord", func(t *testing.T) {
					server := startWithKeys(t, "")
					underQuota(t, server, server.pid, c.ofSize(scale*float64(c.fjord)), func(r quotaRun) {
						quota, capacity := r.findCapacity()
						fjord = append(fjord, capacity)
						r.checkOverload(quota)
					})
				})
			}
			if servers.MatchString("LiveKit") {
				t.Run(c.name+"/LiveKit", func(t *testing.T) {
					liveKit = append(liveKit, capacityOfLiveKit(t, c.ofSize(scale*float64(c.liveKit))))
				})
			}
		}
		compareCapacities(c.name, fjord, liveKit)
	}
}

func capacityOfLiveKit(t *testing.T, l loadtest.Load) (capacity float64) {
	server, installed := startBatchingLiveKit(t).(*liveKit)
	if !installed {
		t.Skip("LiveKit is not installed")
	}
	underQuota(t, server, server.pid, l, func(r quotaRun) { _, capacity = r.findCapacity() })
	return capacity
}

func compareCapacities(load string, fjord, liveKit []float64) {
	fmt.Printf("%s, participants per core in each round: Fjord %.0f, LiveKit %.0f\n", load, fjord, liveKit)
	if len(fjord) > 0 && len(liveKit) > 0 {
		ours, theirs := median(fjord), median(liveKit)
		row(load+": Fjord / LiveKit", fmt.Sprintf("%.0f / %.0f = %.2f", ours, theirs, ours/theirs), "target: 3")
	}
}

// quotaRun is a constant load on a server with a CPU quota.
type quotaRun struct {
	t     *testing.T
	meter loadtest.Meter
	quota cpuQuota
}

// underQuota calls measure when all clients have their media. They join and leave with a whole core.
func underQuota(t *testing.T, server loadtest.Server, pid int, l loadtest.Load, measure func(quotaRun)) {
	quota := newCPUQuota(t, pid)
	fmt.Println(t.Name())
	if err := loadtest.Hold(t.Context(), sameCipher{server}, l, func(m loadtest.Meter) {
		defer quota.set(1)
		measure(quotaRun{t, m, quota})
	}); err != nil {
		t.Fatal(err)
	}
}

func carries(s loadtest.Step) bool {
	return s.Delivered >= leastDelivered && s.Lost <= 1-leastDelivered && s.Delay.P99 < longestDelay && !s.Reduced()
}

// measure prints and returns one window under a quota.
func (r quotaRun) measure(quota float64, window time.Duration) loadtest.Step {
	r.quota.set(quota)
	from := r.meter.Read(r.t.Context())
	time.Sleep(window)
	s := r.meter.Between(from, r.meter.Read(r.t.Context()))
	printWindow(quota, s)
	return s
}

func printWindow(quota float64, s loadtest.Step) {
	fmt.Printf("  quota %.3f, used %.3f, clients %.2f: %d participants, %5.0f packets/s, %5.1f %% delivered, %3.0f %% top layer, p99 %5.1f ms; audio %5.1f %%, p99 %5.1f ms\n",
		quota, cmp.Or(s.Server, &loadtest.Cost{}).Cores, s.Cores, s.People, s.Packets, 100*s.Delivered, 100-100*s.LowerLayers, s.Delay.P99,
		100*s.AudioDelivered, s.AudioDelay.P99)
}

// findCapacity lowers the quota until two windows in a row miss the limits, because one may be a
// stall of the machine. It returns the smallest quota that met them, and the participants per core.
func (r quotaRun) findCapacity() (least, capacity float64) {
	for quota, misses := 1.0, 0; misses < 2; {
		s := r.measure(quota, capacityWindow)
		if s.Cores > mostClientCores {
			r.t.Fatal("the clients saturate their core: lower SCALE")
		}
		if !carries(s) {
			misses++
			quota *= 0.94
			continue
		}
		least, capacity, misses = quota, float64(s.People)/quota, 0
		// The steps are large while much of the quota is unused.
		quota = min(0.94*quota, (quota+3*s.Server.Cores)/4)
	}
	if least == 0 {
		r.t.Fatal("a whole core does not carry the load: lower SCALE")
	}
	return least, capacity
}

// checkOverload takes the smallest quota that carries the load.
func (r quotaRun) checkOverload(least float64) {
	r.quota.set(1)
	time.Sleep(2 * time.Second) // the last windows have left a backlog
	before := r.meter.Read(r.t.Context())
	delay := r.measure(least/overload, overloadTime).AudioDelay.P99
	if took, ok := r.awaitRecovery(least / afterOverload); ok {
		row("  recovery", took.String(), "at most "+recoveryLimit.String())
	} else {
		r.t.Errorf("no recovery within %v of the overload", recoveryLimit)
	}
	// The audio that is late at the end of the overload arrives after it, so this counts both times.
	delivered := r.meter.Between(before, r.meter.Read(r.t.Context())).AudioDelivered
	row("  audio at 150 %: delivered, p99", fmt.Sprintf("%.1f %%, %.0f ms", 100*delivered, delay), "at least 99 %")
	if delivered < leastDelivered {
		r.t.Error("the overload has lost audio")
	}
}

// awaitRecovery returns the start of the first window that meets the limits, in whole seconds.
func (r quotaRun) awaitRecovery(quota float64) (took time.Duration, ok bool) {
	r.quota.set(quota)
	var readings []loadtest.Reading
	for took = -capacityWindow; took <= recoveryLimit; took += time.Second {
		readings = append(readings, r.meter.Read(r.t.Context()))
		if took >= 0 {
			s := r.meter.Between(readings[took/time.Second], readings[len(readings)-1])
			if printWindow(quota, s); carries(s) {
				return took, true
			}
		}
		time.Sleep(time.Second)
	}
	return 0, false
}

// pinClients gives this process the last CPU, because the servers run on the first.
func pinClients(t *testing.T) {
	t.Helper()
	if runtime.NumCPU() < 2 {
		t.Fatal("it takes two CPUs")
	}
	var all unix.CPUSet
	if err := unix.SchedGetaffinity(0, &all); err != nil {
		t.Fatal(err)
	}

	pinTo(t, os.Getpid(), only(runtime.NumCPU()-1))
	procs := runtime.GOMAXPROCS(1) // as if started there
	t.Cleanup(func() {
		runtime.GOMAXPROCS(procs)
		pinTo(t, os.Getpid(), all) // a later benchmark's child process would see one CPU
	})
}

func numberFromEnv(t *testing.T, name string, otherwise float64) float64 {
	t.Helper()
	n, err := strconv.ParseFloat(cmp.Or(os.Getenv(name), fmt.Sprint(otherwise)), 64)
	if err != nil || n <= 0 {
		t.Fatalf("%s must be a positive number", name)
	}
	return n
}
