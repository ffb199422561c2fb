package roomrecord

import (
	"cmp"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Pass is what has happened to a peer's pass apart from its connections. A peer without one has got its
// pass when it was added.
type Pass struct {
	Since int64 `json:",omitzero"` // in Unix milliseconds, when the peer was let in again
	Open  bool  `json:",omitzero"` // it does not lapse before the peer has connected
	Void  bool  `json:",omitzero"`
	Moved bool  `json:",omitzero"` // see admit.MoveOut
}

// Passes reads from a room who may return.
type Passes struct{ *Record }

// Passes returns that view.
func (s *Record) Passes() Passes { return Passes{s} }

// gate has the edits that check, give and void passes.
type gate struct{ *Edit }

// isGuest reports whether only an invitation's token names the peer. LiveKit's clients are invited too.
func (p *Peer) isGuest() bool { return p.Invited && p.Identity.Value.Subject == "" }

// isHost is false for an agent or a phone, which stored records may have with that mark.
func (p *Peer) isHost() bool { return p.isGuest() && p.Marked(admit.MarkHost) }

func (p *Peer) needsNoPass() bool {
	return p.Exempt.Value || p.Identity.Value.Agent || p.Marked(admit.MarkHost)
}

// leftAt is when the peer's last connection ended, in Unix milliseconds, or 0.
func (p *PeerState) leftAt() int64 {
	if !p.Visible() && p.Presence.Connected { // it has gone before its connection
		return p.Since.UnixMilli()
	}

	at := p.afterRestart().DisconnectedAt
	if why := p.Removed.Value; at == 0 && why != nil && why.Ended { // a host can end a meeting without connecting
		return why.At
	}
	return at
}

// awaySince is when the peer's pass began to lapse, in Unix milliseconds, or 0.
func (p *PeerState) awaySince() int64 { return max(p.leftAt(), p.Pass.Value.Since) }

// inMeeting reports whether a peer has done anything since the previous meeting ended. So the end also
// reaches the records that its node did not have.
func (s Passes) inMeeting(p *PeerState) bool {
	latest := max(p.Added.Time, p.Pass.At.Time, p.Entered.At.Time, p.Presence.Generation.Time, p.DisconnectedAt*1000)
	return latest > s.meeting.State.LastEnd()
}

// canReturn is false for the tombstone of a peer that was removed, or whose token has ended with it.
func (p *Peer) canReturn() bool {
	isRemoved := p.Removed.Value != nil && !p.Removed.Value.Crashed
	return p.Visible() || (!isRemoved && !p.Marked(mergedMark) && (p.Invited || p.Identity.Value.Subject != ""))
}

// standing is admit.NoPass for nil.
func (s Passes) standing(p *PeerState, now time.Time) admit.Standing {
	if p == nil {
		return admit.NoPass
	}

	pass := p.Pass.Value
	isUnused := (p.Pass.At == Stamp{} && !p.hasConnected()) || (pass.Open && p.leftAt() < pass.Since)
	return admit.Holder{
		Void:      pass.Void || !p.canReturn() || !s.inMeeting(p) || p.Marked(admit.MarkWaiting),
		Connected: p.Connected(),
		Unused:    p.Visible() && isUnused,
		Revoked:   p.isGuest() && p.Marked(admit.MarkRevoked),
		LeftAt:    time.UnixMilli(p.awaySince()),
	}.Standing(now)
}

// holderOf is the peer or the tombstone whose pass counts for a guest's id or an identity, or nil.
func (s Passes) holderOf(guest, subject string) *PeerState {
	present, _ := s.withSubject(subject)
	return cmp.Or(s.peers[guest], present, s.lastOf(subject))
}

// arrival adds what the room knows to a request.
func (e gate) arrival(a admit.Arrival, holder *PeerState) admit.Arrival {
	a.Standing, a.HostPresent = e.Passes().standing(holder, e.Now), e.index.hosts > 0

	// The merge of two rooms of one id can date the life later, and then the record of the move decides.
	hasMoveOnRecord := holder != nil && holder.Pass.Value.Moved
	leftEarlierLife := a.MovedOut < time.UnixMicro(e.Life.At.Time).UnixMilli() && !hasMoveOnRecord
	if leftEarlierLife || (holder != nil && holder.removedByRequest()) {
		a.MovedOut = 0
	}
	return a
}

// givePass takes a copy of a peer that the meeting has let in.
func (e gate) givePass(p *Peer, open bool) {
	// Otherwise it has only been away for long, and learns that it has missed messages.
	isNewEntry := p.Pass.Value.Void || e.meeting.State.Restricted() || p.Entered.At.Time < e.meeting.State.LastEnd()
	if isNewEntry && p.hasEntered() {
		p.Entered = write(e.Edit, int64(0))
	}
	p.Pass = write(e.Edit, Pass{Since: max(e.Now.UnixMilli(), p.DisconnectedAt+1), Open: open})
}

func voided(e *Edit, p Peer) Peer {
	p.Pass = write(e, Pass{Void: true})
	return p
}

// Enter decides about a connection of a peer that exists. room.ErrTokenRevoked, and the refusals of admit.Meeting.
func (e *Edit) Enter(peer string, t admit.Ticket) error {
	p := e.peers[peer]
	if e.Part || t.Admitted || p == nil || !p.Visible() {
		return nil
	}

	isEncoder := t.Publishes && (p.Keyed || !p.Permissions.Value.Effective().Subscribe)
	if !isEncoder {
		identity := p.identity()
		a := admit.Arrival{Step: admit.Connect, Peer: p.ID, Identity: identity.Subject, Hidden: identity.Hidden}
		return gate{e}.enter(p, gate{e}.arrival(a, p))
	}

	if e.Passes().standing(p, e.Now) != admit.Valid && !p.Pass.Value.Void { // or this connection would give it a pass
		e.commit(e.Header, voided(e, p.Peer))
	}
	return nil
}

// enter has a peer that exists meet the lock and the waiting room.
func (e gate) enter(found *PeerState, a admit.Arrival) error {
	p := found.Peer
	if p.isGuest() && !p.Keyed && p.Marked(admit.MarkRevoked) && a.Standing != admit.Valid {
		return room.ErrTokenRevoked
	}

	a.Exempt = a.Exempt || p.needsNoPass()
	if a.Name == "" && a.Standing != admit.Valid { // it may have to wait
		a.Name = found.name()
	}
	d := e.meeting.State.Enter(a, e.participants, e.Now.UnixMicro())
	if d.Err != nil {
		e.commitMeeting(d.Change)
		return d.Err
	}

	renews := a.Standing != admit.Valid || p.Pass.Value.Moved || (a.ByBackend && !p.Connected())
	if renews {
		e.givePass(&p, a.ByBackend)
	}
	for _, mark := range d.Marks {
		e.mark(&p, mark, true)
	}
	if renews || !d.Change.IsZero() {
		e.commitMeeting(d.Change, p)
	}
	return nil
}

// leave carries out admit.Leave. A host keeps its session, to download the recording.
func (e gate) leave(name string) {
	p := e.Passes().holderOf(name, name)
	keepsSession := p != nil && p.isHost() && !p.Marked(admit.MarkRevoked)
	if !keepsSession && e.Passes().standing(p, e.Now) != admit.NoPass {
		e.commit(e.Header, voided(e.Edit, p.Peer))
	}
}

// moveOut carries out admit.MoveOut. room.ErrPeerNotFound.
func (e gate) moveOut(identity string) error {
	found, _ := e.withSubject(identity)
	if found == nil {
		return room.ErrPeerNotFound
	}

	p := found.Peer
	p.Pass = write(e.Edit, Pass{Since: e.Now.UnixMilli(), Moved: true})
	e.commit(e.Header, p)
	return nil
}

// setExempt says whether a peer needs a pass. room.ErrPeerNotFound.
func setExempt(e *Edit, a room.SetExempt) error {
	return e.ChangePeer(a.Peer, func(p *Peer) error {
		p.Exempt = write(e, a.Exempt)
		return nil
	})
}

// HasCutPeers reports whether StoreCutPeers has work left.
func (s Passes) HasCutPeers() bool { return !s.cutUntil.IsZero() }
