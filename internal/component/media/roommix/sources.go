package roommix

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/sfu"
)

// sources are the audio tracks of a mix. Their packets are decoded just before each period is
// mixed: waking for each packet would cost about as much as decoding it.
type sources struct {
	seat    *component.Seat
	output  Output
	mixer   *sound.Mixer
	changed <-chan struct{}
	known   []*sfu.Track
	open    []source
}

// source adds one track to a mixer.
type source interface {
	track() *sfu.Track
	// receive takes the packets that have arrived, without waiting.
	receive()
	// stop ends the wait for missing packets, and for further ones.
	stop()
	// lacks reports whether audio from before a time may still arrive.
	lacks(until int64) bool
	// mix adds the audio before a time. It returns io.EOF after the last.
	mix(until int64) error
	close()
}

func newSources(s *component.Seat, o Output, mixer *sound.Mixer) *sources {
	changed := make(chan struct{})
	close(changed)
	return &sources{seat: s, output: o, mixer: mixer, changed: changed}
}

// receive takes the packets that have arrived, also those of new tracks.
func (s *sources) receive() (err error) {
	select {
	case <-s.changed:
		err = s.subscribe()
	default:
	}
	for _, from := range s.open {
		from.receive()
	}
	return err
}

// receiveLast also takes the packets that wait behind a gap. Their time is known only once they are read.
func (s *sources) receiveLast() error {
	err := s.receive()
	for _, from := range s.open {
		from.stop()
		from.receive()
	}
	return err
}

func (s *sources) lack(until int64) bool {
	return slices.ContainsFunc(s.open, func(from source) bool { return from.lacks(until) })
}

// decode adds the audio before a time to the mixer.
func (s *sources) decode(until int64) (err error) {
	s.open = slices.DeleteFunc(s.open, func(from source) bool {
		switch failure := from.mix(until); {
		case errors.Is(failure, io.EOF):
			from.close()
			return true
		case failure != nil:
			err = fmt.Errorf("audio of %s: %w", from.track().Owner(), failure)
		}
		return false
	})
	return err
}

func (s *sources) subscribe() error {
	before := s.known
	s.known, s.changed = s.seat.Tracks()
	s.open = slices.DeleteFunc(s.open, func(from source) bool {
		t := from.track()
		refused := !slices.Contains(s.known, t) && s.seat.Refusal(t) != nil // one that has ended plays to its end
		if refused {
			from.close()
		}
		return refused
	})
	for _, t := range s.known {
		reads := func(from source) bool { return from.track() == t }
		if t.Kind() != sfu.Audio || slices.Contains(before, t) || slices.ContainsFunc(s.open, reads) {
			continue
		}
		from, err := s.newSource(t)
		if err != nil {
			return err
		}
		s.open = append(s.open, from)
	}
	return nil
}

func (s *sources) newSource(t *sfu.Track) (source, error) {
	if s.output.shared != nil {
		return s.output.shared.open(s.seat, t, s.output, s.mixer)
	}
	decoder, err := sound.NewDecoder()
	if err != nil {
		return nil, err
	}
	v := voice{decoder: decoder, mixer: s.mixer, side: sideOfChannel(s.seat.Selector.Channel(t))}
	if s.output.dualChannel {
		v.side = sideOf(s.seat.Identity(t.Owner()))
	}
	return newReader(s.seat, t, s.output, v), nil
}

func (s *sources) close() {
	for _, from := range s.open {
		from.close()
	}
}
