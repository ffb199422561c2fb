// Package roommix mixes the sound of a room for those who take one track of it: players of
// streams, and phones.
package roommix

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/sound"
	"github.com/fjord-media/fjord/sfu"
)

// Delay is how long sound is waited for before it is mixed.
const Delay = 200 * time.Millisecond

// Piece is how many frames (samples of each channel) are mixed at a time: 20 ms.
const Piece = sound.Rate / 50

// Frame is the frame that is heard at a time on the node's clock, and Time the reverse.
func Frame(at int64) int64 { return at / 1000 * sound.Rate / 1_000_000 }

// Time is when a frame is heard, in the node's monotonic nanoseconds.
func Time(frame int64) int64 { return frame * 1_000_000 / sound.Rate * 1000 }

// Mix gives the sound of a seat's tracks to emit, piece by piece and in real time: 16-bit
// little-endian stereo, silence if there is none. frame is that of its first sample; it jumps
// when this process did not run for a while. It returns when ctx is done, or with emit's error.
func Mix(ctx context.Context, s *component.Seat, emit func(pcm []byte, frame int64) error) error {
	next := Frame(s.Now())
	mixer := sound.NewMixer(next)
	s.Go("listen", func(context.Context) error { return listen(ctx, s, mixer) })
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	pcm := make([]byte, Piece*4)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		due := Frame(s.Now() - int64(Delay))
		if due-next > sound.Rate { // this process did not run
			next = due
			mixer.Skip(due)
		}
		for ; next+Piece <= due; next += Piece {
			mixer.Read(pcm)
			if err := emit(pcm, next); err != nil {
				return err
			}
		}
	}
}

// listen has each sound of the room decoded, on a goroutine of its own.
func listen(ctx context.Context, s *component.Seat, mixer *sound.Mixer) error {
	heard := map[*sfu.Track]bool{}
	for {
		tracks, changed := s.Tracks()
		for _, t := range tracks {
			if t.Kind() == sfu.Audio && !heard[t] {
				heard[t] = true
				s.Go("decoder", func(context.Context) error { return decode(ctx, s, t, mixer) })
			}
		}
		for t := range heard {
			if !slices.Contains(tracks, t) {
				delete(heard, t)
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// decode decodes a track into the mixer, until it ends.
func decode(ctx context.Context, s *component.Seat, track *sfu.Track, mixer *sound.Mixer) error {
	decoder, err := sound.NewDecoder()
	if err != nil {
		return err
	}
	tap := track.Tap(sfu.TapOptions{Packets: 256, Reorder: 60 * time.Millisecond})
	defer tap.Close()
	source := mixer.NewSource()
	for {
		media, err := tap.Read(ctx)
		if errors.Is(err, io.EOF) || ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("audio of %s: %w", track.Owner(), err)
		}
		for _, m := range media {
			pcm, err := decoder.Decode(m.Packet.Payload())
			if err != nil {
				s.Log().Debug("audio cannot be decoded", "track_id", track.ID(), "reason", err)
				continue
			}
			source.Write(Frame(m.Sampled), pcm)
		}
	}
}
