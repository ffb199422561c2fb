package forward

import (
	"math"
	"net/netip"
	"testing"
	"time"

	prtp "github.com/pion/rtp"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/trunk"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/tally"
	"github.com/fjord-media/fjord/sfu/transport"
)

// TestOverload: a publisher whose packets always wait for too long has its sound
// forwarded and its pictures left out, until they come in time and with a key frame.
// Subscribers see no gap.
func TestOverload(t *testing.T) {
	const second, frame = int64(time.Second), int64(40 * time.Millisecond)
	u := testUplink(t)
	config := u.config.Load()
	picture, sound := config.declared[11].track.track.Load(), config.mids["2"].track.track.Load()
	out := func(track *Track) int { return len((*track.subs.Load())[0].(*writer).last) }
	var pool rtp.Pool
	number := uint16(0)
	at := int64(0) // the clock of this test stands still at 0: what arrived before is old
	play := func(duration int64, key bool) (pictures, sounds int) {
		before, soundBefore := out(picture), out(sound)
		for end := at + duration; at < end; at += frame {
			number++
			payload := []byte{0x61, 1, 2, 3}
			if key {
				payload, key = []byte{0x67, 1, 2, 3}, false
			}
			var batch []*rtp.Packet
			for _, h := range []prtp.Header{{SSRC: 11, PayloadType: 98}, {SSRC: 21, PayloadType: 100}} {
				h.Version, h.SequenceNumber, h.Timestamp = 2, number, uint32(number)*3600
				b, err := (&prtp.Packet{Header: h, Payload: payload}).Marshal()
				if err != nil {
					t.Fatal(err)
				}
				p := pool.Get()
				if err := p.Set(b); err != nil {
					t.Fatal(err)
				}
				p.Arrival = at
				batch = append(batch, p)
			}
			u.take(batch)
		}
		return out(picture) - before, out(sound) - soundBefore
	}
	for _, step := range []struct {
		name           string
		from, duration int64
		key            bool
		pictures       [2]int // at least, at most
	}{
		{"in time", 0, second, true, [2]int{25, 25}},
		{"a pause of the machine", -300 * int64(time.Millisecond), 200 * int64(time.Millisecond), false, [2]int{5, 5}},
		{"in time again", 0, second, false, [2]int{25, 25}},
		{"overload", -4 * second, 2 * second, false, [2]int{12, 15}},
		{"in time, without a key frame", 0, second, false, [2]int{0, 0}},
		{"with a key frame", second, second, true, [2]int{25, 25}},
	} {
		at = step.from
		pictures, sounds := play(step.duration, step.key)
		if pictures < step.pictures[0] || pictures > step.pictures[1] || sounds != int(step.duration/frame) {
			t.Errorf("%s: %d pictures and %d sounds of %d were forwarded", step.name, pictures, sounds, step.duration/frame)
		}
	}
	w := (*picture.subs.Load())[0].(*writer)
	least, most := ^uint64(0), uint64(0)
	for n := range w.last {
		least, most = min(least, n), max(most, n)
	}
	if most-least+1 != uint64(len(w.last)) {
		t.Errorf("%d packets have numbers from %d to %d", len(w.last), least, most)
	}
	if n := u.tally.Dropped.Load(); n == 0 {
		t.Error("nothing is counted")
	}
}

// TestTopLayerReturnsAfterOverload: the node must recover within 10 s of its last dropped frame, of
// which the tick, the keyframe request and the keyframe may take two.
func TestTopLayerReturnsAfterOverload(t *testing.T) {
	const second, top = int64(time.Second), 2
	u := testUplink(t)
	line := u.config.Load().mids["0"]
	track := line.track.track.Load()
	d := testDownTrack(t, track)
	d.choice.target = top
	u.leaveOut(&source{line: line, variant: top}, &rtp.Packet{Arrival: second}, true)
	for _, step := range []struct {
		after int64
		want  int
	}{{5 * second, 0}, {8 * second, top}} {
		track.Tick(second + step.after)
		for i, v := range track.variants {
			v.active.Store(true)
			v.measured.Store(int64(100_000 << i))
		}
		if got, _ := d.best(); got != step.want {
			t.Errorf("%v after the overload, the subscriber gets variant %d instead of %d", time.Duration(step.after), got, step.want)
		}
	}
}

