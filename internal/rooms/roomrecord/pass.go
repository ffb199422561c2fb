package roomrecord

import (
	"cmp"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/mutes"
)

// Pass is what has happened to a peer's pass apart from its connections. A peer without one has got its
// pass when it was added.
type Pass struct {
	Since int64 `json:",omitzero"` // in Unix milliseconds, when the peer was let in again
	Open  bool  `json:",omitzero"` // it does not lapse before the peer has connected
	Void  bool  `json:",omitzero"`
	Moved bool  `json:",omitzero"` // see admit.MoveOut

	// These are new in attendance-1.
	Renewed bool `json:",omitzero"` // it continues an earlier pass, so its holder is no newcomer
	ByHost  bool `json:",omitzero"` // so it ends with the meeting even if it is Open
}

// Passes reads from a room who may return.
type Passes struct{ *Record }

// Passes returns that view.
func (s *Record) Passes() Passes { return Passes{s} }

// gate has the edits that check, give and void passes.
type gate struct{ *Edit }

// isGuest reports whether only an invitation's token names the peer. LiveKit's clients are invited too.
func (p *Peer) isGuest() bool { return p.Invited && p.Identity.Value.Subject == "" }

// isHost is false for a peer with an identity, which has no host's session.
func (p *Peer) isHost() bool { return p.isGuest() && p.is(roleHost) }

