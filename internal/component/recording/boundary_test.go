package recording

import (
	"bytes"
	"cmp"
	"encoding/json"
	"hash/crc32"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// Both runs receive the middle of the media. Their ids differ because they share a room.
func TestMoveWritesEachFrameOnce(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"mp4", "msr"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			l := newLab(t)
			old, s := l.record(format), l.source("a")
			count := func() int {
				frames, _ := l.samples("a")
				for _, name := range l.files("*.msr") {
					text, _ := os.ReadFile(name)
					frames += bytes.Count(text, seatlab.Keyframe()[2])
				}
				return frames
			}
			sent := 0
			send := func() {
				for range 5 {
					s.Frame(time.Duration(sent)*40*time.Millisecond, seatlab.Keyframe())
					sent++
				}
				wait.For(t, "the frames are on disk", func() bool { return count() >= sent })
			}
			send()
			next := l.StartWith(component.SeatOptions{ID: "next", Previous: old.Seat.Saved(), Predecessor: func() (component.Saved, error) {
				select {
				case <-old.Done:
				case <-t.Context().Done():
				}
				return old.Seat.Saved(), nil
			}}, l.kind, component.Options{"format": format})
			send()
			old.Seat.Suspend()
			if err := old.Stop(); err != nil || len(l.outcomes) > 0 {
				t.Fatalf("%v, %d notifications", err, len(l.outcomes))
			}
			send()
			if err := next.Stop(); err != nil || count() != sent || len(l.files(reportName)) != 2 {
				t.Errorf("%v: %d of %d frames in %q", err, count(), sent, l.files("*"))
			}
		})
	}
}

func TestSpliceBetweenKeyframes(t *testing.T) {
	var units []unit
	for i := range 8 {
		units = append(units, unit{timestamp: uint32((i - 4) * 3000), at: int64(i), key: i%3 == 0})
	}
	for timestamp, want := range map[uint32]int{0: 4, 1500: 4, 1 << 30: -1} {
		if got := (mark{Timestamp: timestamp}).find(units, 90000, 0); got != want {
			t.Errorf("timestamp %d: unit %d, want %d", timestamp, got, want)
		}
	}
	if got := from(units, 5); len(got) != 5 || !got[0].key || got[0].at != 5 || got[3].at != 6 {
		t.Errorf("%+v", got)
	}
}

// The track of a publisher that has moved is read only after the previous part has ended.
func TestLateTrackSkipsWhatThePreviousPartHas(t *testing.T) {
	const frame, end = int64(20 * time.Millisecond), int64(time.Minute)
	for name, c := range map[string]struct {
		firstAt int64
		want    int
	}{"moved": {end - 100*frame, 49}, "restarted": {end + frame, 150}} {
		b := &boundary{}
		b.setPrevious(ending{Marks: map[uint32][]mark{0: {{Timestamp: 100 * 960}}}, at: end})
		b.overdue.Store(true)
		g, written := &gate{boundary: b, clockRate: 48000, holding: true}, 0
		for i := range int64(150) {
			_, _ = g.pass(unit{timestamp: uint32(i * 960), at: c.firstAt + i*frame, write: func(int64) error { written++; return nil }})
		}
		if written != c.want {
			t.Errorf("%s: %d packets are written, want %d", name, written, c.want)
		}
	}
}

// A camera that starts each connection at timestamp 0 reaches the mark of its previous connection again.
func TestNewestMarkDecides(t *testing.T) {
	const frame, end = int64(20 * time.Millisecond), int64(time.Minute)
	b := &boundary{}
	g, written := &gate{boundary: b, clockRate: 48000, holding: true}, 0
	for i := range int64(200) {
		if i == 145 {
			b.setPrevious(ending{Marks: map[uint32][]mark{0: {{Timestamp: 150 * 960, Millis: -2500}, {Timestamp: 110 * 960}}}, at: end})
		}
		_, _ = g.pass(unit{timestamp: uint32(i * 960), at: end + (i-110)*frame, write: func(int64) error { written++; return nil }})
	}
	if written != 89 {
		t.Errorf("%d packets are written, want the 89 after the newer mark", written)
	}
}

