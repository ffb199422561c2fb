//go:build bench && linux

// Package library compares the CPU time of a node of package beam with that of an OTP node:
// make bench-library.
package library

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/beam"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

const (
	goNode     = "go@localhost"
	otpNode    = "otp@localhost"
	clientNode = "client@localhost"
	cookie     = "secret"

	// rounds is how often the two servers alternate. Many short rounds expose both to the same load.
	rounds = 21
)

// workload is the arguments of libbench:run/4.
type workload struct {
	name  string
	kind  etf.Atom
	size  int // callers, bytes, elements, or the ms of a pause
	count int // operations in one round
}

var workloads = []workload{
	{"erpc", "erpc", 0, 1000},
	{"erpc-each-ms", "erpc_paused", 1, 50},
	{"call-each-ms", "call_paused", 1, 50},
	{"call-1-caller", "call", 1, 1000},
	{"call-1000-callers", "call", 1000, 5000},
	{"call-21st-handler", "wide", 0, 1000},
	{"message-100B", "send", 100, 20_000},
	{"message-10kB", "send", 10_000, 3000},
	{"message-10MB", "send", 10_000_000, 4},
	{"structs-100", "items", 100, 100},
	{"structs-100-each-ms", "structs_paused", 100, 40},
	{"structs-10000", "items", 10_000, 4},
	{"erpc-structs-1000", "echo_typed", 1000, 20},
	{"erpc-terms-1000", "echo_terms", 1000, 20},
	{"wide-structs-1", "orders", 1, 500},
	{"wide-structs-1000", "orders", 1000, 5},
	{"list-100000", "numbers", 100_000, 4},
	{"map-10", "counts", 10, 500},
	{"map-20000", "counts", 20_000, 2},
}

type price struct {
	_   struct{} `etf:"{price}"`
	SKU string
}

// stock is the request of the 20 handlers that do not match.
type stock struct {
	_   struct{} `etf:"{stock}"`
	SKU string
}

type item struct {
	_       struct{} `etf:"Shop.Item"`
	ID      int
	SKU     string
	Price   float64
	InStock bool
	Tags    []string
}

type items struct {
	_     struct{} `etf:"{items}"`
	Items []item
}

// order is as wide as a row of a database.
type order struct {
	_                              struct{} `etf:"Shop.Order"`
	N1, N2, N3, N4, N5, N6, N7, N8 int
	T1, T2, T3, T4, T5, T6, T7, T8 string
	State                          string `etf:",atom"`
	InsertedAt, UpdatedAt          time.Time
	Due                            time.Time `etf:",date"`
}

type orders struct {
	_      struct{} `etf:"{orders}"`
	Orders []order
}

type numbers struct {
	_       struct{} `etf:"{numbers}"`
	Numbers []int
}