func (p *Peer) needsNoPass() bool {
	return p.Exempt.Value || p.Identity.Value.Agent || p.is(roleHost)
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
// reaches the records that its node did not have. An end by a timeout spares a connection, and a peer that the backend expects.
func (s Passes) inMeeting(p *PeerState) bool {
	latest := max(p.Added.Time, p.Pass.At.Time, p.Entered.At.Time, p.Presence.Generation.Time, p.DisconnectedAt*1000)
	if p.Presence.Connected || p.isExpected() {
		return latest > s.meeting.State.LastRequestedEnd()
	}
	return latest > s.meeting.State.LastEnd()
}

// hasUnusedPass reports whether a peer has not connected since it was added or let in again.
func (p *PeerState) hasUnusedPass() bool {
	if p.Pass.At == (Stamp{}) {
		return !p.hasConnected()
	}
	return !p.Presence.Connected && !p.Pass.Value.Moved && p.leftAt() < p.Pass.Value.Since
}

// hasOpenPass reports whether a pass does not lapse yet.
func (p *PeerState) hasOpenPass() bool {
	isOpen := p.Pass.At == Stamp{} || p.Pass.Value.Open
	return isOpen && p.Visible() && p.hasUnusedPass()
}

// isExpected reports whether the backend has let a peer in that has not connected since.
func (p *PeerState) isExpected() bool {
	isBackends := p.Pass.Value.Open || (!p.Invited && !p.Signed)
	return p.hasOpenPass() && isBackends && !p.Pass.Value.ByHost
}

// canReturn is false for the tombstone of a peer that was removed, or whose token has ended with it.
func (p *Peer) canReturn() bool {
	isRemoved := p.Removed.Value != nil && !p.Removed.Value.Crashed
	return p.Visible() || (!isRemoved && !p.is(roleMerged) && (p.Invited || p.Identity.Value.Subject != ""))
}

// standing is admit.NoPass for nil.
func (s Passes) standing(p *PeerState, now time.Time) admit.Standing {
	if p == nil {
		return admit.NoPass
	}

	return admit.Holder{
		Void:      p.Pass.Value.Void || !p.canReturn() || !s.inMeeting(p) || p.is(roleWaiting),
		Connected: p.Connected(),
		Unused:    p.hasOpenPass(),
		Revoked:   p.isGuest() && p.is(roleRevoked),
		LeftAt:    time.UnixMilli(p.awaySince()),
	}.Standing(now)
}

// absence is zero unless a pass has lapsed.
func (s Passes) absence(p *PeerState, standing admit.Standing, now time.Time) admit.Absence {
	if standing != admit.Lapsed {
		return admit.Absence{}
	}
	return s.meeting.State.AbsenceSince(p.awaySince(), attendance(s).hostSeenAt(now))
}

// holderOf is the peer or the tombstone whose pass counts for a guest's id or an identity, or nil.
func (s Passes) holderOf(guest, subject string) *PeerState {
	present, _ := s.withSubject(subject)
	return cmp.Or(s.peers[guest], present, s.lastOf(subject))
}

// arrival adds what the room knows to a request.
func (e gate) arrival(a admit.Arrival, holder *PeerState) admit.Arrival {
	a.Standing = e.Passes().standing(holder, e.Now)
	a.Absence = e.Passes().absence(holder, a.Standing, e.Now)

	// The merge of two rooms of one id can date the life later, and then the record of the move decides.
	hasMoveOnRecord := holder != nil && holder.Pass.Value.Moved
	leftEarlierLife := a.MovedOut < time.UnixMicro(e.Life.At.Time).UnixMilli() && !hasMoveOnRecord
	if leftEarlierLife || (holder != nil && holder.removedByRequest()) {
		a.MovedOut = 0
	}
	return a
}

// passAfter is that of an arrival which the meeting has let in. holder may be nil.
func (e gate) passAfter(a admit.Arrival, d admit.Decision, holder *PeerState) Pass {
	hasYetToCome := holder != nil && holder.hasUnusedPass() && !holder.Pass.Value.Renewed
	return Pass{Open: a.ByBackend, Renewed: d.Returns && !hasYetToCome}
}

// follow applies a decision to a copy of a peer.
func (e gate) follow(p *Peer, d admit.Decision) {
	if d.Waits {
		e.assign(p, roleWaiting, true)
	}
	if d.Muted {
		p.mute(newMute(e.Edit, true, true), mutes.AllAudio)
	}
}

// letIn carries out the admissions and the settings of a plan.
func (e gate) letIn(plan admit.Plan, byHost bool) {
	peers := make([]Peer, len(plan.Admit))
	for i, id := range plan.Admit {
		peers[i] = e.peers[id].Peer
		e.assign(&peers[i], roleWaiting, false)
		e.givePass(&peers[i], Pass{Open: true, ByHost: byHost})
	}

	if plan.LetsIn { // or someone who is away could slip in before it has connected
		plan.Change = e.meeting.State.Leave(plan.Change, admit.LastNewcomer, e.Now.UnixMilli(), e.Now)
	}
	e.commitMeeting(plan.Change, peers...)
}

// givePass takes a copy of a peer that the meeting has let in.
func (e gate) givePass(p *Peer, pass Pass) {
	// Otherwise it has only been away for long, and learns that it has missed messages.
	isNewEntry := p.Pass.Value.Void || e.meeting.State.Restricted() || p.Entered.At.Time < e.meeting.State.LastEnd()
	if isNewEntry && p.hasEntered() {
		p.Entered = write(e.Edit, int64(0))
	}
	pass.Since = max(e.Now.UnixMilli(), p.DisconnectedAt+1)
	p.Pass = write(e.Edit, pass)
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

	ending{e}.timeOutMeeting()
	ending{e}.reach(p)

	isEncoder := t.Publishes && (p.Keyed || !p.Permissions.Value.Effective().Subscribe)
	if !isEncoder {
		identity := p.identity()
		a := admit.Arrival{Step: admit.Connect, Peer: p.ID, Identity: identity.Subject, Hidden: identity.Hidden}
		return gate{e}.enter(p, gate{e}.arrival(a, p))
	}

	switch encoder := p.Peer; {
	case p.Pass.Value.Void:
	case e.Passes().standing(p, e.Now) != admit.Valid: // or this connection would give it a pass
		e.commit(e.Header, voided(e, encoder))
	case p.isNewcomer(e.Now): // it cannot listen, so it overtakes no pass
		gate{e}.givePass(&encoder, Pass{Open: true, Renewed: true, ByHost: p.Pass.Value.ByHost})
		e.commit(e.Header, encoder)
	}
	return nil
}

// enter has a peer that exists meet the lock and the waiting room.
func (e gate) enter(found *PeerState, a admit.Arrival) error {
	p := found.Peer
	if p.isGuest() && !p.Keyed && p.is(roleRevoked) && a.Standing != admit.Valid {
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
		e.givePass(&p, e.passAfter(a, d, found))
	}
	e.follow(&p, d)
	if renews || !d.Change.IsZero() {
		e.commitMeeting(d.Change, p)
	}
	return nil
}

// leave carries out admit.Leave. A host keeps its session, to download the recording.
func (e gate) leave(name string) {
	p := e.Passes().holderOf(name, name)
	keepsSession := p != nil && p.isHost() && !p.is(roleRevoked)

	var holders []Peer
	if !keepsSession && e.Passes().standing(p, e.Now) != admit.NoPass {
		holders = append(holders, voided(e.Edit, p.Peer))
	}
	e.commitMeeting(e.meeting.State.Dismiss(admit.VisitorID("", name), e.Now.UnixMicro()), holders...)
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
