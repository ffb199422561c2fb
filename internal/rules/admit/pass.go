package admit

import "time"

// A pass is the right to enter past the lock and the waiting room. Hosts and exempt peers need none.

// ReturnTime is how long after its connection a peer has at least a Lapsed pass.
const ReturnTime = time.Hour

// Standing is what a peer has of a pass. Its values go between nodes.
type Standing string

// The standings.
const (
	NoPass Standing = ""
	Valid  Standing = "valid"
	// Lapsed enters unless it is overtaken. Then it waits for a decision, also under a lock if the meeting has had a host.
	Lapsed Standing = "lapsed"
)

// Holder is what decides about the pass of a peer, whatever its protocol.
type Holder struct {
	Void      bool // by "Leave", a removal, a revocation or the end of its meeting
	Connected bool
	Unused    bool // it has not connected since it was added or admitted
	Revoked   bool // its invitation was revoked during its call
	LeftAt    time.Time
}

// Standing is the one rule for who may return.
func (h Holder) Standing(now time.Time) Standing {
	switch absence := now.Sub(h.LeftAt); {
	case h.Void:
		return NoPass
	case h.Connected, h.Unused, absence < Grace:
		return Valid
	case absence < ReturnTime && !h.Revoked:
		return Lapsed
	}
	return NoPass
}

// Absence is what has happened without the holder of a Lapsed pass. It goes between nodes.
type Absence struct {
	// Overtaken says that a newcomer has been let in since it left, or that a host has been connected since its
	// Grace ended. Neither is ever undone within a meeting.
	Overtaken bool
	HadHost   bool // the present meeting
}

// Absentee is someone who is not connected, and has more rights than a newcomer. It goes between nodes.
type Absentee struct {
	ID       string // of its peer, also of a former one, or of an admitted Visitor
	Identity string
	Name     string
	Standing Standing
	Absence  Absence // with a Lapsed pass
	LeftAt   int64   // in Unix milliseconds; 0: it has not connected
	Host     bool
	Exempt   bool
	Moved    bool // to another room, from which the backend can move it back
	// Ended marks a host of an earlier meeting. It can only download the recordings that began before LeftAt.
	Ended bool
}
