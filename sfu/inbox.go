package sfu

import (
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
	moved  bool // both come from the previous node, so the log has what the client has missed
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
	var complete bool
	store.Read(func(l *messagelog.Log) { missed, complete = l.Since(r.id, s.inbox.since) })
	if !complete && !s.moves.arrived {
		p.log.Warn("the peer may have missed messages: the room has had more than it keeps")
	}
	missed = slices.DeleteFunc(missed, func(e messagelog.Entry) bool {
		if s.moves.arrived && !s.inbox.moved { // see arrival.deliver
			return true
		}
		return !messageOf(e).isFor(p.id)
	})
	if r.hasGap(s) {
		s.post(func() { s.client.Room(dialect.MessagesMissed{}) })
	}
	if len(missed) > 0 {
		s.post(func() {
			for _, e := range missed {
				s.deliver(messageOf(e))
			}
		})
	}
}

// hasGap reports whether a client that returns may lack messages that the log cannot give it.
func (r *Room) hasGap(s *session) bool {
	has := s.join.Messages
	if has == nil || has.AwayMs == nil || s.moves.arrived {
		return false
	}

	left := time.Now().Add(-time.Duration(*has.AwayMs) * time.Millisecond)
	return left.Before(s.peer.entered) || !r.engine.messageStore.Covers(r.id, left)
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
		s.client.Room(dialect.Message{From: m.From, Private: m.To != "", JSON: m.JSON, Position: m.position, Cache: m.cache})
	}
}
