package roommix

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/sfu"
)

// sources are the audio tracks of a mix. Their packets are decoded just before each period is
// mixed: waking for each packet would cost about as much as decoding it.
type sources struct {
	seat    *component.Seat
	mixer   *sound.Mixer
	changed <-chan struct{}
	known   []*sfu.Track
	open    []source
}

type source struct {
	input *component.Input
	voice *voice
}

func newSources(s *component.Seat, mixer *sound.Mixer) *sources {
	changed := make(chan struct{})
	close(changed)
	return &sources{seat: s, mixer: mixer, changed: changed}
}

// decode adds the packets that have arrived to the mixer. It does not wait.
func (s *sources) decode() (err error) {
	select {
	case <-s.changed:
		err = s.subscribe()
	default:
	}
	s.open = slices.DeleteFunc(s.open, func(from source) bool {
		switch failure := s.decodeSource(from); {
		case errors.Is(failure, io.EOF):
			from.input.Close()
			return true
		case failure != nil:
			err = fmt.Errorf("audio of %s: %w", from.input.Track().Owner(), failure)
		}
		return false
	})
	return err
}

func (s *sources) subscribe() error {
	before := s.known
	s.known, s.changed = s.seat.Tracks()
	s.open = slices.DeleteFunc(s.open, func(from source) bool {
		t := from.input.Track()
		refused := !slices.Contains(s.known, t) && s.seat.Refusal(t) != nil // one that has ended plays to its end
		if refused {
			from.input.Close()
		}
		return refused
	})
	for _, t := range s.known {
		reads := func(from source) bool { return from.input.Track() == t }
		if t.Kind() != sfu.Audio || slices.Contains(before, t) || slices.ContainsFunc(s.open, reads) {
			continue
		}
		decoder, err := sound.NewDecoder()
		if err != nil {
			return err
		}
		s.open = append(s.open, source{s.seat.Open(t, timeline.Live), &voice{decoder: decoder, mixer: s.mixer}})
	}
	return nil
}

func (s *sources) decodeSource(from source) error {
	frames, err := from.input.Poll()
	for _, f := range frames {
		switch err := from.voice.add(f.At, f.Data); {
		case errors.Is(err, errLate):
			from.input.CountLate()
		case err != nil:
			s.seat.Log().Debug("audio cannot be decoded", "track_id", from.input.Track().ID(), "reason", err)
		}
	}
	return err
}

func (s *sources) close() {
	for _, from := range s.open {
		from.input.Close()
	}
}
