package sfu

import (
	"errors"

	"github.com/fjord-media/fjord/sfu/signal"
)

// poolState is what a report has of a pool, beside its slots. It crosses as JSON: fields may be added,
// but not renamed.
type poolState struct {
	Size    signal.Pool
	Formats poolFormats
	Shown   []signal.ShownTrack
	Ready   bool
}

// state is nil for nil.
func (p *pool) state() *poolState {
	if p == nil {
		return nil
	}
	return &poolState{p.size, p.formats, p.shown, p.ready}
}

// continuePool follows the restoration of the slots.
func (s *session) continuePool(state *poolState) error {
	if state == nil {
		return nil
	}
	if size := state.Size; size.Audio < 1 || size.Video < 0 || size.Audio+size.Video != len(s.slots) || state.Formats == nil {
		return errors.New("the pool does not match its slots")
	}
	s.pool = &pool{session: s, size: state.Size, formats: state.Formats, shown: state.Shown, ready: state.Ready && s.transport != nil}
	return nil
}
