package roommix

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	ms = time.Millisecond
	// lost is the delay of a packet that never arrives.
	lost = -1
)

// lab is a room on simulated time.
type lab struct {
	*testing.T
	room     *sfu.Room
	decoders Decoders
	tasks    sync.WaitGroup
}

func simulate(t *testing.T, test func(*lab)) {
	t.Helper()
	testkit.Simulate(t, nil, func(t *testing.T) {
		l := &lab{T: t, room: sfupeer.NewLab(t).Room(sfu.RoomOptions{})}
		t.Cleanup(l.tasks.Wait)
		time.Sleep(time.Second)
		test(l)
	})
}

// speaker publishes one audio track.
type speaker struct {
	id       string
	identity sfu.Identity
	member   *sfu.Member
	track    *sfu.Track
	began    time.Time
}

func (s *speaker) Info() sfu.EndpointInfo { return sfu.EndpointInfo{ID: s.id, Identity: s.identity} }
func (s *speaker) Evicted(error)          {}

func (s *speaker) Notify(n sfu.Notice) {
	if joined, ok := n.(sfu.Joined); ok {
		s.member = joined.Member
	}
}

func clean(int) time.Duration { return 0 }

// speak sends a packet every 20 ms from now on, through a network that gives the delay of each.
func (l *lab) speak(id string, packets [][]byte, network func(n int) time.Duration) *speaker {
	l.Helper()
	return l.speakAs(id, sfu.Identity{}, packets, network)
}

func (l *lab) speakAs(id string, identity sfu.Identity, packets [][]byte, network func(n int) time.Duration) *speaker {
	l.Helper()
	s := &speaker{id: id, identity: identity, began: time.Now()}
	if err := l.room.AddEndpoint(s); err != nil {
		l.Fatal(err)
	}
	tracks, err := s.member.Publish(sfu.TrackConfig{ID: id, Kind: sfu.Audio, Codec: "opus", ClockRate: 48000})
	if err != nil {
		l.Fatal(err)
	}
	s.track = tracks[0]
	type arrival struct {
		n  int
		at time.Duration
	}
	var arrivals []arrival
	for n := range packets {
		if delay := network(n); delay != lost {
			arrivals = append(arrivals, arrival{n, time.Duration(n)*Paced + delay})
		}
	}
	slices.SortStableFunc(arrivals, func(a, b arrival) int { return cmp.Compare(a.at, b.at) })
	pool := new(rtp.Pool)
	l.tasks.Go(func() {
		for _, a := range arrivals {
			time.Sleep(a.at - time.Since(s.began))
			p, err := pool.New(rtp.Header{Sequence: uint16(a.n), Timestamp: uint32(a.n * Piece), SSRC: 1}, packets[a.n])
			if err != nil {
				l.Error(err)
				return
			}
			p.Extended, p.Arrival, p.Frame = uint64(1<<16+a.n), s.member.Now(), rtp.Frame{Start: true, KeyFrame: true}
			s.track.Write(0, []*rtp.Packet{p})
			p.Release()
		}
	})
	return s
}

// recorder is a component that keeps its mix. Read it after stop.
type recorder struct {
	component.Kind
	output   Output
	stop     func()
	stall    chan time.Duration // blocks the mix
	rate     int
	channels [2][]int16
	emitted  []time.Time // of each piece
}

// listen takes the tracks of some origins, or all.
func (l *lab) listen(id string, o Output, origins ...string) *recorder {
	r := &recorder{output: o, stall: make(chan time.Duration, 1)}
	ctx, cancel := context.WithCancel(l.Context())
	done := make(chan struct{})
	r.stop = func() { cancel(); <-done }
	l.tasks.Go(func() {
		defer close(done)
		seat := component.NewSeat(component.SeatOptions{ID: id, Type: sfu.TypeSIP, Manual: len(origins) > 0})
		seat.Subscribe(origins)
		if err := seat.Run(ctx, l.room, r, nil); err != nil {
			l.Error(err)
		}
	})
	time.Sleep(Paced)
	return r
}

func (l *lab) phone(id string) *recorder { return l.listen(id, Phone(&l.decoders)) }

func (r *recorder) Run(ctx context.Context, s *component.Seat, _ component.Options) error {
	return Mix(ctx, s, r.output, func(pcm []byte, _ int64) error {
		count := 2
		if len(pcm) == 2*phonePiece {
			count = 1
		}
		for i := range len(pcm) / 2 {
			r.channels[i%count] = append(r.channels[i%count], int16(binary.LittleEndian.Uint16(pcm[2*i:])))
		}
		r.rate, r.emitted = 50*len(pcm)/2/count, append(r.emitted, time.Now())
		if len(r.stall) > 0 {
			time.Sleep(<-r.stall)
		}
		return nil
	})
}

// notes stops the recorder, and finds the packets of a sounds.Scale.
func (r *recorder) notes() []sounds.Note {
	r.stop()
	return sounds.Notes(r.channels[0], r.rate)
}

// delay is the longest time from sending a packet to emitting it, of those that were sent in an interval.
func (r *recorder) delay(s *speaker, notes []sounds.Note, from, to time.Duration) (longest time.Duration) {
	for _, n := range notes {
		if sent := time.Duration(n.Packet) * Paced; from <= sent && sent < to {
			longest = max(longest, r.emitted[n.Sample*50/r.rate].Sub(s.began)-sent)
		}
	}
	return cmp.Or(longest, time.Hour)
}
