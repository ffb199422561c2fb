package trunk

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu/rtp"
)

type testHost struct{ ctx context.Context }

func (h testHost) Context() context.Context { return h.ctx }
func (testHost) Now() int64                 { return time.Now().UnixNano() }
func (testHost) ReadIfLate(int64)           {}

// dispatchBatch passes one packet of each label, and releases them as the media goroutine does.
func dispatchBatch(ws *workers, pool *rtp.Pool, number uint64, labels ...uint32) {
	for i, label := range labels {
		p := pool.Get()
		p.Extended = number
		ws.dispatch(Stream{Label: label}, []*rtp.Packet{p}, i == len(labels)-1)
		p.Release()
	}
}

func TestBusyLaneDelaysNoOther(t *testing.T) {
	const packets = 100
	busy, arrived := make(chan struct{}), [2]chan uint64{make(chan uint64, packets), make(chan uint64, packets)}
	ws := newWorkers(testHost{t.Context()}, new(atomic.Int64), func(s Stream, run []*rtp.Packet) {
		if s.Label == 0 {
			<-busy
		}
		for _, p := range run {
			arrived[s.Label] <- p.Extended
		}
	}, func(err error) { t.Error(err) })
	var pool rtp.Pool
	go func() {
		for number := range uint64(packets) { // a lane's turn to be last must not overtake its queue
			dispatchBatch(ws, &pool, number, uint32(number%2), uint32(1-number%2))
		}
	}()
	for _, label := range []int{1, 0} {
		for want := range uint64(packets) {
			if got := wait.Receive(t, "a packet", arrived[label]); got != want {
				t.Fatalf("label %d: packet %d, want %d", label, got, want)
			}
		}
		if label == 1 {
			close(busy)
		}
	}
}

// The trunk's goroutine must return to its pings, however long a lane takes.
func TestFullLaneDropsVideoAndKeepsAudio(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const surplus, audioLabel = 100, lanes // the lane of the video
		var dropped atomic.Int64
		var video []int64 // -1: a gap
		audio, busy := 0, make(chan struct{})
		ws := newWorkers(testHost{t.Context()}, &dropped, func(s Stream, run []*rtp.Packet) {
			<-busy
			if s.Label == audioLabel {
				audio += len(run)
				return
			}
			if len(run) == 0 {
				video = append(video, -1)
			}
			for _, p := range run {
				video = append(video, int64(p.Extended))
			}
		}, func(err error) { t.Error(err) })
		var pool rtp.Pool
		send := func(label uint32, payloadType uint8, number int) {
			p := pool.Get()
			p.PayloadType, p.Extended = payloadType, uint64(number)
			ws.dispatch(Stream{Label: label}, []*rtp.Packet{p}, false)
			p.Release()
		}
		var want []int64
		for n := range videoQueue {
			send(0, typeVideo, n)
			want = append(want, int64(n))
		}
		for n := range surplus {
			send(0, typeVideo, videoQueue+n)
			send(audioLabel, typeAudio, n)
		}
		close(busy)
		synctest.Wait()
		send(0, typeVideo, 5000)
		synctest.Wait()
		if want = append(want, -1, 5000); !slices.Equal(video, want) || audio != surplus || dropped.Load() != surplus {
			t.Errorf("the video ends with %v; %d audio packets; %d dropped", video[len(video)-3:], audio, dropped.Load())
		}
	})
}

func TestTrunkLeavesSlowDeliveriesToTheLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delivery = 10 * time.Millisecond
		ws := newWorkers(testHost{t.Context()}, new(atomic.Int64), func(Stream, []*rtp.Packet) { time.Sleep(delivery) }, nil)
		var pool rtp.Pool
		dispatchBatch(ws, &pool, 0, 0) // its cost is not known yet
		for number := range uint64(20) {
			began := time.Now()
			dispatchBatch(ws, &pool, number+1, 0)
			if waited := time.Since(began); waited != 0 {
				t.Errorf("packet %d has held the trunk for %v", number, waited)
			}
			time.Sleep(2 * delivery)
		}
	})
}

func TestAudioAndVideoShareNoLane(t *testing.T) {
	kinds, label := map[uint32]bool{}, uint32(0)
	for i := range 1000 {
		video, last := i%7 > 1, label
		label = NextLabel(last, video)
		if was, used := kinds[label%lanes]; label <= last || used && was != video {
			t.Fatalf("label %d follows %d, on a lane that has video: %v", label, last, was)
		}
		kinds[label%lanes] = video
	}
}

// BenchmarkLanes forwards 16 tracks of one relay link to 20 subscribers each, whose cost is their
// encryption. Compare its results for -cpu 1,2,….
func BenchmarkLanes(b *testing.B) {
	block, err := aes.NewCipher(make([]byte, 16))
	must(b, err)
	gcm, err := cipher.NewGCM(block)
	must(b, err)
	var buffers [lanes][1200]byte
	var dropped atomic.Int64
	inFlight := make(chan struct{}, videoQueue/2) // a full lane drops packets, so the sender must wait
	reserve := func(packets int) {
		for range packets {
			inFlight <- struct{}{}
		}
	}
	ws := newWorkers(testHost{b.Context()}, &dropped, func(s Stream, run []*rtp.Packet) {
		buffer := buffers[s.Label][:]
		for range 20 * len(run) {
			gcm.Seal(buffer[:0], buffer[1188:], buffer[:1100], nil)
		}
		for range run {
			<-inFlight
		}
	}, func(err error) { b.Error(err) })
	var pool rtp.Pool
	labels := make([]uint32, 4*lanes)
	for i := range labels {
		labels[i] = uint32(i % lanes)
	}
	for b.Loop() {
		reserve(len(labels))
		dispatchBatch(ws, &pool, 0, labels...)
		if dropped.Load() > 0 {
			b.Fatal("a lane has dropped packets")
		}
	}
	reserve(cap(inFlight)) // all packets are delivered
	b.ReportMetric(float64(b.N*len(labels))/b.Elapsed().Seconds(), "packets/s")
}