type counts struct {
	_      struct{} `etf:"{counts}"`
	Counts map[string]int
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startGo starts the counterpart of libbench:start/0.
func startGo(t *testing.T, epmdPort int) *beam.Node {
	n, err := beam.Start(t.Context(), beam.Options{Name: goNode, Cookie: cookie, EPMD: node.EPMDExternal, EPMDPort: epmdPort})
	must(t, err)
	t.Cleanup(func() { must(t, n.Stop(context.Background())) })
	n.Handle("libbench", "echo", 1, func(_ context.Context, _ node.Caller, args []etf.Term) (etf.Term, error) { return args[0], nil })
	n.Handle("libbench", "echo_terms", 1, func(_ context.Context, _ node.Caller, args []etf.Term) (etf.Term, error) {
		var list []item
		err := etf.ToGo(args[0], &list)
		return list, err
	})
	must(t, n.HandleFunc("libbench", "echo_typed", func(_ context.Context, list []item) ([]item, error) { return list, nil }))
	onPrice := beam.OnCall(func(_ context.Context, q price) (int, error) { return len(q.SKU), nil })
	received := 0
	_, err = n.Serve("shop", onPrice,
		beam.OnCall(func(_ context.Context, q items) ([]item, error) { return q.Items, nil }),
		beam.OnCall(func(_ context.Context, q orders) ([]order, error) { return q.Orders, nil }),
		beam.OnCall(func(_ context.Context, q numbers) ([]int, error) { return q.Numbers, nil }),
		beam.OnCall(func(_ context.Context, q counts) (map[string]int, error) { return q.Counts, nil }),
		beam.OnInfo(func(_ context.Context, b []byte) error { received += len(b); return nil }),
		beam.OnCallAtom("received", func(context.Context) (int, error) {
			total := received
			received = 0
			return total, nil
		}))
	must(t, err)
	onStock := beam.OnCall(func(context.Context, stock) (int, error) { return 0, nil })
	_, err = n.Serve("wide", append(slices.Repeat([]beam.Handler{onStock}, 20), onPrice)...)
	must(t, err)
	return n
}

// startOTP turns busy waiting off, which would count as OTP's CPU time.
func startOTP(t *testing.T, otp testkit.OTP, name string, epmdPort int) *testkit.BEAM {
	b := testkit.StartBEAM(t, testkit.BEAMOptions{
		OTP: otp, Name: name, Cookie: cookie, Env: []string{fmt.Sprintf("ERL_EPMD_PORT=%d", epmdPort)},
		Args: []string{"+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none", "-kernel", "inet_dist_use_interface", "{127,0,0,1}"},
	})
	source, err := os.ReadFile("testdata/libbench.erl")
	must(t, err)
	b.Load(t, string(source))
	b.Expect(t, "libbench:start().", "ok")
	return b
}

// cpuTime reads the CPU clock of a process, whose ID is that of clock_getcpuclockid(3).
func cpuTime(t *testing.T, pid int) time.Duration {
	const schedulerClock = 2
	var now unix.Timespec
	must(t, unix.ClockGettime(int32(^pid<<3|schedulerClock), &now))
	return time.Duration(now.Nano())
}

// cost returns the CPU time that a process spends on each of count operations, in µs.
func cost(t *testing.T, pid, count int, work func(ctx context.Context) error) float64 {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	before := cpuTime(t, pid)
	must(t, work(ctx))
	return float64(cpuTime(t, pid)-before) / 1e3 / float64(count)
}

// measure returns the cost of one operation for the process pid, while the node client loads server.
// The Go node starts the run, because polling the client's output would add to this process's time.
func (w workload) measure(t *testing.T, n *beam.Node, client string, server etf.Atom, pid int) float64 {
	return cost(t, pid, w.count, func(ctx context.Context) error {
		return n.Apply(ctx, client, "libbench", "run", nil, w.kind, server, w.size, w.count)
	})
}

// compare prints a row.
func compare(t *testing.T, name string, measureGo, measureOTP func(*testing.T) float64) {
	t.Run(name, func(t *testing.T) {
		var own, others, ratios []float64
		for round := range rounds + 1 {
			a, b := measureGo(t), measureOTP(t)
			if round > 0 { // the first round warms both up
				own, others, ratios = append(own, a), append(others, b), append(ratios, a/b)
			}
		}
		fmt.Printf("%-20s Go %9.1f µs  OTP %9.1f µs  ratio %.2f (quartiles %.2f–%.2f)\n",
			name, quartile(own, 2), quartile(others, 2), quartile(ratios, 2), quartile(ratios, 1), quartile(ratios, 3))
	})
}

// compareCallers prints the rows in which the Go node and the OTP node with that pid call a third node.
func compareCallers(t *testing.T, n *beam.Node, pid int) {
	shop, list := n.Server(clientNode, "shop"), make([]item, 1000)
	for i := range list {
		list[i] = item{ID: i, SKU: fmt.Sprint("sku-", i), Price: float64(i) / 4, InStock: true, Tags: []string{"fruit", "fresh"}}
	}

	for _, row := range []struct {
		workload
		call func(ctx context.Context) error
	}{
		{workload{"from-go-erpc", "erpc", 0, 1000}, func(ctx context.Context) error {
			return n.Apply(ctx, clientNode, "libbench", "echo", new(etf.Atom), etf.Atom("hello"))
		}},
		{workload{"from-go-call", "call", 1, 1000}, func(ctx context.Context) error {
			return shop.Call(ctx, price{SKU: "apple"}, new(int))
		}},
		{workload{"from-go-structs-1000", "items", len(list), 20}, func(ctx context.Context) error {
			return shop.Call(ctx, items{Items: list}, new([]item))
		}},
	} {
		calls := func(ctx context.Context) (err error) {
			for i := 0; i < row.count && err == nil; i++ {
				err = row.call(ctx)
			}
			return err
		}
		compare(t, row.name,
			func(t *testing.T) float64 { return cost(t, os.Getpid(), row.count, calls) },
			func(t *testing.T) float64 { return row.measure(t, n, otpNode, clientNode, pid) })
	}
}

func quartile(values []float64, q int) float64 {
	return slices.Sorted(slices.Values(values))[len(values)*q/4]
}

func TestBenchLibrary(t *testing.T) {
	otp, port := testkit.OTP{Erl: testkit.NeedInstalled(t, "tools/otp-newest/bin/erl")}, int(mapper.Start(t).Port())
	n := startGo(t, port)
	server := startOTP(t, otp, otpNode, port)
	startOTP(t, otp, clientNode, port)
	release := server.Eval(t, "list_to_integer(erlang:system_info(otp_release)).")
	fmt.Printf("CPU time of a node for one operation, beside OTP %s; medians of %d rounds\n", release, rounds)
	for _, w := range workloads {
		compare(t, w.name,
			func(t *testing.T) float64 { return w.measure(t, n, clientNode, goNode, os.Getpid()) },
			func(t *testing.T) float64 { return w.measure(t, n, clientNode, otpNode, server.Pid) })
	}
	compareCallers(t, n, server.Pid)
	t.Run("idle-service", func(t *testing.T) {
		const services = 1000
		before := memory()
		for range services {
			_, err := n.Serve("")
			must(t, err)
		}
		fmt.Printf("%-20s %.1f kB of heap and stack\n", "idle-service", (memory()-before)/services/1e3)
	})
}

func memory() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc + stats.StackInuse)
}
