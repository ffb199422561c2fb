package file

import (
	"bytes"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// A later run gets exactly the remaining frames, and the parameter sets that it needs for them.
func TestSkipperKeepsTheRest(t *testing.T) {
	for _, name := range []string{"seed.mp4", "seed.mkv", "aac.m2t"} {
		data := seed(t, name)
		file := io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data)))
		p, err := newPlan(file, request{path: "a"})
		if err != nil {
			t.Fatal(err)
		}
		read := func(from time.Duration) (times []time.Duration, hasSPS bool) {
			out := sink{skipped: func(error) {}, frame: func(f frame) error {
				if times = append(times, f.at); f.track.codec == codecH264 {
					nals, _ := splitNALs(f)
					hasSPS = hasSPS || slices.ContainsFunc(nals, func(nal []byte) bool { return nal[0]&0x1f == 7 })
				}
				return nil
			}}
			if err := interleave(file, p.chosen(), out.from(from)); err != nil {
				t.Fatal(err)
			}
			return times, hasSPS
		}
		all, inStream := read(0)
		middle := slices.Index(all, all[len(all)/2])
		if rest, hasSPS := read(all[middle] - max(all[0], 0) + time.Millisecond); !slices.Equal(rest, all[middle:]) || hasSPS != inStream {
			t.Errorf("%s: %v of %v; SPS: %t, want %t", name, rest, all, hasSPS, inStream)
		}
	}
}

// A recording that moves with the file would take the second run's packets for those that it has already.
func TestRunsHaveUnrelatedTimestamps(t *testing.T) {
	var first []uint32
	for range 4 {
		room := seatlab.NewRoom(t)
		listener := room.NewSource("listener").Seat
		room.Start("file", Kind{Folder: "testdata"}, component.Options{"filePath": "seed.ogg", "loop": true})
		var tracks []*sfu.Track
		wait.For(t, "the file is published", func() bool {
			tracks, _ = listener.Tracks()
			return len(tracks) > 0
		})
		in := listener.Open(tracks[0], timeline.Live)
		frames, err := in.Read(t.Context())
		if in.Close(); err != nil {
			t.Fatal(err)
		}
		first = append(first, frames[0].Timestamp)
	}
	if slices.Max(first)-slices.Min(first) < 10*opusRate {
		t.Errorf("the runs start at %v", first)
	}
}
