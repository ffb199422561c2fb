package roomrecord

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/rules/admit"
)

const (
	// maxAway bounds the tombstones that stay for their passes, against a client that joins and leaves in a loop.
	maxAway = 20_000
	// longAbsence is how long the tombstone of a restricted guest or a moved participant stays. A guest's token is no older.
	longAbsence = 24 * time.Hour
)

// name is what a host calls the peer. A peer with an identity never has the one that its client has chosen.
func (p *PeerState) name() string {
	var chosen struct{ Name string }
	if p.class.subject == "" {
		_ = json.Unmarshal(p.Presence.Metadata.Text, &chosen) // only an object has a name
	}

	given, _ := p.Identity.Value.Attributes.Map()["name"].(string)
	return fmt.Sprintf("%.60s", cmp.Or(given, chosen.Name, p.Name))
}

// hostedEarlier reports whether a peer is a host whose meeting has ended.
func (s Passes) hostedEarlier(p *PeerState) bool {
	if !p.isHost() || p.Visible() || p.Pass.Value.Void {
		return false
	}

	end, hasEnded := time.UnixMicro(s.meeting.State.LastEnd()), !s.inMeeting(p)
	if why := p.Removed.Value; why != nil {
		end, hasEnded = time.UnixMilli(why.At), why.Ended
	}

	// A restart keeps a peer for longer than its pass, so also one that the end has removed may have lost that.
	hadLostPass := p.is(roleRevoked) && end.Sub(time.UnixMilli(p.awaySince())) >= admit.Grace
	return hasEnded && !hadLostPass
}

// hasMovedOut reports whether the backend can move a participant back past the lock.
func (s Passes) hasMovedOut(p *PeerState) bool {
	return p.Pass.Value.Moved && p.canReturn() && s.inMeeting(p)
}

// remembersRestriction reports whether a guest must get its mutes and permissions back if it returns.
func (s Passes) remembersRestriction(p *PeerState) bool {
	return p.isGuest() && p.canReturn() && s.inMeeting(p) && (p.hasLastingMutes() || p.Permissions.At != Stamp{})
}

// awayUntil is the time for which a tombstone stays for the sake of its holder, or zero.
func (s Passes) awayUntil(p *PeerState) time.Time {
	since := time.UnixMilli(p.awaySince())
	switch {
	case p.forgotten:
		return time.Time{}
	case s.hasMovedOut(p), s.remembersRestriction(p):
		return p.Since.Add(longAbsence)
	case p.awaySince() == 0:
		return time.Time{}
	case s.standing(p, since) != admit.NoPass, s.hostedEarlier(p):
		return since.Add(admit.ReturnTime)
	}
	return time.Time{}
}

// absentee reports false for a peer that is connected, or has no more rights than a newcomer.
func (s Passes) absentee(p *PeerState, now time.Time) (admit.Absentee, bool) {
	if p == nil || p.Connected() || p.is(roleWaiting) {
		return admit.Absentee{}, false
	}

	a := admit.Absentee{
		ID: p.ID, Standing: s.standing(p, now), LeftAt: p.leftAt(), Host: p.isHost(), Moved: s.hasMovedOut(p),
		Exempt: p.Visible() && p.needsNoPass() && !p.is(roleRevoked), // a revoked host needs its pass
	}
	a.Ended = s.hostedEarlier(p) && now.Sub(time.UnixMilli(a.LeftAt)) < admit.ReturnTime
	if a.Standing == admit.NoPass && !a.Moved && !a.Exempt && !a.Ended {
		return a, false
	}

	a.Name, a.Absence = p.name(), s.absence(p, a.Standing, now)
	if !admit.IsConcealed(p.class.subject) {
		a.Identity = p.class.subject
	}
	return a, true
}

// Away lists those who may return, the latest first. With an id or an identity, it has only that one,
// who may also be a host of an earlier meeting.
func (s Passes) Away(name string, now time.Time) (list []admit.Absentee) {
	shown := *s.Record // a read stores no end
	shown.meeting.State = s.meeting.State.AsOf(attendance(s).vacancy(), now)
	s = shown.Passes()

	if name != "" {
		if a, isAway := s.absentee(s.holderOf(name, name), now); isAway {
			list = append(list, a)
		}
		return list
	}

	list, isVisitor := s.meeting.State.Admitted(now.UnixMicro()), s.visiting(now)
	for _, p := range slices.AppendSeq(slices.Clone(s.index.away), s.Tombstones()) {
		a, isAway := s.absentee(p, now)
		if isAway && !a.Ended && !isVisitor(p) {
			list = append(list, a)
		}
	}
	slices.SortFunc(list, func(a, b admit.Absentee) int { return cmp.Or(cmp.Compare(b.LeftAt, a.LeftAt), cmp.Compare(a.ID, b.ID)) })
	return list
}

// visiting returns a test for the peers that are listed as waiting, or have a host's decision in place of their passes.
func (s Passes) visiting(now time.Time) func(*PeerState) bool {
	m := s.meeting.State
	counts := func(id string) bool { return m.Knows(id, now.UnixMicro()) && !m.HasGivenUp(id, now.UnixMicro()) }

	named := map[*PeerState]bool{} // a stored tombstone has only a hash of its identity
	for id, v := range m.Visitors {
		if v.Identity != "" && counts(id) {
			named[s.holderOf("", v.Identity)] = true
		}
	}
	return func(p *PeerState) bool { return named[p] || counts(admit.VisitorID(p.ID, p.class.subject)) }
}

// removeAway is RemovePeer for an entry of Away that has no peer. It reports whether there is one.
func (e gate) removeAway(id string, why Removal) bool {
	p := e.peers[id]
	if a, isAway := e.Passes().absentee(p, e.Now); isAway && !a.Ended {
		e.remove(p.Peer, why)
		return true
	}

	change, identity := e.meeting.State.Dismiss(id, e.Now.UnixMicro()), e.meeting.State.Visitors[id].Identity
	if change.IsZero() {
		return false
	}

	// An admitted visitor may also have a lapsed pass or have been moved out, which Away lists under the same entry.
	var holders []Peer
	holder := e.Passes().holderOf("", identity)
	hasOtherRight := identity != "" && holder != nil && (e.Passes().standing(holder, e.Now) == admit.Lapsed || e.Passes().hasMovedOut(holder))
	if hasOtherRight {
		holders = append(holders, voided(e.Edit, holder.Peer))
	}
	e.commitMeeting(change, holders...)
	return true
}
