package forward

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit/race"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// plainSink notes the numbers of its packets.
type plainSink struct {
	got    []uint64
	before func()
}

func (s *plainSink) Forward(_ int, batch []*rtp.Packet) {
	if s.before != nil {
		s.before()
	}
	for _, p := range batch {
		s.got = append(s.got, p.Extended)
	}
}

func (*plainSink) Ended() {}

type batchSink struct{ plainSink }

func (s *batchSink) forward(variant int, batch []*rtp.Packet, _ *transport.Batch) {
	s.Forward(variant, batch)
}

// sharedTrack is an audio track with three workers. write publishes its next packet.
func sharedTrack(t *testing.T) (track *Track, write func()) {
	track = newTrack("a", TrackConfig{Kind: Audio}, func(int) {})
	track.workers = make(fanOutWorkers)
	tasks := run.NewGroup(t.Context(), "test", nil)
	t.Cleanup(func() { _ = tasks.StopAndWait(context.Background()) })
	for range 3 {
		tasks.Go("fan-out", track.workers.work)
	}
	var pool rtp.Pool
	batch, next := make([]*rtp.Packet, 1), uint64(0)
	return track, func() {
		p := pool.Fit(1)
		next++
		p.Extended, batch[0] = next, p
		track.Write(0, batch)
		p.Release()
	}
}

func TestSharedFanOutKeepsOrder(t *testing.T) {
	track, write := sharedTrack(t)
	var sinks []*plainSink
	for i := range 5*subscribersPerCore + 3 {
		s := &batchSink{plainSink{before: runtime.Gosched}}
		if sinks = append(sinks, &s.plainSink); i%50 == 0 {
			track.Subscribe(&s.plainSink)
		} else {
			track.Subscribe(s)
		}
		if i%70 == 0 {
			track.Subscribe(&batchSink{plainSink{before: func() { panic("one subscriber") }}})
		}
	}
	var want []uint64
	for n := range uint64(50) {
		write()
		want = append(want, n+1)
	}
	for i, s := range sinks {
		if !slices.Equal(s.got, want) {
			t.Fatalf("subscriber %d got %v", i, s.got)
		}
	}
	if n := track.Subscribers(); n != len(sinks) {
		t.Errorf("%d subscribers are left, want the %d that did not panic", n, len(sinks))
	}
}

func TestOnlyLargeFanOutIsShared(t *testing.T) {
	track, write := sharedTrack(t)
	var inside atomic.Int32
	var shared atomic.Bool
	subscribe := func() {
		track.Subscribe(&batchSink{plainSink{before: func() {
			if inside.Add(1) > 1 {
				shared.Store(true)
			}
			runtime.Gosched()
			inside.Add(-1)
		}}})
	}
	for range 2*subscribersPerCore - 1 {
		subscribe()
	}
	for range 20 {
		write()
	}
	if shared.Load() {
		t.Fatal("a small list was shared")
	}
	subscribe()
	wait.For(t, "two subscribers are served at once", func() bool { write(); return shared.Load() })
}

func TestSharedFanOutAllocatesNothing(t *testing.T) {
	track, write := sharedTrack(t)
	const packets = 500
	for range 4 * subscribersPerCore {
		track.Subscribe(&batchSink{plainSink{got: make([]uint64, 0, packets+1)}})
	}
	if n := testing.AllocsPerRun(packets, write); n > float64(race.Size(0, 2)) { // the race detector makes pools forget
		t.Errorf("%v allocations per packet", n)
	}
}

// encrypting is a subscription without a socket.
type encrypting struct {
	*downTrack
	route transport.Route
}

func (e *encrypting) forward(_ int, batch []*rtp.Packet, out *transport.Batch) {
	out.Begin(&e.route)
	for _, p := range batch {
		e.add(p, out)
	}
	out.Begin(&e.route) // nothing is sent
}

// BenchmarkFanOut encrypts a packet for 1,000 subscribers. Compare -cpu 1,2.
func BenchmarkFanOut(b *testing.B) {
	tasks := run.NewGroup(b.Context(), "bench", nil)
	defer func() { _ = tasks.StopAndWait(context.Background()) }()
	track := newTrack("a", TrackConfig{Kind: Video, Codec: "VP8", ClockRate: 90000}, func(int) {})
	track.workers = startFanOutWorkers(tasks)
	var pool rtp.Pool
	packet := func(n int) *rtp.Packet {
		p := vp8Packet(b, &pool, uint16(n), uint32(3000*n), uint16(n), n == 0, true)
		p.Extended = 1<<16 + uint64(n)
		return p
	}
	for range 1000 {
		d := testDownTrack(b, track)
		d.begun(0, packet(0))
		track.Subscribe(&encrypting{downTrack: d})
	}
	b.ResetTimer()
	for n := range b.N {
		p := packet(n)
		track.Write(0, []*rtp.Packet{p})
		p.Release()
	}
}
