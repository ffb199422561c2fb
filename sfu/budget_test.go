package sfu_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// Six videos of 300 kbit/s and audio meet a link of 800. The screen share and the audio continue,
// cameras pause, the send rate stays under the link's, and all return when the link does.
func TestSixVideosOnANarrowLink(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		const capacity = 800_000
		lab := sfupeer.NewLab(t, behindPath)
		path, room := sfupeer.NewPath(t, lab), lab.Room(sfu.RoomOptions{})
		a, _ := lab.Join(room, "a", sfupeer.Options{})
		sources := []*sfupeer.Source{{ID: "a:audio", Kind: "audio", Codec: "opus", Size: 80}}
		for i := range 6 {
			sources = append(sources, &sfupeer.Source{ID: fmt.Sprint("a:", i), Kind: "video", Codec: "VP8", Size: 550})
		}
		sources[6].Metadata = map[string]any{"type": "screensharing"}
		publish(t, a, sources...)
		first, _ := lab.Join(room, "c", sfupeer.Options{}) // on a clean link
		lab.Flows(first, "a:5", 60)
		path.Spare()
		b, _ := lab.Join(room, "b", sfupeer.Options{Extensions: true})
		lab.Flows(b, "a:5", 60)

		var offered atomic.Int64
		path.Watch(func(down bool, datagram []byte) {
			if down {
				offered.Add(int64(len(datagram) + 28))
			}
		})
		path.Impair(sfupeer.Impairment{}, sfupeer.Impairment{Bitrate: capacity})
		// flowing watches for two seconds, and returns the tracks that arrived and the send rate.
		flowing := func() (ids []string, rate int) {
			start, bytes := time.Now(), offered.Load()
			time.Sleep(2 * time.Second)
			for _, s := range sources {
				if b.Received(s.ID).Last.After(start.Add(time.Second)) {
					ids = append(ids, s.ID)
				}
			}
			rate = int(float64(8*(offered.Load()-bytes)) / time.Since(start).Seconds())
			t.Log(ids, rate)
			return ids, rate
		}
		testkit.Within(t, sfupeer.Limit, "the send rate fits", func() bool {
			ids, rate := flowing()
			return rate < capacity && len(ids) < len(sources) && slices.Contains(ids, "a:audio") && slices.Contains(ids, "a:5")
		})
		lab.Until("the client is notified", b, func() bool { return b.Count("trackSuspended") >= 3 })

		path.Impair(sfupeer.Impairment{}, sfupeer.Impairment{})
		testkit.Within(t, sfupeer.Limit, "all videos resume", func() bool {
			ids, _ := flowing()
			return len(ids) == len(sources) && b.Count("trackSuspended")%2 == 0
		})
		for _, s := range sources {
			if err := sfupeer.Decodes(t.Context(), b, s.ID); err != nil {
				t.Error(err)
			}
		}
	})
}

// A link that holds 10 ms drops the tails of frames until the pacer spreads them.
func TestPacing(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		lab := sfupeer.NewLab(t, behindPath)
		path, room := sfupeer.NewPath(t, lab), lab.Room(sfu.RoomOptions{})
		a, _ := lab.Join(room, "a", sfupeer.Options{})
		publish(t, a, &sfupeer.Source{ID: "a:v", Kind: "video", Codec: "VP8", Interval: 100 * time.Millisecond, Packets: 12, Size: 1000})
		lab.Until("the publisher connects", a, a.Connected)
		path.Spare()
		b, _ := lab.Join(room, "b", sfupeer.Options{})
		lab.Flows(b, "a:v", 120)
		path.Impair(sfupeer.Impairment{}, sfupeer.Impairment{Bitrate: 5_000_000, Queue: 10 * time.Millisecond})
		monitor := sfu.NewMonitor(lab.Engine)
		testkit.Within(t, sfupeer.Limit, "five frames in a row arrive whole", func() bool {
			before := b.Received("a:v")
			lab.Flows(b, "a:v", 60)
			return b.Received("a:v").Gaps == before.Gaps && monitor.Read().Path.Paced > 0
		})
	})
}

// A screen share whose frames each take more than a second of the link arrives whole, and the
// audio beside it loses nothing.
func TestLargeSlidesOnANarrowLink(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		const packets = 100
		lab := sfupeer.NewLab(t, behindPath)
		path, room := sfupeer.NewPath(t, lab), lab.Room(sfu.RoomOptions{})
		a, _ := lab.Join(room, "a", sfupeer.Options{})
		publish(t, a, &sfupeer.Source{ID: "a:audio", Kind: "audio", Codec: "opus", Size: 80}, &sfupeer.Source{
			ID: "a:screen", Kind: "video", Codec: "VP8", Metadata: map[string]any{"type": "screen"}, Interval: 3 * time.Second, Packets: packets, Size: 1100,
		})
		lab.Until("the publisher connects", a, a.Connected)
		path.Spare()
		b, _ := lab.Join(room, "b", sfupeer.Options{})
		lab.Flows(b, "a:audio", 50)
		path.Impair(sfupeer.Impairment{}, sfupeer.Impairment{Bitrate: 700_000})
		testkit.Within(t, sfupeer.Limit, "a slide arrives without loss", func() bool {
			screen, audio := b.Received("a:screen"), b.Received("a:audio")
			lab.Flows(b, "a:screen", packets)
			return b.Received("a:screen").Gaps == screen.Gaps && b.Received("a:audio").Gaps == audio.Gaps
		})
	})
}
