package endpoint

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/sfu"
)

// maxDrift is the ratio by which the clocks of two nodes may differ.
const maxDrift = 10_000

// Bridge carries tracks between two endpoints on different nodes, for a room that does not span nodes.
// One endpoint is the participant's in its room. The other shares a private room with the participant's Kind.
type Bridge struct {
	Seat *component.Seat
	Send func(frame []byte)

	mu    sync.Mutex
	feeds map[uint32]*component.Voice
	// offset is this node's clock minus the other's, by the frame with the least delay.
	offset, measured int64
}

// Run sends the endpoint's tracks until ctx is done. From the participant's room, it sends only audio.
func (b *Bridge) Run(ctx context.Context, fromRoom bool) {
	var readers component.Readers
	for key := uint32(0); ; {
		tracks, changed := b.Seat.Tracks()
		readers.Follow(tracks, b.Seat.Permits, func(t *sfu.Track) *sfu.Tap {
			if fromRoom && t.Kind() != sfu.Audio {
				return nil
			}
			key++
			c := t.Config()
			change := trackChange{key, sfu.TrackInfo{ID: c.ID, Kind: c.Kind, Codec: c.Codec, Source: c.Source, Metadata: t.Metadata()}, c.ClockRate, c.FMTP}
			if fromRoom { // ids are unique only for each owner
				change.Info.ID = fmt.Sprint(key)
			}
			tap := b.Seat.Tap(t, timeline.Live)
			if !b.Seat.Go("bridge", func(context.Context) error { b.sendTrack(ctx, tap, change); return nil }) {
				tap.Close()
			}
			return tap
		})
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

func (b *Bridge) sendTrack(ctx context.Context, tap *sfu.Tap, change trackChange) {
	defer tap.Close()
	b.Send(Control{Track: &change}.Encode())
	defer b.Send(Control{Track: &trackChange{Key: change.Key}}.Encode())
	var stream component.Stream
	for {
		media, err := tap.Read(ctx)
		if err != nil {
			return
		}
		for _, m := range media {
			p, t, now := m.Packet, tap.Track(), b.Seat.Now()
			h := mediaHeader{
				Kind: mediaFrame, Key: change.Key, Timestamp: p.Timestamp, Marker: p.Marker, Restart: component.StreamOf(m) != stream || m.Fresh && t.Kind() == sfu.Video,
				Sent: now, Age: time.Duration(now - m.Sampled), Reported: m.Reported,
			}
			stream = component.StreamOf(m)
			h.Level, h.HasLevel = t.FeedLevel()
			frame, _ := binary.Append(make([]byte, 0, binary.Size(h)+len(p.Payload())), binary.BigEndian, h) // of a fixed size
			b.Send(append(frame, p.Payload()...))
		}
	}
}

// Receive takes a frame of the other side, and returns what it has beside tracks.
func (b *Bridge) Receive(frame []byte) (c Control, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(frame) > 0 && frame[0] == mediaFrame {
		return c, b.write(frame)
	}
	if err = json.Unmarshal(frame, &c); err != nil || c.Track == nil {
		return c, err
	}
	if old := b.feeds[c.Track.Key]; old != nil {
		old.Close()
		delete(b.feeds, c.Track.Key)
	}
	if c.Track.Info.Kind == "" {
		return c, nil
	}
	feed, err := b.Seat.Publish(sfu.TrackConfig{TrackInfo: c.Track.Info, ClockRate: c.Track.ClockRate, FMTP: c.Track.FMTP})
	if b.feeds == nil {
		b.feeds, b.offset = map[uint32]*component.Voice{}, math.MaxInt64/2
	}
	if err == nil {
		b.feeds[c.Track.Key] = &component.Voice{Feed: feed}
	}
	return c, err
}

func (b *Bridge) write(frame []byte) error {
	var h mediaHeader
	size, err := binary.Decode(frame, binary.BigEndian, &h)
	feed := b.feeds[h.Key]
	if err != nil || feed == nil { // its failure to publish has been reported
		return err
	}
	now := b.Seat.Now()
	b.offset, b.measured = min(b.offset+(now-b.measured)/maxDrift, now-h.Sent), now
	if h.Restart {
		feed.Restart()
	}
	if h.Reported {
		feed.SetSampled(h.Timestamp, h.Sent+b.offset-int64(h.Age))
	}
	if h.HasLevel {
		feed.NoteLevel(h.Level, h.Timestamp)
	}
	return feed.Write(frame[size:], h.Timestamp, h.Marker)
}
