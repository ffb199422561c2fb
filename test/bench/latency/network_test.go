//go:build bench && linux

package latency

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// The servers and the Go clients have serverIP. The browser is in browserNamespace, behind a link.
const serverIP, browserIP, browserNamespace = "10.9.0.1", "10.8.0.2", "far"

// No device gets an IPv6 address, because Chromium fails its open requests when an address appears.
const networkScript = `server=$1 browser=$2 far=$3
ip link set lo up
ip link add d0 type veth peer name d1
for device in d0 d1 near0; do
  ip link set $device addrgenmode none
  ip link set $device up txqueuelen 5000
done
ip addr add $server/24 dev d0
ip route add $browser dev near0 src $server
ip netns add $far
ip link set far0 netns $far name eth0
ip -n $far link set lo up
ip -n $far link set eth0 addrgenmode none
ip -n $far addr add $browser/24 dev eth0
ip -n $far link set eth0 up txqueuelen 5000
ip -n $far route add $server dev eth0`

// link is both directions between the browser and the servers.
type link [2]*netem.Link

func startNetwork(t *testing.T) *link {
	if entries, _ := os.ReadDir("/run/netns"); os.Getppid() != 1 || len(entries) > 0 {
		t.Fatalf("%s is set outside the benchmark's namespaces", isolatedVariable)
	}
	open := func(name string) *os.File {
		device, err := netem.OpenTUN(name)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = device.Close() })
		return device
	}
	near, far := open("near0"), open("far0")
	if out, err := exec.Command("sh", "-ec", networkScript, "sh", serverIP, browserIP, browserNamespace).CombinedOutput(); err != nil {
		t.Fatalf("set up the network: %v\n%s", err, out)
	}
	tasks := run.NewGroup(context.Background(), "link", nil)
	t.Cleanup(tasks.Stop)
	failed := func(err error) { t.Error("the browser's link:", err) }
	return &link{netem.Connect(tasks, near, far, failed), netem.Connect(tasks, far, near, failed)}
}

// set takes the RTT in milliseconds, and the percentage of loss in each direction.
func (l *link) set(rtt, loss float64) {
	for i, direction := range l {
		direction.Set(netem.Shape{Delay: rtt / 2, Loss: loss}, 1, uint64(i+1), time.Now())
	}
}
