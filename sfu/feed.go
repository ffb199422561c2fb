package sfu

import "github.com/fjord-media/fjord/sfu/internal/forward"

// Feed publishes a track whose packets are made here, such as that of a file or a
// camera. One goroutine at a time may use it.
type Feed struct {
	member *Member
	track  *Track
	writer *forward.Writer
}

// Feed publishes a track to write payloads into. Errors: those of Publish.
func (m *Member) Feed(c TrackConfig) (*Feed, error) {
	tracks, err := m.Publish(c)
	if err != nil {
		return nil, err
	}
	return &Feed{member: m, track: tracks[0], writer: forward.NewWriter(tracks[0])}, nil
}

// Track is the published track.
func (f *Feed) Track() *Track { return f.track }

// Close takes the track back.
func (f *Feed) Close() { f.member.Unpublish(f.track.ID()) }

// Withhold is Close because the publisher has lost a permission.
func (f *Feed) Withhold() { f.member.unpublish(true, f.track.ID()) }

// Restart says that the next packet is of another stream, with unrelated timestamps. Subscribers
// continue from its next keyframe.
func (f *Feed) Restart() { f.writer.Restart() }

// Write publishes a packet. Those of a video frame are forwarded together, with the last one, which
// has the marker (RFC 3551 §4.1). Error: ErrPacketSize.
func (f *Feed) Write(payload []byte, timestamp uint32, marker bool) error {
	return f.writer.Write(payload, timestamp, marker)
}

// SetLevel gives the next packets an audio level in -dBov (RFC 6464), by which they compete for the
// audio slots of pools.
func (f *Feed) SetLevel(level uint8) { f.writer.SetLevel(level) }

// SetSampled says when the media of a timestamp was sampled, in the time of Member.Now. Without it,
// the arrival of packets counts.
func (f *Feed) SetSampled(timestamp uint32, at int64) { f.writer.SetSampled(timestamp, at) }

// Now is the node's monotonic time in nanoseconds, by which media is sampled.
func (m *Member) Now() int64 { return m.room.engine.socket.Now() }
