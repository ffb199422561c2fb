// Package roommix mixes the sound of a room for those who take one track of it: players of
// streams, and phones.
package roommix

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// Delay is how long sound is waited for before it is mixed.
const Delay = 200 * time.Millisecond

// Piece is how many frames (samples of each channel) are mixed at a time: 20 ms.
const Piece = sound.Rate / 50

// The periods at which Mix wakes.
const (
	// Paced gives each piece when it is due.
	Paced = time.Second * Piece / sound.Rate
	// Batched gives four at once, which take less CPU time to decode and encode.
	Batched = 4 * Paced
	// Deferred gives eight at once, for outputs whose viewers are seconds behind anyway.
	Deferred = 8 * Paced
)

const (
	// After a stall of the process of minStall to maxStall frames, the mix waits stallWait for the
	// packets that are still in the socket's buffer. It skips a longer stall.
	minStall  = sound.Rate / 10
	maxStall  = sound.MixerFrames - sound.Rate/2
	stallWait = 100 * time.Millisecond
)

// Frame is the frame that is heard at a time on the node's clock, and Time the reverse.
func Frame(at int64) int64 { return at / 1000 * sound.Rate / 1_000_000 }

// Time is when a frame is heard, in the node's monotonic nanoseconds.
func Time(frame int64) int64 { return frame * 1_000_000 / sound.Rate * 1000 }

// Mix gives the audio of an endpoint's tracks to emit, the pieces that are due in each period: 16-bit
// little-endian stereo, silence if there is none. frame is that of its first sample; it jumps
// when this process did not run for a while. It returns when ctx is done, or with emit's error.
func Mix(ctx context.Context, s *component.Seat, period time.Duration, emit func(pcm []byte, frame int64) error) error {
	next := Frame(s.Now())
	mixer := sound.NewMixer(next)
	sources := newSources(s, mixer)
	defer sources.close()
	tick := time.NewTicker(period)
	defer tick.Stop()
	pcm := make([]byte, Piece*4)
	waited := false
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		due := Frame(s.Now() - int64(Delay))
		switch {
		case due-next > maxStall:
			s.Log().Warn("the audio mix has a gap because the server stalled", "seconds", float64(due-next)/sound.Rate)
			next = due
			mixer.Skip(due)
		case due-next > minStall+Frame(int64(period-Paced)) && !waited:
			waited = true
			tick.Reset(stallWait)
			continue
		}
		if waited {
			waited = false
			tick.Reset(period)
		}
		if err := sources.decode(); err != nil {
			return err
		}
		for ; next+Piece <= due; next += Piece {
			mixer.Read(pcm)
			if err := emit(pcm, next); err != nil {
				return err
			}
		}
	}
}
