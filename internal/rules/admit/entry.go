package admit

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/fjord-media/fjord/internal/rules/grant"
)

// Entry is what a request for a peer says to a Meeting.
type Entry struct {
	Exempt bool   // from the lock, the waiting room and JoinMuted
	Name   string // that a guest has chosen
	// JoinsMuted is JoinMuted for one guest, whose browser has had a host's mute.
	JoinsMuted bool `json:",omitzero"`
	// Edition is that of a guest's invitation. See Meeting.Edition.
	Edition int64
	// Returning turns Find into Connect for a guest that the room remembers. A node without
	// meetings only finds, and so adds no peer.
	Returning bool
	// LinkExpired says that such a guest needs a pass or a place in the waiting room.
	LinkExpired bool `json:",omitzero"`
	// Overrides marks a token that applies at once and in full, whatever other tokens have said, unless
	// the backend has restricted the peer since. If it changes Hidden, it gets a new peer.
	Overrides bool
	// Grants are those of such a token beside Fjord's permissions.
	Grants grant.Set
	// Signed is set for a refresh token, to the time of the backend's token that it continues. It may have
	// been signed while a withdrawal was in flight, so its own time does not order it.
	Signed int64
	// Undated is the exp of a backend's token that has no date, in Unix seconds. Nothing else tells that token from a
	// later one. A refresh token has that of the token which it continues.
	Undated int64 `json:",omitzero"`
	// Decided is what Deletions has about the identity.
	Decided grant.Summary
	// MovedOut is set while the backend moves a participant back, to when it has moved it out of this room, in
	// Unix milliseconds. It passes the lock and the waiting room, unless the meeting has ended since.
	MovedOut int64 `json:",omitzero"`
}

// OwnUndated is Undated, or 0 for a refresh token, which has a date of its own.
func (e Entry) OwnUndated() int64 {
	if e.Signed != 0 {
		return 0
	}
	return e.Undated
}

// Arrival is a request to enter.
type Arrival struct {
	Entry
	Step           Step
	Peer, Identity string
	ByBackend      bool
	Hidden         bool
	Standing       Standing
	Absence        Absence
}

// VisitorID is the same for all tokens of an identity, and safe in a URL.
func VisitorID(peer, identity string) string {
	if identity == "" {
		return peer
	}
	sum := sha256.Sum256([]byte(identity))
	return hex.EncodeToString(sum[:16])
}

// Decision is the result of Meeting.Enter.
type Decision struct {
	Err      error
	Deferred bool    // the guest gets its token but no peer
	Change   Meeting // applies with Err, or when the peer enters
	Waits    bool    // the backend gets its peer, which cannot connect until it is admitted
	Muted    bool    // it joins with all its audio muted
	Returns  bool    // it has needed no decision, because it was in this meeting before
}

// Enter decides about an arrival. participants counts the peers that are not hidden.
func (m Meeting) Enter(a Arrival, participants func() int, now int64) (d Decision) {
	isMovedBack := a.MovedOut*1000 > m.LastEnd()
	d.Returns = a.Standing != NoPass || isMovedBack
	if m.IsZero() && !a.JoinsMuted {
		return d
	}

	id := VisitorID(a.Peer, a.Identity)
	status := m.status(id, now)
	mayAsk := a.Absence.HadHost || (status == waiting && m.On(WaitingRoom))
	switch {
	case status == admitted:
		d.Returns = false
	case a.Exempt || !m.Restricted():
	case status == denied:
		return Decision{Err: ErrDenied}
	case a.Standing == Valid, a.Standing == Lapsed && !a.Absence.Overtaken, isMovedBack:
	case m.On(Locked) && !mayAsk:
		return Decision{Err: ErrLocked}
	case a.ByBackend:
		d.Waits = true
	case a.Step == Announce:
		return Decision{Deferred: true}
	default:
		return m.wait(id, a, now)
	}
	if status != "" {
		d.Change = changeOf(id, m.next(id, entered, now))
	}

	isNewcomer := !a.Exempt && !a.Hidden && a.Standing == NoPass
	d.Muted = isNewcomer && (a.JoinsMuted || m.mutesNewcomers(participants))
	return d
}

func (m Meeting) mutesNewcomers(participants func() int) bool {
	isLarge := m.On(JoinMutedAbove) && participants() >= m.Settings[JoinMutedAbove].Value
	return m.On(JoinMuted) || m.MutedAll() || isLarge
}

func (m Meeting) wait(id string, a Arrival, now int64) Decision {
	v := m.Visitors[id]
	switch known := m.Knows(id, now); {
	case known && now-v.Seen < refreshPeriod:
		return Decision{Err: ErrWaiting}
	case known:
		v.Seen = now
	case m.full(now):
		return Decision{Err: ErrWaitingRoomFull}
	default:
		v = m.next(id, waiting, now)
		v.Name, v.Identity, v.Viewer = a.Name, a.Identity, a.Hidden
	}
	return Decision{Err: ErrWaiting, Change: changeOf(id, v)}
}

func (m Meeting) full(now int64) bool {
	remembered := 0
	for _, v := range m.Visitors {
		if !v.forgotten(now) {
			remembered++
		}
	}
	return remembered >= maxVisitors || len(m.Waiting(now)) >= maxWaiting
}
