package roomrecord

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

// merge takes records in, and notes what they change and those that were new.
func (e *Edit) merge(u Update, authored bool) {
	var news Update
	now, before, after := e.Now, e.Header, e.Header
	changed := after.merge(u.Header)
	goesOn := before.Visible() && after.Visible() && !after.Over(before.Life.At)
	if changed && !goesOn {
		e.touched = now
	}
	wasHome, isHome := before.Home.Value == e.Clock.Node, after.Home.Value == e.Clock.Node
	switch {
	case before.Visible() && !goesOn:
		e.tellEnd(e.notifier(audience(authored || wasHome && u.deletesUnknown(), wasHome)), after.endOf(before.Life.At))
	case goesOn && wasHome && !isHome:
		e.tellEnd(e.notifier(Metrics), room.RoomEnded)
	case goesOn && !wasHome && isHome:
		e.tellStart(e.notifier(Metrics))
		e.resumedAt = now
	}
	// The options are new.
	if goesOn && (before.Life.At != after.Life.At || before.Recreated.At != after.Recreated.At) {
		e.RestartTimers()
	}

	components := e.Running()
	e.Header, news.Header = after, after
	news.Absorbed = append(e.absorb(before.Life.At, u.Life.At), e.absorb(u.Absorbed...)...)
	changed = changed || len(news.Absorbed) > 0
	tellChange := e.notifier(audience(authored, isHome))
	if !goesOn {
		tellChange = func(room.Event) {}
	}
	if before.Deleted != after.Deleted {
		e.dropEndedLives(tellChange)
	}
	if len(e.peers) == 0 { // all are new, and growing step by step would leave several copies as garbage
		news.Peers = slices.Grow(news.Peers, len(u.Peers))
	}
	firstChanged := len(e.Effects.Peers)
	var departures []departure
	for _, p := range u.Peers {
		tellPeerChange, was := tellChange, class{}
		if known := e.peers[p.ID]; known != nil {
			was = known.class
			if (known.retracts(p, e.Clock.Node) || wasHome && p.deletesUnknown()) && goesOn {
				tellPeerChange = e.notifier(audience(true, isHome))
			}
		}
		if e.mergePeer(p, now, tellPeerChange) {
			news.Peers, changed = append(news.Peers, e.peers[p.ID].Peer), true
			departures = appendDeparture(departures, e.peers[p.ID], was)
			e.changed(p.ID)
		}
	}
	changedPeers := e.Effects.Peers[firstChanged:]
	news.Meeting = e.followDepartures(e.mergeMeeting(u.Meeting, now.UnixMicro()), departures, authored)
	changed = changed || !news.Meeting.State.IsZero()
	if len(u.Attributes) > 0 || before.Deleted != after.Deleted {
		news.Attributes = e.mergeAttributes(u.Attributes)
		changed = changed || len(news.Attributes) > 0
	}
	if mergeComponents(&e.components, u.Components) {
		news.Components, changed = e.components, true
	}
	tellComponents(tellChange, e.ID, components, e.Running())
	if after.Visible() && !goesOn {
		retracted := before.Purged.Value && before.Purged.At.Node == e.Clock.Node && before.Life.At == after.Life.At
		e.tellStart(e.notifier(audience(authored || retracted, isHome)))
	}
	if u.Timers != nil && u.Life.At == after.Life.At {
		e.takeTimers(u.Timers, !goesOn)
	}
	if changed {
		e.planTimers(changedPeers)
		e.Effects.Unsaved = true
		e.Effects.Updates = append(e.Effects.Updates, news)
	}
}

func (s *Record) dropEndedLives(tell func(room.Event)) {
	for _, p := range s.sorted() {
		if s.Over(p.Life) {
			tellPeer(tell, s.ID, p.Peer, Peer{})
			s.Drop(p)
		}
	}
}

func (s *Record) mergePeer(in Peer, now time.Time, tell func(room.Event)) bool {
	var before Peer
	p := s.peers[in.ID]
	switch {
	case s.Over(in.Life):
		return false
	case p == nil:
		p = &PeerState{Peer: in, Since: now}
		s.put(p)
	default:
		p.changes++
		if before = p.Peer; !p.Merge(in) {
			return false
		}
	}
	p.stripped, p.forgotten = false, false
	s.reindex(p)
	s.unsettled = s.unsettled || s.mayBeDuplicate(p, before.ID == "")
	s.tokens.Merge(room.TokenTimes{Issued: p.Tokens.Issued, Ahead: p.Tokens.Ahead})
	if before.Visible() != p.Visible() || before.Connected() != p.Connected() {
		if p.Since = now; roomattr.RestartsTimeout(s.attributes.values, p.Identity.Value, !before.Connected() && !p.Visible()) {
			s.touched = now
		}
		p.heldUntil, p.Watch.Awaited = time.Time{}, Stamp{}
	}
	if p.Presence.Interrupted && !before.Presence.Interrupted {
		p.Watch.InterruptedAt = now
	}
	tellPeer(tell, s.ID, before, p.Peer)
	return true
}

// retracts reports whether a record takes back what this node has told the Outside, which then has
// to hear of that from this node, too.
func (p *PeerState) retracts(in Peer, self Node) bool {
	return !p.Connected() && in.Connected() && (p.Watch.GivenUp == in.Presence.Generation || p.Expired.Value && p.Expired.At.Node == self)
}

// HasDeleted reports whether the sender of an update has missed a deletion.
func (s *Record) HasDeleted(u Update) bool {
	if !u.Over(u.Life.At) && s.Over(u.Life.At) {
		return true
	}
	missed := func(ours, theirs Register[bool]) bool { return ours.Value && ours.At.Compare(theirs.At) > 0 }
	if u.Life.At == s.Life.At && missed(s.Purged, u.Purged) {
		return true
	}
	return slices.ContainsFunc(u.Peers, func(theirs Peer) bool {
		ours := s.peers[theirs.ID]
		return ours != nil && (ours.Removed.Value != nil && theirs.Removed.Value == nil || missed(ours.Expired, theirs.Expired))
	})
}

// UnknownTime is the creation time of a tombstone for a room or peer that its author has never known.
// It precedes all others, so they are kept for every absent node.
const UnknownTime = 1

// EndedHeader is that of a room whose lives have ended up to a time, and that this node has never known.
func EndedHeader(id room.ID, life Stamp) Header {
	return Header{ID: id, Life: Register[room.Config]{At: life}, Deleted: Register[bool]{At: life}, First: UnknownTime, OnDisks: forever}
}

func (h *Header) deletesUnknown() bool { return h.Life.Value.RoomID == "" && h.Over(h.Life.At) }
func (p *Peer) deletesUnknown() bool   { return p.Added.Time == UnknownTime }
