package sfu

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// A caption reaches the clients that are in the room at that moment. No node keeps it. Each node applies
// the rules of its own sessions, so no client reads what it may not hear.

// Errors of Member.SendCaption.
var (
	ErrCaptionSize = fmt.Errorf("a caption needs an id of 1 to %d bytes, and may have %d bytes of text", dialect.MaxCaptionID, dialect.MaxCaptionText)
	ErrCaptionRate = errors.New("the agent sends captions too fast")
)

// captionRates has two allowances for each agent, so that its interim captions cannot displace the final ones.
type captionRates struct{ interim, final messageRates }

// take allows about 100 short captions a second, or 7 of the longest.
func (r *captionRates) take(room string, c Caption) bool {
	size := len(c.Speaker) + len(c.Track) + len(c.ID) + len(c.Text)
	for _, name := range c.To {
		size += 1 + len(name)
	}

	rates := &r.interim
	if c.Final {
		rates = &r.final
	}
	return rates.take(sender{room, c.From}, 1<<10+4*size, time.Now())
}

// SendCaption passes on the caption of an agent, to all nodes. It is dropped if the speaker has
// left, or lacks the track. Errors: ErrCaptionSize, ErrCaptionRate, ErrClosed.
func (m *Member) SendCaption(c Caption) error {
	if c.ID == "" || len(c.ID) > dialect.MaxCaptionID || len(c.Text) > dialect.MaxCaptionText {
		return ErrCaptionSize
	}

	r := m.room
	r.mu.Lock()
	defer r.mu.Unlock()
	if m.gone {
		return ErrClosed
	}
	c.From = m.info.ID
	if !r.engine.captions.take(r.id, c) {
		return ErrCaptionRate
	}

	r.deliverCaption(c)
	if others := r.relay.Load(); others != nil {
		others.SendCaption(r.id, c)
	}
	return nil
}

// captioned is a caption with the tracks from which its words may come.
type captioned struct {
	Caption
	voices []*Track
}

func (captioned) notice() {}

// deliverCaption notifies the endpoints of this node. r.mu is held.
func (r *Room) deliverCaption(c Caption) {
	speaker := r.member(c.Speaker)
	if speaker == nil || speaker.hidden() {
		return
	}

	voices := slices.DeleteFunc(slices.Clone(speaker.tracks), func(t *Track) bool {
		return t.Kind() != Audio || (c.Track != "" && t.ID() != c.Track)
	})
	if len(voices) == 0 && c.Speaker != c.From { // nothing says who was allowed to hear it
		return
	}
	if len(voices) > 0 && !slices.ContainsFunc(voices, func(t *Track) bool { return t.MutedBy() != MutedByServer }) {
		return
	}

	if len(voices) == 1 {
		c.Track = voices[0].ID()
	}
	r.directory.Introduce(c.Speaker)
	r.broadcast(nil, captioned{c, voices})
}

// noteCaption is Notify for a caption.
func (s *session) noteCaption(n captioned) {
	if n.From == s.peer.id || (n.InPackets && s.join.Packets) {
		return
	}

	cache := s.peer.room.fanout.of(n).cache
	s.postNotice(func() {
		if s.peer.rules.reads(n) {
			s.roster.introduce(n.Speaker)
			s.client.Room(dialect.Captioned{Caption: n.Caption, Cache: cache})
		}
	})
}

// reads reports whether the peer gets a caption. Its selection does not count, because a client may take
// captions in place of audio.
func (r Rules) reads(n captioned) bool {
	switch {
	case len(n.To) > 0 && !slices.Contains(n.To, cmp.Or(r.Identity.Subject, r.endpoint)):
		return false
	case n.Speaker == r.endpoint:
		return true
	case len(n.voices) == 0: // an agent that only writes, or speaks through an avatar
		return r.Permissions.Subscribe && (r.Subscriptions == nil || slices.Contains(r.Subscriptions.Peers, n.Speaker))
	}
	return !slices.ContainsFunc(n.voices, func(t *Track) bool { return !r.mayReceive(t) })
}
