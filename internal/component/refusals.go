package component

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/fjord-media/fjord/sfu"
)

var (
	errEncrypted = errors.New("it is encrypted end to end")
	errAudience  = errors.New("its publisher does not allow this subscriber")
)

// Refusal says why Tracks leaves a track out, or is nil. A publisher cannot exclude recordings and
// streams, because the backend has ordered them.
func (s *Seat) Refusal(t *sfu.Track) error {
	rules := sfu.Rules{Permissions: sfu.DefaultPermissions(), Identity: sfu.Identity{Subject: cmp.Or(s.rules.subject(), s.options.ID)}}
	switch {
	case t.Config().Encrypted:
		return errEncrypted
	case !s.rules.allows(t):
		return errAudience
	case s.options.Type == sfu.TypeRecording, s.options.Type == sfu.TypeHLS, s.options.Type == sfu.TypeRTMP, rules.Receives(t):
		return nil
	}
	return errAudience
}

// problemProperty is a component's "problem". Its lock comes before Seat.mu.
type problemProperty struct {
	mu      sync.Mutex
	parts   map[*Problems]map[string]problem // causes by part
	refused string
	history problemHistory
}

func (p *problemProperty) setParts(of *Problems, causes map[string]problem) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.parts == nil {
		p.parts = map[*Problems]map[string]problem{}
	}
	if p.parts[of] = causes; len(causes) == 0 {
		delete(p.parts, of)
	}
	p.show(of.seat)
}

// admit removes the tracks that the endpoint cannot have, and shows why. p.mu is held.
func (p *problemProperty) admit(s *Seat, tracks []*sfu.Track) []*sfu.Track {
	admitted, text := tracks[:0], ""
	for _, t := range tracks {
		if err := s.Refusal(t); err == nil {
			admitted = append(admitted, t)
		} else if text == "" && (t.Kind() == sfu.Audio || s.options.Type != sfu.TypeSIP) {
			text = fmt.Sprintf("%s of %s is left out: %v", t.Kind(), t.Owner(), err)
		}
	}
	if text != p.refused {
		if p.refused = text; text != "" {
			s.log.Warn("component has a problem", "reason", text)
		}
		p.show(s)
	}
	return admitted
}

func (p *problemProperty) show(s *Seat) {
	causes := map[string]problem{}
	for _, parts := range p.parts {
		maps.Copy(causes, parts)
	}
	var texts []string
	for _, c := range causes {
		texts = append(texts, c.cause)
	}
	slices.Sort(texts)
	if p.refused != "" {
		texts, causes["refused tracks"] = append(texts, p.refused), problem{cause: p.refused}
	}

	text := strings.Join(texts, "; ")
	p.history.update(text, causes)
	if text != "" {
		s.Set("problem", text)
	} else {
		s.Set("problem", nil)
	}
}
