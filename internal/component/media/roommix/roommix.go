// Package roommix mixes the audio of a room for the outputs that take one track of it: streams,
// recordings and phones. Each chooses with an Output how long the mix waits for late packets.
package roommix

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// Piece is how many frames (samples of each channel) at sound.Rate are mixed at a time: 20 ms.
const Piece = sound.Rate / 50

const (
	// After a stall of the process of more than minStall, the mix waits stallWait for the packets
	// that are still in the socket's buffer.
	minStall  = 100 * time.Millisecond
	stallWait = 100 * time.Millisecond
)

// Frame is the frame that is heard at a time on the node's clock, and Time the reverse.
func Frame(at int64) int64 { return at / 1000 * sound.Rate / 1_000_000 }

// Time is when a frame is heard, in the node's monotonic nanoseconds.
func Time(frame int64) int64 { return frame * 1_000_000 / sound.Rate * 1000 }

// frameOf is Frame at the rate of a mixer.
func frameOf(m *sound.Mixer, at int64) int64 { return Frame(at) / int64(sound.Rate/m.Rate()) }

// position is the time of the frame that a mixer gives next.
func position(m *sound.Mixer) int64 { return Time(m.Position() * int64(sound.Rate/m.Rate())) }

// Mix gives the audio of an endpoint's tracks to emit, in pieces of 20 ms: 16-bit little-endian
// samples, silence if there is none. frame is that of the first sample, at the output's rate; it
// jumps when this process did not run for a while. Mix returns when ctx is done, or with emit's error.
// A Broadcast and a File first get the audio that has arrived until then.
func Mix(ctx context.Context, s *component.Seat, o Output, emit func(pcm []byte, frame int64) error) error {
	mixer, pcm := o.newMixer(s.Now())
	sources := newSources(s, o, mixer)
	defer sources.close()
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	sleep := func(d time.Duration) bool {
		if d > 0 {
			timer.Reset(d)
			select {
			case <-ctx.Done():
			case <-timer.C:
			}
		}
		return ctx.Err() == nil
	}
	mix := func(length time.Duration) error {
		err := sources.decode(position(mixer) + int64(length))
		for ; err == nil && length > 0; length -= Paced {
			frame := mixer.Position()
			mixer.Read(pcm)
			err = emit(pcm, frame)
		}
		return err
	}
	overdue := func() time.Duration { return time.Duration(s.Now()-position(mixer)) - o.period - o.wait }
	for stalled := false; sleep(min(-overdue(), o.period)); {
		if err := sources.receive(); err != nil { // also before the first piece, because video follows the clock of its audio
			return err
		}
		behind := overdue()
		switch {
		case behind < 0:
			continue
		case behind < o.grace && sources.lack(position(mixer)+int64(o.period)):
			sleep(min(Paced, o.grace-behind))
			continue
		case behind > o.grace+o.backlog:
			s.Log().Warn("the audio mix has a gap because the server stalled", "seconds", behind.Seconds())
			mixer.Skip(mixer.Position() + int64((behind-o.grace)/Paced)*int64(mixer.Rate()/50))
		case behind > o.grace+minStall && !stalled:
			stalled = true
			sleep(stallWait)
			continue
		}
		stalled = behind > o.grace+minStall
		if o.shared != nil { // other outputs may be late because of a disk or a network
			s.Lateness().Note(behind)
		}
		if err := mix(o.period); err != nil {
			return err
		}
	}
	if o.grace == 0 {
		return nil
	}
	err := sources.receiveLast()
	for end := min(s.Now(), position(mixer)+int64(o.wait+o.grace+o.backlog)); err == nil && position(mixer) < end; {
		err = mix(Paced)
	}
	return err
}
