package component

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu"
)

// peerRules are those of an endpoint that is a peer. Their lock comes before the room's.
type peerRules struct {
	current atomic.Pointer[sfu.Rules] // nil: the endpoint is a component's

	mu    sync.Mutex
	feeds []*sfu.Feed
}

// SetRules makes the endpoint obey a peer's permissions and mutes, without the help of its Kind. The first
// call precedes Run.
func (s *Seat) SetRules(r sfu.Rules) {
	s.rules.mu.Lock()
	defer s.rules.mu.Unlock()
	s.rules.current.Store(&r)
	s.rules.feeds = slices.DeleteFunc(s.rules.feeds, func(f *sfu.Feed) bool {
		err := f.Enforce(r)
		if err != nil && !errors.Is(err, sfu.ErrClosed) {
			s.log.Warn("track not published", "error", err)
		}
		return errors.Is(err, sfu.ErrClosed)
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.change()
}

func (p *peerRules) publish(m *sfu.Member, c sfu.TrackConfig) (*sfu.Feed, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.current.Load()
	if r == nil {
		return m.Feed(c)
	}
	f, err := m.FeedUnder(*r, c)
	if err != nil {
		return nil, err
	}
	p.feeds = append(p.feeds, f)
	return f, nil
}

// allows reports whether the backend lets the endpoint have a track.
func (p *peerRules) allows(t *sfu.Track) bool {
	r := p.current.Load()
	return r == nil || r.Permissions.Subscribe && (t.Config().Encrypted || r.Receives(t))
}

// subject is the name by which publishers allow the endpoint.
func (p *peerRules) subject() string {
	if r := p.current.Load(); r != nil {
		return r.Identity.Subject
	}
	return ""
}
