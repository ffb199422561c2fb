package sfu

import (
	"sync"
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// Feed publishes a track whose packets are made here, such as that of a file or a
// camera. One goroutine at a time may use it, beside those that call Enforce.
type Feed struct {
	member *Member
	config TrackConfig
	output atomic.Pointer[feedOutput]
	paused bool // Write has dropped the previous packet

	mu     sync.Mutex
	closed bool
}

// feedOutput is replaced when a permission withholds the track or returns it.
type feedOutput struct {
	track    *Track
	writer   *forward.Writer
	withheld bool
}

// Feed publishes a track to write payloads into. Errors: those of Publish.
func (m *Member) Feed(c TrackConfig) (*Feed, error) {
	f := &Feed{member: m, config: c}
	if err := f.publish(c); err != nil {
		return nil, err
	}
	return f, nil
}

// FeedUnder is Feed for a peer, whose rules may mute or withhold the track from its start.
func (m *Member) FeedUnder(r Rules, c TrackConfig) (*Feed, error) {
	f, unpublished := &Feed{member: m, config: c}, m.room.engine.media.NewTrack("", c, false, func(int) {})
	forward.Close(unpublished)
	f.output.Store(&feedOutput{unpublished, forward.NewWriter(unpublished), true})
	return f, f.Enforce(r)
}

func (f *Feed) publish(c TrackConfig) error {
	tracks, err := f.member.Publish(c)
	if err == nil {
		f.output.Store(&feedOutput{track: tracks[0], writer: forward.NewWriter(tracks[0])})
	}
	return err
}

// Enforce mutes, withholds or publishes the track as a peer's rules say. Write drops packets
// meanwhile. Errors: those of Publish, and ErrClosed after Close.
func (f *Feed) Enforce(r Rules) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	c, o := f.config, f.output.Load()
	if r.Mutes(c.TrackInfo) {
		c.MutedBy = MutedByServer
	}
	switch permitted := r.Permits(c.TrackInfo); {
	case f.closed:
		return ErrClosed
	case permitted && o.withheld:
		return f.publish(c)
	case permitted:
		f.member.MuteTrack(c.ID, c.MutedBy)
	case !o.withheld:
		f.output.Store(&feedOutput{o.track, o.writer, true})
		f.member.unpublish(true, c.ID)
	}
	return nil
}

// Track is the published track.
func (f *Feed) Track() *Track { return f.output.Load().track }

// Close takes the track back.
func (f *Feed) Close() { f.end(false) }

// Withhold is Close because the publisher has lost a permission.
func (f *Feed) Withhold() { f.end(true) }

func (f *Feed) end(withheld bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	f.member.unpublish(withheld, f.config.ID)
}

// Restart says that the next packet is of another stream, with unrelated timestamps. Subscribers
// continue from its next keyframe.
func (f *Feed) Restart() { f.output.Load().writer.Restart() }

// Write publishes a packet, unless the track is muted. Those of a video frame are forwarded together,
// with the last one, which has the marker (RFC 3551 §4.1). Error: forward.ErrPacketSize.
func (f *Feed) Write(payload []byte, timestamp uint32, marker bool) error {
	o := f.output.Load()
	if o.withheld || o.track.MutedBy() != "" {
		f.paused = true
		return nil
	}
	if f.paused && f.config.Kind == Video {
		o.writer.Restart()
	}
	f.paused = false
	return o.writer.Write(payload, timestamp, marker)
}

// SetLevel gives the next packets an audio level in -dBov (RFC 6464), by which they compete for the
// audio slots of pools.
func (f *Feed) SetLevel(level uint8) { f.output.Load().writer.SetLevel(level) }

// SetSampled says when the media of a timestamp was sampled, in the time of Member.Now. Without it,
// the arrival of packets counts.
func (f *Feed) SetSampled(timestamp uint32, at int64) {
	f.output.Load().writer.SetSampled(timestamp, at)
}

// Now is the node's monotonic time in nanoseconds, by which media is sampled.
func (m *Member) Now() int64 { return m.room.engine.socket.Now() }
