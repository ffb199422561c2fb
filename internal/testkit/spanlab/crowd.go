package spanlab

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

const (
	crowdRoomSize = 4 // each peer has a microphone, and one a camera
	// The clients share the machine with the nodes, so they send few packets. A slower camera would
	// get its keyframe requests twice.
	crowdAudioInterval = time.Second
	crowdVideoInterval = 100 * time.Millisecond
)

// Crowd is many small calls on one node.
type Crowd struct {
	t        testing.TB
	node     *Node
	peers    []*ResumingPeer
	cameras  []*sfupeer.Source
	requests []int // of each camera, before Move
}

// AddCrowd fills rooms of four with so many peers, and waits for their media.
func (c *Cluster) AddCrowd(n *Node, peers int) *Crowd {
	crowd := &Crowd{t: c.t, node: n}
	light := func(o *sfupeer.Options) { o.Silent = true } // Pion's feedback costs more than the media
	for range peers / crowdRoomSize {
		room := n.MustPostRoom(c.t, "").ID
		for i := range crowdRoomSize {
			sources := []*sfupeer.Source{{ID: fmt.Sprint("audio", i), Kind: "audio", Codec: "opus", Interval: crowdAudioInterval, Size: 80}}
			if i == 0 {
				sources = append(sources, &sfupeer.Source{ID: "video", Kind: "video", Codec: "VP8", Interval: crowdVideoInterval, Packets: 1})
				crowd.cameras = append(crowd.cameras, sources[1])
			}
			crowd.peers = append(crowd.peers, c.ConnectResuming(c.Addresses(n), n.AddPeer(room), light, sources...))
		}
	}
	crowd.AllReceive()
	return crowd
}

// Close stops the clients, whose load would otherwise last until the end of the test.
func (c *Crowd) Close() {
	for _, p := range c.peers {
		p.Close()
	}
}

// Move drains the node, and returns the time until all peers have resumed on other nodes.
func (c *Crowd) Move() time.Duration {
	for _, camera := range c.cameras {
		c.requests = append(c.requests, camera.KeyFrames())
	}
	c.node.BeginMoves()
	return testkit.Within(c.t, time.Minute, "all peers have moved", func() bool {
		return !slices.ContainsFunc(c.peers, func(p *ResumingPeer) bool {
			address := p.History().Address
			return address == "" || address == c.node.Address
		})
	})
}

// AllReceive waits until each peer gets new packets of all tracks of the others.
func (c *Crowd) AllReceive() {
	since := time.Now()
	testkit.Within(c.t, time.Minute, "all tracks flow", func() bool {
		for i, p := range c.peers {
			client, flowing := p.Client(), 0
			for id := range client.Tracks() {
				if client.Received(id).Last.After(since) {
					flowing++
				}
			}
			if want := crowdRoomSize - 1 + min(i%crowdRoomSize, 1); flowing < want {
				return false
			}
		}
		return true
	})
}

// Rejoins counts how often peers have joined again.
func (c *Crowd) Rejoins() (n int) {
	for _, p := range c.peers {
		n += p.History().Joins - 1
	}
	return n
}

// KeyFrameRequests are those of a camera since Move.
func (c *Crowd) KeyFrameRequests() (mean float64, most int) {
	for i, camera := range c.cameras {
		n := camera.KeyFrames() - c.requests[i]
		mean, most = mean+float64(n)/float64(len(c.cameras)), max(most, n)
	}
	return mean, most
}