// overloadedImport is a remote video with one subscriber. Its node is overloaded while its backlog stands.
type overloadedImport struct {
	*subscriber
	remote *Import
	got    []*prtp.Packet
}

func (o *overloadedImport) Forward(variant int, batch []*rtp.Packet) {
	o.got = append(o.got, o.receive(func(out *transport.Batch) { o.fill(variant, batch, out) })...)
}

func (o *overloadedImport) arrives(number int, keyFrame bool) {
	payload := vp8Payload(4, true, 100)
	if keyFrame {
		payload = vp8Payload(0, true, 100)
	}
	o.remote.Deliver(trunk.Stream{}, []*rtp.Packet{o.packet(number, uint32(3000*number), true, payload)})
}

func TestImportedVideoResumesAtAKeyFrameWithoutAGap(t *testing.T) {
	for name, interrupt := range map[string]func(*overloadedImport){
		"a full lane": func(o *overloadedImport) { o.remote.Deliver(trunk.Stream{}, nil) },
		"packets that wait": func(o *overloadedImport) {
			now := o.track.socket.Now()
			for i, age := range []int64{2 * standing, standing / 2} {
				o.now = now - age
				o.arrives(1-i, false) // the first is a duplicate, and begins the backlog
			}
			o.arrives(2, false)
		},
	} {
		o := &overloadedImport{subscriber: newSubscriber(t, Video, "VP8")}
		o.track.shadow, o.track.tally, o.track.socket = true, new(tally.Shard), loopbackSocket(t)
		o.remote = &Import{track: o.track, frames: frameParser{payload: codec.For("VP8")}}
		o.track.subs.Store(&[]Sink{struct{ Sink }{o}})
		inTime := func() { o.now = o.track.socket.Now() + int64(time.Hour) }
		inTime()
		o.arrives(0, true)
		o.arrives(1, false)
		interrupt(o)
		inTime()
		o.arrives(3, false)
		o.arrives(0, true) // a late repetition of the first keyframe
		o.arrives(4, false)
		if len(o.got) != 2 || len(o.requested) != 1 || o.track.tally.Dropped.Load() == 0 {
			t.Errorf("%s: %d packets before the keyframe, %d requests for it, %d dropped", name, len(o.got), len(o.requested), o.track.tally.Dropped.Load())
		}
		o.arrives(5, true)
		o.arrives(6, false)
		if len(o.got) != 4 || o.got[3].SequenceNumber-o.got[0].SequenceNumber != 3 {
			t.Errorf("%s: the subscriber gets %v", name, o.got)
		}
	}
}

func loopbackSocket(t *testing.T) *transport.Socket {
	socket, err := transport.Listen(transport.Options{ListenIP: netip.MustParseAddr("127.0.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Close() })
	return socket
}

func TestVideoOfAComponentGivesWayIfItCanResume(t *testing.T) {
	for _, c := range []struct {
		name            string
		kind            Kind
		keyFramesBefore int
		want            int64
	}{{"a camera", Video, 2, 2}, {"a file with one keyframe", Video, 1, 0}, {"audio", Audio, 2, 0}} {
		track := newTrack("a", TrackConfig{Kind: c.kind, Codec: "VP8", ClockRate: 90000}, func(int) {})
		track.socket, track.tally, track.shadow = loopbackSocket(t), new(tally.Shard), c.kind == Audio
		track.overload = &overload{socket: track.socket}
		w, frames := NewWriter(track), 0
		first := w.next
		write := func(picture int) {
			frames++
			if err := w.Write(vp8Payload(picture, true, 100), uint32(3000*frames), true); err != nil {
				t.Fatal(err)
			}
		}
		for range c.keyFramesBefore {
			write(0)
		}
		track.overload.until.Store(math.MaxInt64)
		write(4)
		track.overload.until.Store(0)
		write(4)
		write(0)
		write(4)
		if dropped, newest := track.tally.Dropped.Load(), track.variants[0].highest; dropped != c.want || newest != first+uint64(frames-1)-uint64(c.want) {
			t.Errorf("%s: %d of %d frames are dropped, and the last has number %d", c.name, dropped, frames, newest-first)
		}
	}
}
