package sfu

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/messagelog"
	"github.com/fjord-media/fjord/sfu/internal/relay"
)

// inbox is which messages a session's client has. It belongs to the mailbox.
type inbox struct {
	since  time.Time // earlier messages are not for this client
	cursor messagelog.Cursor
	heard  time.Time // its client has the earlier messages; zero: unknown
	moved  bool      // since and cursor come from the previous node, so the log has what the client has missed
}

func (i *inbox) save() *relay.SavedInbox {
	return &relay.SavedInbox{Age: time.Since(i.since), Cursor: slices.Clone(i.cursor)}
}

func (i *inbox) restore(saved *relay.SavedInbox) {
	if saved != nil {
		*i = inbox{since: time.Now().Add(-saved.Age), cursor: saved.Cursor, moved: true}
	}
}

// replayMessages gives a session that joins what its client has missed. It runs on the session's
// mailbox, with r.mu held.
func (r *Room) replayMessages(s *session) {
	p, store := s.peer, &r.engine.messageStore
	switch has := s.join.Messages; {
	case s.inbox.moved:
	case has != nil: // no claim of a client gets it the messages from before its peer entered
		s.inbox.since = time.Now().Add(-min(time.Duration(has.SinceMs)*time.Millisecond, time.Since(p.entered)))
		for _, position := range has.Last {
			s.inbox.cursor.Advance(position)
		}
	default:
		s.inbox.since = p.sessionlessAt
	}
	var missed []messagelog.Entry
	store.Read(func(l *messagelog.Log) { missed = l.Since(r.id, s.inbox.since) })
	missed = slices.DeleteFunc(missed, func(e messagelog.Entry) bool {
		if s.moves.arrived && !s.inbox.moved { // see arrival.deliver
			return true
		}
		return !messageOf(e).isFor(p.id)
	})
	if r.noteAbsence(s) || s.lacksEvicted() {
		s.post(s.reportGap)
	}
	if len(missed) > 0 {
		s.post(func() {
			for _, e := range missed {
				s.deliver(messageOf(e))
			}
		})
	}
}

// noteAbsence sets inbox.heard, and reports whether a client that returns may lack messages which it will not get.
func (r *Room) noteAbsence(s *session) (gap bool) {
	p, has, store := s.peer, s.join.Messages, &r.engine.messageStore
	switch {
	case has == nil || s.moves.arrived:
		return false
	case has.AwayMs != nil:
		s.inbox.heard = time.Now().Add(-time.Duration(*has.AwayMs) * time.Millisecond)
		isLacking := func(e messagelog.Entry) bool {
			return messageOf(e).isFor(p.id) && !e.At.Before(s.inbox.since) && s.inbox.cursor.Lacks(e.Position)
		}
		return s.inbox.heard.Before(p.entered) || !store.Covers(s.inbox.heard) || store.Lost(r.id, isLacking)
	case !p.returns:
		return false
	}

	// The client remembers nothing of its peer's time in the room, as in a reopened tab.
	s.inbox.heard = p.entered
	isWithheld := func(e messagelog.Entry) bool {
		return e.From == p.id || (messageOf(e).isFor(p.id) && e.At.Before(s.inbox.since))
	}
	store.Read(func(l *messagelog.Log) { gap = slices.ContainsFunc(l.Since(r.id, p.entered), isWithheld) })
	wasItsToSee := func(e messagelog.Entry) bool {
		return !e.At.Before(p.entered) && (e.From == p.id || messageOf(e).isFor(p.id))
	}
	return gap || !store.Covers(p.entered) || store.Lost(r.id, wasItsToSee)
}

// lacksEvicted reports whether a node has dropped messages for space that may have been for the client.
func (s *session) lacksEvicted() (lacks bool) {
	r, from := s.peer.room, cmp.Or(s.inbox.heard, s.inbox.since)
	r.engine.messageStore.Read(func(l *messagelog.Log) { lacks = l.Evicted(r.id, from, s.inbox.cursor) })
	return lacks
}

// reportEvictions is for the sessions that have joined before another node's messages came.
func (r *Room) reportEvictions() {
	r.mu.Lock()
	defer r.mu.Unlock()

	for id := range r.peers {
		m := r.member(id)
		if m == nil {
			continue
		}

		if s, ok := m.endpoint.(*session); ok {
			s.postNotice(func() {
				if s.lacksEvicted() {
					s.reportGap()
				}
			})
		}
	}
}

func (s *session) reportGap() {
	s.peer.log.Info("the peer may have missed messages that this node does not have")
	s.client.Room(dialect.MessagesMissed{})
}

// deliver gives the client a message of the room, unless it has it.
func (s *session) deliver(m Message) {
	if m.To != "" && m.From != "" && s.peer.rules.Identity.Hidden { // the sender's node may not know that
		return
	}
	if m.at.Before(s.inbox.since) || !s.inbox.cursor.Advance(m.position) {
		return
	}
	if s.moves.isNew(m.id) {
		s.roster.introduce(m.From)
		s.client.Room(dialect.Message{From: m.From, Private: m.To != "", JSON: m.JSON, Position: m.position, Order: m.order, Cache: m.cache})
	}
}

// LostMessages describes the messages that end with a closed engine, without their content.
func (e *Engine) LostMessages() []byte { return e.messageStore.DescribeLoss() }

// NoteLostMessages takes the LostMessages of this node's previous engine, before the first peer joins. A client that
// has all of them then learns of no gap. No other engine may have served its rooms since.
func (e *Engine) NoteLostMessages(described []byte) error { return e.messageStore.NoteLoss(described) }
