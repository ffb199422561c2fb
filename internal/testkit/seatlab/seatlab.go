// Package seatlab runs a component in a room whose sources send media on a simulated clock.
package seatlab

import (
	"cmp"
	"context"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// Limit is for what takes a second or so on a quiet machine.
const Limit = 40 * time.Second

// Room is a room with the ID "r".
type Room struct {
	t     *testing.T
	media *sfu.Room
}

// NewRoom makes a room that ends with the test.
func NewRoom(t *testing.T) *Room {
	t.Helper()
	media, err := sfupeer.NewLab(t).Engine.NewRoom(sfu.RoomOptions{ID: "r"})
	if err != nil {
		t.Fatal(err)
	}
	return &Room{t, media}
}

// Component is a running component.
type Component struct {
	Seat *component.Seat
	Done chan struct{} // closed when it has ended

	cancel     func()
	err        error
	properties sync.Map
}

// Start adds a component, and returns when it is in the room.
func (r *Room) Start(id string, k component.Kind, o component.Options) *Component {
	r.t.Helper()
	return r.StartWith(component.SeatOptions{ID: id}, k, o)
}

// StartWith is Start for a component that may continue an earlier run.
func (r *Room) StartWith(seat component.SeatOptions, k component.Kind, o component.Options) *Component {
	r.t.Helper()
	group := run.NewGroup(context.Background(), "seatlab", nil)
	c := &Component{Done: make(chan struct{}), cancel: group.Stop}
	seat.Room, seat.Type, seat.Set = cmp.Or(seat.Room, "r"), "test", func(name string, v any) { c.properties.Store(name, v) }
	c.Seat = component.NewSeat(seat)
	group.Go(seat.ID, func(ctx context.Context) error {
		defer close(c.Done)
		c.err = c.Seat.Run(ctx, r.media, k, o)
		return nil
	})
	r.t.Cleanup(func() { _ = c.Stop() })
	testkit.Within(r.t, Limit, "the component is in the room", func() bool { return c.Seat.Now() != 0 })
	return c
}

// Stop ends the component, and returns its crash if it had one.
func (c *Component) Stop() error {
	c.cancel()
	<-c.Done
	return c.err
}

// Property is the value that the component has last set.
func (c *Component) Property(name string) any {
	v, _ := c.properties.Load(name)
	return v
}

type idle struct{}

func (idle) Check(component.Options) (map[string]any, error) { return nil, nil }

func (idle) Run(ctx context.Context, _ *component.Seat, _ component.Options) error {
	<-ctx.Done()
	return nil
}

// Source publishes an H.264 and an Opus track.
type Source struct {
	*Component
	t     *testing.T
	video *accessunit.H264
	audio *sfu.Feed
	zero  int64
}

// NewSource adds a source whose clock is at 0 now.
func (r *Room) NewSource(id string) *Source {
	r.t.Helper()
	s := &Source{Component: r.Start(id, idle{}, nil), t: r.t}
	s.zero = s.Seat.Now()
	video, err := s.Seat.Publish(sfu.TrackConfig{Kind: sfu.Video, Codec: "H264", ClockRate: 90000, FMTP: accessunit.FMTP})
	s.check(err)
	s.video, err = accessunit.NewH264(video, component.NewProblems(s.Seat))
	s.check(err)
	s.audio, err = s.Seat.Publish(sfu.TrackConfig{Kind: sfu.Audio, Codec: "opus", ClockRate: 48000})
	s.check(err)
	video.SetSampled(0, s.zero)
	s.audio.SetSampled(0, s.zero)
	return s
}

func (s *Source) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// Elapsed is the real time since the source's clock was at 0.
func (s *Source) Elapsed() time.Duration { return time.Duration(s.Seat.Now() - s.zero) }

// AwaitTaps returns when both tracks have a subscriber.
func (s *Source) AwaitTaps() {
	s.t.Helper()
	testkit.Within(s.t, Limit, "both tracks are read", func() bool {
		return s.audio.Track().Subscribers() > 0 && s.video.Feed.Track().Subscribers() > 0
	})
}

// Frame sends an access unit that was sampled at a time.
func (s *Source) Frame(at time.Duration, unit [][]byte) {
	s.t.Helper()
	s.check(s.video.Write(unit, uint32(at.Milliseconds()*90)))
}

// CloseVideo unpublishes the video track.
func (s *Source) CloseVideo() { s.video.Feed.Close() }

// Audio sends 20 ms packets of Opus silence for an interval, all at once.
func (s *Source) Audio(from, to time.Duration) {
	s.t.Helper()
	for at := from; at < to; at += 20 * time.Millisecond {
		s.check(s.audio.Write([]byte{0xf8, 0xff, 0xfe}, uint32(at.Milliseconds()*48), false))
	}
}

// Speak sends an Opus packet that was sampled at a time.
func (s *Source) Speak(at time.Duration, packet []byte) {
	s.t.Helper()
	s.check(s.audio.Write(packet, uint32(at.Milliseconds()*48), false))
}

// Keyframe is an access unit of 640x360 whose parameter sets are valid. Its slice is not.
func Keyframe() [][]byte {
	sps := []byte{0x67, 0x42, 0xc0, 0x1e, 0xdc, 0x0a, 0x02, 0xff, 0x97, 0x01, 0x10, 0x00, 0x00, 0x03, 0x00, 0x10, 0x00, 0x00, 0x03, 0x00, 0x40, 0xf1, 0x62, 0xf8}
	return [][]byte{sps, {0x68, 0xcb, 0x83, 0xcb, 0x20}, {0x65, 0x88, 0x84, 0x21}}
}

// DamagedKeyframe has an SPS that ends early.
func DamagedKeyframe() [][]byte {
	unit := Keyframe()
	unit[0] = []byte{0x67, 0x42, 0xc0, 0x1e, 0x00}
	return unit
}
