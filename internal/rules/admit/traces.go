package admit

import "time"

// Trace names a setting whose Value says when something last happened in a meeting, in Unix milliseconds.
// It outlasts the record of the peer that has left it. Its At only orders the writes, so a time from a
// clock that was ahead can be replaced.
type Trace string

// The traces.
const (
	LastPerson   Trace = "lastPerson"   // has left, with no other one connected
	LastHost     Trace = "lastHost"     // has left
	LastNewcomer Trace = "lastNewcomer" // was admitted, or has entered
)

// When is 0 unless the present meeting has the trace.
func (m Meeting) When(t Trace) int64 {
	if s := m.Settings[string(t)]; s.At > m.LastEnd() {
		return int64(s.Value)
	}
	return 0
}

func (m Meeting) latestTrace() int64 {
	return max(m.Settings[string(LastPerson)].At, m.Settings[string(LastHost)].At, m.Settings[string(LastNewcomer)].At)
}

// Leave returns a change with a trace added, unless the meeting has a later time for it. A time in the future
// is a wrong clock's: it is not taken, and yields to one that has just happened.
func (m Meeting) Leave(change Meeting, t Trace, at int64, now time.Time) Meeting {
	known := m.Settings[string(t)]
	earliest, latest := now.UnixMilli()-MaxAhead, now.UnixMilli()+MaxAhead
	corrects := int64(known.Value) > latest && at > earliest
	if at > latest || (at <= int64(known.Value) && !corrects) {
		return change
	}

	s := Setting{At: max(at*1000, known.At+1, m.LastEnd()+1), Value: int(at)}
	change.Settings = union(change.Settings, map[string]Setting{string(t): s})
	return change
}

// AbsenceSince takes times in Unix milliseconds. hostSeenAt is 0 if the meeting has had no host.
func (m Meeting) AbsenceSince(leftAt, hostSeenAt int64) Absence {
	return Absence{Overtaken: m.When(LastNewcomer) > leftAt || hostSeenAt >= leftAt+Grace.Milliseconds(), HadHost: hostSeenAt != 0}
}
