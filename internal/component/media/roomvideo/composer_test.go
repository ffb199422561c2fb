package roomvideo

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// TestFramesAreDrawnByTimestamp: two cameras at 5 fps flash in the same frame of each second. The
// frames of one arrive at once, those of the other in bursts, up to 800 ms late.
func TestFramesAreDrawnByTimestamp(t *testing.T) {
	t.Parallel()
	const flash = `black,drawbox=t=fill:enable=between(t\,0.1\,0.3):c=`
	clips := [][][]byte{clip(t, "H264", flash+"red", 5), clip(t, "H264", flash+"blue", 5)}
	const zero, seconds = int64(time.Hour), 4
	var clock atomic.Int64
	clock.Store(zero - int64(framePeriod)) // the composer may take its first step before it has a scene
	out, group := &output{t: t}, run.NewGroup(t.Context(), "test", nil)
	defer func() { _ = group.StopAndWait(context.Background()) }()
	d := &director{FFmpeg: "ffmpeg", Emit: out.emit, seat: component.NewSeat(component.SeatOptions{}), group: group, now: clock.Load}
	c := d.startComposer()
	tiles := []*tile{c.newTile(codec{"H264", "h264", h264Size}), c.newTile(codec{"H264", "h264", h264Size})}
	c.show(scene{tiles: tiles, visible: tiles})
	c.beginAt(zero)
	push := func(camera, n int) {
		var nals h264.AnnexB
		if err := nals.Unmarshal(clips[camera][n%5]); err != nil {
			t.Fatal(err)
		}
		tiles[camera].push(component.Frame{At: zero + int64(n)*int64(framePeriod), Key: n%5 == 0, NALs: nals})
	}
	busy := func(camera *tile) bool {
		camera.mu.Lock()
		defer camera.mu.Unlock()
		return len(camera.pending) > 0 && len(camera.decoded) < maxDecoded || camera.position < clock.Load()-int64(Delay+50*time.Millisecond)
	}
	// The clock advances only when all processes are idle, so that the machine's speed is no factor.
	for n := range 5 * (seconds + 2) {
		clock.Store(zero + int64(n)*int64(framePeriod))
		push(0, n)
		for late := max(0, n-4); n%5 == 0 && late <= n; late++ {
			push(1, late)
		}
		if _, ok := wait.PollFor(3*limit, 10*time.Millisecond, func() bool { return !slices.ContainsFunc(tiles, busy) }); !ok {
			t.Fatalf("frame %d is not decoded", n)
		}
	}
	out.until("the frames are encoded", func(f []thumbnail) bool { return len(f) > 0 && f[len(f)-1].at >= zero+seconds*int64(time.Second) })
	var flashes []time.Duration
	lit := false
	for _, f := range out.frames() {
		if at := time.Duration(f.at - zero); f.shows("red") != f.shows("blue") {
			t.Errorf("only one camera flashes at %v", at)
		} else if f.shows("red") && !lit && at < seconds*time.Second {
			flashes = append(flashes, at)
		}
		lit = f.shows("red")
	}
	if len(flashes) != seconds || slices.ContainsFunc(flashes, func(at time.Duration) bool { return (at%time.Second - framePeriod).Abs() > 25*time.Millisecond }) {
		t.Errorf("flashes at %v, want one 200 ms into each second", flashes)
	}
}

func TestPace(t *testing.T) {
	for _, constantSize := range []bool{false, true} {
		p, now := pace{full: fullSize(), constantSize: constantSize}, int64(0)
		pass := func(d time.Duration, overloaded bool) {
			for end := now + int64(d); now < end; now += p.quality().period() {
				p.observe(now, overloaded)
			}
		}
		for range 10 {
			pass(2*time.Second, true)
			if pass(20*time.Second, false); p.problem() != nil {
				t.Fatalf("a short overload: %v", p.problem())
			}
		}
		for range overloadSeconds {
			now += int64(time.Minute)
			p.observe(now, true)
		}
		if p.problem() == nil {
			t.Error("frames that take a minute are no overload")
		}
		pass(time.Minute, true)
		if q := p.quality(); p.problem() == nil || q.rate > 6 || (q.size == fullSize()) != constantSize {
			t.Errorf("a long overload leads to %+v, with the problem %v", q, p.problem())
		}
		if pass(10*time.Minute, false); p.problem() != nil || p.quality() != (quality{fullSize(), fullRate}) {
			t.Errorf("after the overload: %+v, with the problem %v", p.quality(), p.problem())
		}
	}
}

// FuzzFrameSize: whatever a keyframe claims, its decoder's output fits the tile.
func FuzzFrameSize(f *testing.F) {
	f.Add([]byte("\x10\x02\x00\x9d\x01\x2a\xff\x3f\x01\x00"))
	f.Add([]byte("\x67\x42\xc0\x1e\xdc\x0a\x02\xff\x97\x01\x10\x00\x00\x03\x00\x10\x00\x00\x03\x00\x40\xf1\x62\xf8"))
	f.Add([]byte("\x82\x49\x83\x42\x00\x05\xf0\x03\x56\x00"))
	f.Add([]byte("\x0a\x0b\x00\x00\x00\x24\xc4\xff\xdf\x00\x68\x02\x00"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) == 0 {
			return
		}
		for _, read := range []func(component.Frame) size{h264Size, h265Size, vp8Size, vp9Size, av1Size} {
			s := read(component.Frame{Data: data, NALs: [][]byte{data}}).fit(size{116, 204})
			if s.width < 2 || s.height < 2 || s.width > 116 || s.height > 204 || (s.width|s.height)&1 != 0 {
				t.Fatal(s)
			}
			new(canvas).draw(size{64, 36}, []*image{newImage(s), newImage(s)}, -1)
		}
	})
}

func BenchmarkDraw(b *testing.B) {
	for name, s := range map[string]size{"copied": {948, 528}, "scaled": {640, 360}} {
		b.Run(name, func(b *testing.B) {
			var c canvas
			frames := []*image{newImage(s), newImage(s), newImage(s), newImage(s)}
			for b.Loop() {
				for _, f := range frames {
					f.at++
				}
				c.draw(fullSize(), frames, -1)
			}
		})
	}
}
