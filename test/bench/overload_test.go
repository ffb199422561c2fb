//go:build bench && linux

package bench

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/cli/loadtest"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	stockBuffer    = 212_992 // Linux's default of net.core.rmem_max and wmem_max
	overloadWindow = 8 * time.Second
)

// overloadCase is a load, and the limit under which the viewers' node carries it.
type overloadCase struct {
	name      string
	load      loadtest.Load
	otherNode bool    // the publishers are on another node
	cpu       float64 // the load as a multiple of the node's CPU quota; 0: there is none
	link      float64 // likewise, of its link's rate
}

// TestBenchOverload measures the audio that viewers get from a node that lacks CPU or bandwidth, and
// the video that they get from one that lacks neither, beside the last release. These variables change the run:
//
//	CASES   a regular expression for names such as "CPU/stock/2 threads/feedback/now"
//	ROUNDS  the number of rounds; by default 1
//	QUEUE   the limit of the link's queue, as tc takes it; by default 14m
func TestBenchOverload(t *testing.T) {
	if os.Getenv(benchNetwork) == "" {
		inNamespace(t)
		return
	}
	release := testkit.ReleaseBinary(t)
	wanted := regexp.MustCompile(os.Getenv("CASES"))
	mustRun(t, "ip", "link", "del", "v0")
	for _, c := range []overloadCase{
		{name: "CPU", load: loadtest.Load{Rooms: 10, People: []int{14}, Video: 2000}, cpu: overload},
		// A trunk delivers in larger batches when it is late, so 150 % of its idle cost is hardly an overload.
		{name: "other node", load: loadtest.Load{Rooms: 4, People: []int{35}, Video: 2500}, otherNode: true, cpu: 2},
		{name: "full link", load: loadtest.Load{People: []int{100}, Video: 1000}, link: overload},
		// Each frame is a burst that the link carries in 0.1 s.
		{name: "half link", load: loadtest.Load{People: []int{150}, Video: 2000, FrameRate: 5}, link: 0.5},
	} {
		for _, v := range overloadVariants() {
			for range int(numberFromEnv(t, "ROUNDS", 1)) {
				for _, build := range [][2]string{{"now", ""}, {"release", release}} {
					if name := c.name + "/" + v.String() + "/" + build[0]; wanted.MatchString(name) {
						t.Run(name, func(t *testing.T) { c.measure(t, name, v, build[1]) })
					}
				}
			}
		}
	}
}

type overloadVariant struct {
	stock    bool
	threads  int
	feedback bool
}

func overloadVariants() (all []overloadVariant) {
	for i := range 8 {
		all = append(all, overloadVariant{stock: i&4 == 0, threads: []int{2, 16}[i>>1&1], feedback: i&1 == 1})
	}
	return all
}

func (v overloadVariant) String() string {
	return fmt.Sprintf("%s/%d threads/%s", map[bool]string{true: "stock", false: "large"}[v.stock], v.threads,
		map[bool]string{true: "feedback", false: "none"}[v.feedback])
}

func (c overloadCase) measure(t *testing.T, name string, v overloadVariant, binary string) {
	cluster := c.start(t, v, binary)
	node := cluster.Nodes[len(cluster.Nodes)-1]
	c.load.Audio, c.load.Feedback, c.load.Settle = true, v.feedback, time.Second
	err := loadtest.Hold(t.Context(), newSplitServer(t, cluster.Nodes[0], node), c.load, func(m loadtest.Meter) {
		window := func(length time.Duration) loadtest.Step {
			from := m.Read(t.Context())
			time.Sleep(length)
			return m.Between(from, m.Read(t.Context()))
		}
		free := window(2 * time.Second)
		if v.stock {
			defer keepBuffersSmall(t, node.Pid)()
		}
		counters := func() [2]float64 {
			return [2]float64{node.Metric("fjord_sfu_unsent_packets_total"), node.Metric("fjord_sfu_dropped_packets_total")}
		}
		before, from := counters(), m.Read(t.Context())
		end := c.limit(t, node, free)
		limited := window(overloadWindow)
		end()
		time.Sleep(time.Second) // what is late at the end arrives now
		// Only the time under the limit can lose audio.
		audio := 1 - (1-m.Between(from, m.Read(t.Context())).AudioDelivered)*float64(overloadWindow+time.Second)/float64(overloadWindow)
		after := counters()
		fmt.Printf("%-44s audio %5.1f %%, p99 %4.0f ms; video %3.0f %%; unsent %6.0f, dropped %6.0f; without the limit %.2f cores, audio %5.1f %%\n",
			name, 100*audio, limited.AudioDelay.P99, 100*limited.Bits/free.Bits, after[0]-before[0], after[1]-before[1], free.Server.Cores, 100*free.AudioDelivered)
	})
	if err != nil {
		t.Error(err)
	}
}

