package testkit

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

// While Simulate runs, a Lab is a simnet.Network, Start runs Fjord in this process, and limits are exact.
// Ergo pools timers, which belong to their bubble, so a process can have only one simulation at a time.
var simulation atomic.Pointer[simulationState]

type simulationState struct {
	idleUntil atomic.Int64 // in Unix nanoseconds; see Idle
	program   Program
	local     *Host // stands for this machine
	lastPort  atomic.Int32
	requester atomic.Pointer[Host] // see CarryRequests
}

const (
	// LANDelay is the one-way delay of a simulated lab, in milliseconds.
	LANDelay = 0.2
	// lingerTime lets the timeouts of stopped programs and clients expire, because a bubble must end without goroutines.
	lingerTime = 3 * time.Minute
	// progressLimit is the real time after which simulated time counts as stopped.
	progressLimit = 2 * time.Minute
)

// Simulate runs a test on simulated time and a simulated network. The test must not run in parallel with others.
// fjord may be nil for a test that does not call Start.
func Simulate(t *testing.T, fjord Program, test func(*testing.T)) {
	t.Helper()
	SimulateFrom(t, time.Time{}, fjord, test)
}

// SimulateFrom is Simulate with a clock that begins at a time after the year 2000.
func SimulateFrom(t *testing.T, begin time.Time, fjord Program, test func(*testing.T)) {
	t.Helper()
	state := &simulationState{program: fjord}
	if !simulation.CompareAndSwap(nil, state) {
		t.Fatal("another simulation is running: remove t.Parallel from this test and its parents")
	}
	defer simulation.Store(nil)
	emptyPools := func() { runtime.GC(); runtime.GC() }
	emptyPools()
	defer emptyPools()
	var ticks atomic.Int64
	defer watchProgress(t.Name(), &ticks)()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(begin))
		t.Cleanup(func() { time.Sleep(lingerTime) })
		var tick func()
		tick = func() {
			ticks.Add(1)
			time.AfterFunc(max(50*time.Millisecond, time.Until(time.Unix(0, state.idleUntil.Load()))), tick)
		}
		tick()
		state.local = newSimulatedLab(t).AddHost("10.77.0.100/24")
		transport := http.DefaultTransport
		http.DefaultTransport = state.transport()               //nolint:reassign // so that no client reaches the real network
		t.Cleanup(func() { http.DefaultTransport = transport }) //nolint:reassign // as before
		test(t)
	})
}

// Idle is time.Sleep for hours or days of a simulation. It pauses the ticks of watchProgress, which cost seconds of CPU time for each day.
func Idle(d time.Duration) {
	simulation.Load().idleUntil.Store(time.Now().Add(d).UnixNano())
	time.Sleep(d)
}

// transport dials from the machine of a request's context, so that a node's faults also hit its uploads.
func (s *simulationState) transport() http.RoundTripper {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if process, ok := machine.From(ctx).(*simnet.Process); ok {
			return process.Dial(ctx, &net.Dialer{}, network, address)
		}
		return cmp.Or(s.requester.Load(), s.local).Dial(ctx, network, address)
	}
	return &http.Transport{DialContext: dial, DisableKeepAlives: true, DisableCompression: true}
}

// CarryRequests makes a simulated host the origin of the HTTP requests whose context has no machine, such as a node's
// test of a bucket. They otherwise come from ThisMachine, which reaches no Lab.
func (h *Host) CarryRequests() { simulation.Load().requester.Store(h) }

// watchProgress ends the process, with the stacks of all goroutines, if simulated time stops.
func watchProgress(test string, ticks *atomic.Int64) (stop func()) {
	done := make(chan struct{})
	beside("watch the simulated time", func() {
		for last := int64(-1); last != ticks.Load(); {
			last = ticks.Load()
			select {
			case <-done:
				return
			case <-time.After(progressLimit):
			}
		}
		time.AfterFunc(0, func() { // where no recover ends the panic
			stacks := make([]byte, 16<<20)
			panic(test + ": simulated time has stopped, because a goroutine is busy, or waits for a mutex or a real socket\n" +
				string(stacks[:runtime.Stack(stacks, true)]))
		})
	})
	return func() { close(done) }
}

// Simulated reports whether the caller runs under Simulate.
func Simulated() bool { return simulation.Load() != nil }

func newSimulatedLab(t testing.TB) *Lab {
	return &Lab{t: t, simulated: simnet.New(1, netem.Shape{Delay: LANDelay})}
}

func (l *Lab) addSimulatedHost(addresses []string) *Host {
	l.t.Helper()
	if len(addresses) != 1 {
		l.t.Fatalf("a simulated host has one IPv4 address, not %q", addresses)
	}
	addr := netip.MustParsePrefix(addresses[0]).Addr()
	host := l.simulated.AddHost(addr)
	return &Host{Addresses: []netip.Addr{addr}, Simulated: host, t: l.t, sockets: host.NewProcess()}
}

// ThisMachine is the host that nil stands for: nil, or one of the simulation.
func ThisMachine() *Host {
	if s := simulation.Load(); s != nil {
		return s.local
	}
	return nil
}

// LocalMachine is the machine for code that runs in the test's own process: the real one, or ThisMachine.
func LocalMachine() machine.Machine {
	if host := ThisMachine(); host != nil {
		return host.sockets
	}
	return machine.System{}
}

// Context is t.Context with LocalMachine.
func Context(t testing.TB) context.Context { return machine.With(t.Context(), LocalMachine()) }

// Listen opens a loopback port of ThisMachine.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := LocalMachine().Listen(t.Context(), &net.ListenConfig{}, "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// HTTPServer is httptest.NewServer on ThisMachine.
func HTTPServer(t testing.TB, handler http.Handler) *httptest.Server {
	t.Helper()
	s := &httptest.Server{Listener: Listen(t), Config: &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}}
	s.Start()
	return s
}

// needReal fails a simulated test that needs the kernel or another program.
func needReal(t testing.TB, what string) {
	t.Helper()
	if Simulated() {
		t.Fatalf("%s needs real processes, and this test is simulated", what)
	}
}
