//go:build bench && linux

package bench

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	hopCameras = 20 // of 500 packets a second each
	hopRounds  = 3
)

// hopFigures are those of each round.
type hopFigures struct{ cpu, median, p99 []time.Duration }

// TestBenchHop: 10,000 packets a second that nobody watches, that one person watches on the
// publisher's node, and that one watches on another node. The differences are what a subscriber
// and a hop cost.
func TestBenchHop(t *testing.T) {
	c := spanlab.Start(t, nil)
	var nobody, near, far hopFigures
	for range hopRounds {
		room, home, second, _ := c.Room("")
		var cameras []*sfupeer.Source
		for i := range hopCameras {
			// Intervals differ a little, so that frames don't come in step.
			interval := packetsEvery + time.Duration(i-hopCameras/2)*10*time.Microsecond
			cameras = append(cameras, &sfupeer.Source{ID: fmt.Sprint("v", i), Kind: "video", Codec: "VP8", Interval: interval, Packets: 5, Size: packetSize})
		}
		publisher := c.Join(home, room, cameras...)
		nobody.measure(t, c, room, nil, cameras)
		near.measure(t, c, room, home, cameras)
		far.measure(t, c, room, second, cameras)
		publisher.Leave()
		home.Request(http.MethodDelete, "/room/"+room, "", nil)
	}
	more := func(a, b []time.Duration) time.Duration { return quantile(a, 0.5) - quantile(b, 0.5) }
	subscriber, hop := more(near.cpu, nobody.cpu), more(far.cpu, near.cpu)
	row("a packet from its publisher: CPU", quantile(nobody.cpu, 0.5).String(), "")
	row("to one subscriber", subscriber.String(), "")
	row("over a hop between nodes, both ends", hop.String(), fmt.Sprintf("%.1f times a subscriber's; target 2", float64(hop)/float64(subscriber)))
	row("delay that a hop adds, median", millis(more(far.median, near.median)), "target 0.3 ms")
	row("the same, 99 %", millis(more(far.p99, near.p99)), "target 3 ms")
}

// measure adds a round with a viewer at a node, or without one.
func (f *hopFigures) measure(t *testing.T, c *spanlab.Cluster, room string, at *spanlab.Node, cameras []*sfupeer.Source) {
	var mu sync.Mutex
	var delays []time.Duration
	take := func(_ string, track *webrtc.TrackRemote) {
		for p, _, err := track.ReadRTP(); err == nil; p, _, err = track.ReadRTP() {
			if made, ok := mediaclient.MadeAt("VP8", p.Payload); ok {
				mu.Lock()
				delays = append(delays, time.Since(made))
				mu.Unlock()
			}
		}
	}
	if at != nil {
		viewer, err := c.Connect(at.Address, at.AddPeer(room), func(o *sfupeer.Options) { o.Take = take })
		if err != nil {
			t.Fatal(err)
		}
		defer viewer.Leave()
	}
	sample := func() (cpu time.Duration, sent int, seen []time.Duration) {
		for _, n := range c.Nodes {
			cpu += cpuTime(t, n.Pid)
		}
		for _, camera := range cameras {
			sent += camera.Sent()
		}
		mu.Lock()
		defer mu.Unlock()
		seen, delays = delays, nil
		return cpu, sent, seen
	}
	time.Sleep(2 * time.Second)
	cpuBefore, sentBefore, _ := sample()
	time.Sleep(mediaPeriod / 2)
	cpu, sent, seen := sample()
	if sent -= sentBefore; sent == 0 || at != nil && len(seen) < sent*9/10 {
		t.Fatalf("%d of %d packets have arrived", len(seen), sent)
	}
	f.cpu = append(f.cpu, (cpu-cpuBefore)/time.Duration(sent))
	f.median, f.p99 = append(f.median, quantile(seen, 0.5)), append(f.p99, quantile(seen, 0.99))
}

// TestBenchTakeover: from the fault of a room's home until another node is the home.
func TestBenchTakeover(t *testing.T) {
	c := spanlab.Start(t, nil)
	for _, fault := range []struct{ name, target string }{{"killed", "target 1 s"}, {"unplugged", "target 4 s"}} {
		var took []time.Duration
		for range 5 {
			room, home, second, third := c.Room("")
			c.Join(home, room, spanlab.Video("v"))
			c.Join(second, room).Sees("v")
			began, mend := time.Now(), home.Start
			if fault.name == "killed" {
				home.Kill(t)
			} else {
				c.Unplug(home)
				mend = home.Host.Mend
			}
			for second.Metric("fishjam_rooms ")+third.Metric("fishjam_rooms ") == 0 {
				if time.Sleep(5 * time.Millisecond); time.Since(began) > joinLimit {
					t.Fatal("no takeover")
				}
			}
			took = append(took, time.Since(began))
			second.Request(http.MethodDelete, "/room/"+room, "", nil)
			mend()
			c.WaitTrunks(joinLimit)
			time.Sleep(time.Second)
		}
		row("takeover from a home that is "+fault.name+", median of 5", millis(quantile(took, 0.5)), fault.target)
	}
}
