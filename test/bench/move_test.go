//go:build bench

package bench

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	movingRooms = 125
	movingPeers = 4 // of a room: each has a microphone, and one a camera
	// The clients share the machine with the nodes, so they send few packets. A slower camera would
	// get its keyframe requests twice.
	movingAudioInterval = time.Second
	movingVideoInterval = 100 * time.Millisecond
)

// TestBenchMoves: from the drain of a node with 500 peers until all have resumed on other nodes.
func TestBenchMoves(t *testing.T) {
	c := spanlab.Start(t, nil)
	source := c.Nodes[0]
	light := func(o *sfupeer.Options) { o.Silent = true } // Pion's feedback costs more than the media
	var peers []*spanlab.ResumingPeer
	var cameras []*sfupeer.Source
	for range movingRooms {
		room := source.MustPostRoom(t, "").ID
		for i := range movingPeers {
			sources := []*sfupeer.Source{{ID: fmt.Sprint("audio", i), Kind: "audio", Codec: "opus", Interval: movingAudioInterval, Size: 80}}
			if i == 0 {
				sources = append(sources, &sfupeer.Source{ID: "video", Kind: "video", Codec: "VP8", Interval: movingVideoInterval, Packets: 1})
				cameras = append(cameras, sources[1])
			}
			peers = append(peers, c.ConnectResuming(c.Addresses(source), source.AddPeer(room), light, sources...))
		}
	}
	allReceive(t, peers)
	time.Sleep(3 * time.Second) // for the keyframes that the joins have requested
	var requests []int
	for _, camera := range cameras {
		requests = append(requests, camera.KeyFrames())
	}
	nodesCPU := func() (cpu time.Duration) {
		for _, n := range c.Nodes {
			cpu += cpuTime(t, n.Pid)
		}
		return cpu
	}

	nodes, clients := nodesCPU(), cpuTime(t, os.Getpid())
	source.BeginMoves()
	took := testkit.Within(t, time.Minute, "all peers have moved", func() bool {
		return !slices.ContainsFunc(peers, func(p *spanlab.ResumingPeer) bool {
			address := p.History().Address
			return address == "" || address == source.Address
		})
	})
	nodes, clients = nodesCPU()-nodes, cpuTime(t, os.Getpid())-clients
	load, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		t.Fatal(err)
	}
	allReceive(t, peers)

	rejoins := 0
	for _, p := range peers {
		rejoins += p.History().Joins - 1
	}
	total := 0
	for i, camera := range cameras {
		requests[i] = camera.KeyFrames() - requests[i]
		total += requests[i]
	}
	row(fmt.Sprintf("%d peers leave a node", len(peers)), fmt.Sprintf("%.1f s", took.Seconds()), "target 15 s")
	row("  keyframe requests per track: mean, most", fmt.Sprintf("%.2f, %d", float64(total)/movingRooms, slices.Max(requests)), "target 1")
	row("  failed attempts, peers that joined again", fmt.Sprint(source.Metric(`fjord_moves_total{result="failed"}`), ", ", rejoins), "")
	row("  CPU of the nodes, of the clients", fmt.Sprintf("%.1f s, %.1f s", nodes.Seconds(), clients.Seconds()), "load average "+strings.Fields(string(load))[0])
}

// allReceive waits until each peer gets new packets of all tracks of the others.
func allReceive(t *testing.T, peers []*spanlab.ResumingPeer) {
	since := time.Now()
	testkit.Within(t, time.Minute, "all tracks flow", func() bool {
		for i, p := range peers {
			client, flowing := p.Client(), 0
			for id := range client.Tracks() {
				if client.Received(id).Last.After(since) {
					flowing++
				}
			}
			if want := movingPeers - 1 + min(i%movingPeers, 1); flowing < want {
				return false
			}
		}
		return true
	})
}
