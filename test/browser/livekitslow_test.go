//go:build e2e

package browser

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// The receiver has 4 Mbit/s. Its node restarts during the transfer, and later the sender's.
//
//fjord:soak sends 25 MB over a slow link
func TestLiveKitFileToASlowReceiver(t *testing.T) {
	l := startLiveKit(t, lkSetup{nodes: 3})
	sender, caller := l.join(t, lkChromium, "sender", lkJoin{at: l.node(0)}), l.join(t, lkChromiumTwo, "caller", lkJoin{at: l.node(2)})
	l.host = l.AddDistantClients(netem.Shape{Delay: 20, Kbps: 4000, Queue: 200})
	slow := l.join(t, lkNodeTwo, "slow", lkJoin{at: l.node(1)}) // its runtime starts on the new machine
	peers := []*lkPeer{sender, caller, slow}
	for _, p := range peers {
		p.until("knows the others", func(v lkView) bool { return len(v.Participants) == len(peers)-1 })
	}
	lkExchange(peers, "hello")

	// The server adds the sender to a packet of nearly the largest size.
	sender.call("send", map[string]any{"texts": []string{"large"}, "size": 63_900}, nil)
	for _, p := range peers[1:] {
		p.until("gets the large packet", func(v lkView) bool { return slices.Contains(v.received("data", sender.name), "large") })
	}

	var digest string
	sender.call("sendFile", map[string]any{"size": 25_000_000, "to": []string{slow.name}}, &digest)
	began := time.Now()
	for i := range 30 {
		testkit.Deadline(t, 2*time.Second, "an RPC passes the file", func() bool { return caller.rpc(slow.name, "echo", fmt.Sprint(i)) == fmt.Sprint("caller: ", i) })
	}
	call := &lkCall{lkLab: l}
	for _, i := range []int{1, 0} {
		l.node(i).Terminate()
		call.start(l.node(i))
	}
	if slow.look().received("file", sender.name) != nil {
		t.Error("the file has arrived before the moves")
	}
	testkit.Within(t, 2*time.Minute, "the file arrives intact", paced(func() bool {
		return slices.Equal(slow.look().received("file", sender.name), []string{digest})
	}))
	t.Log("the transfer took", time.Since(began))
	caller.never("ParticipantDisconnected")
}

// Senders and receivers are on both releases, and move from each to the other during a transfer.
//
//fjord:soak needs release 0.4.0
func TestLiveKitDataWithAnOlderNode(t *testing.T) {
	release, found := testkit.ReleaseBinary(t, "24202af3")
	if !found {
		t.Log("this clone lacks commit 24202af3, so both nodes are of this one")
	}
	l := startLiveKit(t, lkSetup{nodes: 2, path: netem.Shape{Delay: 10, Kbps: 4000, Queue: 200}})
	call := &lkCall{lkLab: l}
	l.node(1).Terminate()
	l.node(1).Binary = release
	call.start(l.node(1))
	peers := []*lkPeer{l.join(t, lkNode, "ana", lkJoin{at: l.node(0)}), l.join(t, lkNodeTwo, "ben", lkJoin{at: l.node(1)})}
	for _, p := range peers {
		p.until("knows the other", func(v lkView) bool { return len(v.Participants) == 1 })
	}
	lkExchange(peers, "hello")
	digests := make([][]string, len(peers))
	for _, n := range l.Nodes {
		for i, p := range peers {
			var digest string
			p.call("sendFile", map[string]any{"size": 1_500_000}, &digest)
			digests[i] = append(digests[i], digest)
		}
		n.Terminate()
		call.start(n)
		for i, p := range peers {
			testkit.Within(t, time.Minute, "the file of "+p.name+" arrives intact", paced(func() bool {
				return slices.Equal(peers[1-i].look().received("file", p.name), digests[i])
			}))
		}
	}
	for _, p := range peers {
		p.never("ParticipantDisconnected")
	}
}