// start starts the nodes on machines of their own, and gives this process the interface of the clients' machine.
func (c overloadCase) start(t *testing.T, v overloadVariant, binary string) *spanlab.Cluster {
	cluster, names := spanlab.New(t), []string{"n1@10.77.0.1"}
	cluster.Clients.Run("ip", "link", "set", "eth0", "netns", strconv.Itoa(os.Getpid()))
	t.Cleanup(func() { mustRun(t, "ip", "link", "del", "eth0") })
	mustRun(t, "ip", "addr", "add", "10.77.0.9/24", "dev", "eth0")
	mustRun(t, "ip", "link", "set", "eth0", "up")
	if c.otherNode {
		names = append(names, "n2@10.77.0.2")
	}
	for range names {
		n := cluster.AddNode(map[string]string{
			"GOMAXPROCS": strconv.Itoa(v.threads), "FJ_LOG_LEVEL": "warning", "FJ_PEER_HOST": "", "FJ_DIST_NODES": strings.Join(names, " "),
		})
		n.Binary = binary
		n.Start()
	}
	cluster.WaitTrunks(spanlab.Limit)
	return cluster
}

// limit takes the load without a limit, and returns the function that ends the limit.
func (c overloadCase) limit(t *testing.T, node *spanlab.Node, free loadtest.Step) (end func()) {
	if c.cpu != 0 {
		quota := newCPUQuota(t, node.Pid)
		quota.set(free.Server.Cores / c.cpu)
		return func() { quota.set(2) }
	}
	const headers = 1.06 // of Ethernet, IP and UDP
	shape := func(verb string, bits float64) {
		node.Host.Run("tc", "qdisc", verb, "dev", "eth0", "root", "tbf", "rate", fmt.Sprint(int(bits), "bit"), "burst", "64k", "limit", cmp.Or(os.Getenv("QUEUE"), "14m"))
	}
	shape("add", free.Bits*headers/c.link)
	return func() { shape("change", 10e9) }
}

// keepBuffersSmall gives the UDP sockets of a process the buffers of a stock kernel, also those that it
// opens later. The limits are settings of the whole machine, which a test must not change.
func keepBuffersSmall(t *testing.T, pid int) (end func()) {
	process, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		t.Fatal(err)
	}
	if shrinkBuffers(process, pid) == 0 {
		t.Fatal("the server has no UDP socket")
	}
	ctx, cancel := context.WithCancel(t.Context())
	var shrinking sync.WaitGroup
	shrinking.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) { // a stock buffer takes longer to fill
			shrinkBuffers(process, pid)
		}
	})
	return func() {
		cancel()
		shrinking.Wait()
		_ = unix.Close(process)
	}
}

// shrinkBuffers takes the pidfd and the pid of a process, and returns the number of its UDP sockets.
func shrinkBuffers(process, pid int) (shrunk int) {
	entries, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	for _, e := range entries {
		number, _ := strconv.Atoi(e.Name())
		fd, err := unix.PidfdGetfd(process, number, 0)
		if err != nil {
			continue // closed since
		}
		kind, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
		if kind == unix.SOCK_DGRAM && unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, stockBuffer) == nil &&
			unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, stockBuffer) == nil {
			shrunk++
		}
		_ = unix.Close(fd)
	}
	return shrunk
}

// splitServer has the publishers join at one node, and the viewers at another one, whose usage it reports.
type splitServer struct {
	process
	publishers *loadtest.Fjord
	viewers    *spanlab.Node
}

func newSplitServer(t *testing.T, publishers, viewers *spanlab.Node) splitServer {
	return splitServer{process{t, viewers.Pid}, &loadtest.Fjord{API: &url.URL{Scheme: "http", Host: publishers.Address}, Token: testkit.Token}, viewers}
}

// Join implements loadtest.Server. The load's publishers join before its viewers.
func (s splitServer) Join(ctx context.Context, p loadtest.Person) (leave func(), err error) {
	if !p.Watches {
		return s.publishers.Join(ctx, p)
	}
	client, err := mediaclient.Enter("http://"+s.viewers.Address, s.viewers.AddPeer(p.Room).Token, p.Client, nil)
	if err != nil {
		return nil, err
	}
	return client.Leave, nil
}

func mustRun(t *testing.T, name string, args ...string) {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v: %s", name, args, err, out)
	}
}