// The sample has the marks of two peers' tracks "audio", whose timestamps are 0.8 s apart. See docs/develop/formats.md.
func TestMarkOfAnotherPeerDecidesNothing(t *testing.T) {
	const frame, end = int64(20 * time.Millisecond), int64(time.Minute)
	var s state
	text, err := os.ReadFile("../../../testdata/formats/marks-1/saved-state.txt")
	if err := cmp.Or(err, json.Unmarshal(text, &s)); err != nil {
		t.Fatal(err)
	}
	b := &boundary{}
	s.Ending.at = end
	b.setPrevious(s.Ending)

	bob := trackKey{crc32.ChecksumIEEE([]byte("audio")), crc32.ChecksumIEEE([]byte("bob")), 1}
	g, written := &gate{boundary: b, id: bob, clockRate: 48000, holding: true}, 0
	for i := range int64(200) {
		_, _ = g.pass(unit{timestamp: uint32(i * 960), at: end + (i-111)*frame, write: func(int64) error { written++; return nil }})
	}

	if late := time.Duration(b.begin.Load() - end); written != 89 || late != 0 {
		t.Errorf("%d packets are written, want the 89 after its own mark; the mix begins %v late", written, late)
	}
}

// The sample has the mark of a connection that has ended 8 s before the part. The next connection reaches its timestamp.
func TestMarkOfAnotherConnectionDecidesNothing(t *testing.T) {
	const frame, end = int64(20 * time.Millisecond), int64(time.Minute)
	var s state
	text, err := os.ReadFile("../../../testdata/formats/marks-2/saved-state.txt")
	if err := cmp.Or(err, json.Unmarshal(text, &s)); err != nil {
		t.Fatal(err)
	}

	for connection, want := range map[uint16]int{41000: 89, 7: 200} {
		b := &boundary{}
		s.Ending.at = end
		b.setPrevious(s.Ending)
		bob := trackKey{crc32.ChecksumIEEE([]byte("audio")), crc32.ChecksumIEEE([]byte("bob")), connection}
		g, written := &gate{boundary: b, id: bob, clockRate: 48000, holding: true}, 0
		for i := range int64(200) {
			_, _ = g.pass(unit{timestamp: uint32(i * 960), at: end + (i-111)*frame, write: func(int64) error { written++; return nil }})
		}

		if placed := b.begin.Load() != 0; written != want || placed != (connection == 41000) {
			t.Errorf("connection %d: %d packets are written, want %d; the mark has placed the part: %t", connection, written, want, placed)
		}
	}
}

// A second of audio waits behind a lost packet when the part ends. The next part may have none of it.
func TestPartWritesWhatPrecedesItsEnd(t *testing.T) {
	const frame, end = int64(20 * time.Millisecond), int64(time.Minute)
	g, newest := &gate{boundary: &boundary{}}, int64(0)
	g.boundary.end.Store(end)
	for at := end - 50*frame; at < end+frame; at += frame {
		_, _ = g.pass(unit{at: at, write: func(at int64) error { newest = at; return nil }})
	}
	if before := time.Duration(end - newest); before != time.Duration(frame) {
		t.Errorf("the part's audio stops %v before its end", before)
	}
}

// The packet of 100 ms before the end is lost. Its retransmission releases those behind it.
func TestPartWaitsForARetransmissionBeforeItsEnd(t *testing.T) {
	const frame, end = int64(20 * time.Millisecond), int64(time.Minute)
	synctest.Test(t, func(t *testing.T) {
		g, written := &gate{boundary: &boundary{}}, 0
		g.boundary.gates = []*gate{g}
		pass := func(from, to int64) {
			for at := from; at < to; at += frame {
				_, _ = g.pass(unit{at: at, write: func(int64) error { written++; return nil }})
			}
		}
		pass(end-10*frame, end-5*frame)

		began, repair := time.Now(), 155*time.Millisecond
		time.AfterFunc(repair, func() { pass(end-5*frame, end+5*frame) })
		g.boundary.linger(t.Context(), end, func() bool { return true })

		if waited := time.Since(began); written != 10 || waited > repair+10*time.Millisecond {
			t.Errorf("the part ends after %v with %d of 10 packets", waited, written)
		}
	})
}

// Once a part has given up on a keyframe, its audio is flushed past packets that the next part may still get.
func TestAudioDoesNotOutlastTheWaitForAKeyframe(t *testing.T) {
	const end = int64(time.Minute)
	synctest.Test(t, func(t *testing.T) {
		b := &boundary{}
		audio, video := &gate{boundary: b}, &gate{boundary: b, video: true}
		b.gates = []*gate{audio, video}
		video.at.Store(end)
		b.linger(t.Context(), end, func() bool { return true })

		_, _ = audio.pass(unit{at: end + int64(maxLinger), write: func(int64) error {
			t.Error("audio from after the end is written")
			return nil
		}})
	})
}
