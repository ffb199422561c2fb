package mediaclient

import "context"

// Dial is the step of a Session before it opens a websocket; see PauseAt.
const Dial = "dial"

// Resume is the step between the authentication of a later websocket and its first event.
const Resume = "resume"

// Pause holds a Session at a step. Its media continue.
type Pause struct {
	reached, released chan struct{}
}

// PauseAt holds the session once: before it handles the next media event of a type, or at Dial or Resume.
func (s *Session) PauseAt(step string) *Pause {
	p := &Pause{make(chan struct{}), make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pauses[step] = p
	return p
}

// Reached reports whether the session has got to the step.
func (p *Pause) Reached() bool {
	select {
	case <-p.reached:
		return true
	default:
		return false
	}
}

// Release lets the session continue.
func (p *Pause) Release() { close(p.released) }

func (s *Session) pass(ctx context.Context, step string) {
	s.mu.Lock()
	p := s.pauses[step]
	delete(s.pauses, step)
	s.mu.Unlock()
	if p == nil {
		return
	}
	close(p.reached)
	select {
	case <-p.released:
	case <-ctx.Done():
	}
}
