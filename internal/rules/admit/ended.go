package admit

import "time"

// The settings whose At is the time at which a meeting ended. They are stored and replicated as any other.
const (
	// lastEnd is by a request of a host or of the backend.
	lastEnd = "lastEnd"
	// lastTimeout is by a Vacancy. Its Value is when that end was due, in Unix milliseconds.
	lastTimeout = "lastTimeout"
)

// VacantTime is how long a meeting outlasts its last participant.
const VacantTime = time.Hour

// Vacancy says that no participant is connected to a room. It goes between nodes.
type Vacancy struct {
	Vacant bool
	// Since is when the last participant of the present meeting left, in Unix milliseconds, or 0 if it has had none.
	// It is in the future while someone may be moved back.
	Since int64
}

// Exceeds reports whether the room has been vacant for longer than a time.
func (v Vacancy) Exceeds(limit time.Duration, now time.Time) bool {
	return v.Vacant && now.Sub(time.UnixMilli(v.Since)) > limit
}

// end voids all decisions about guests, also those that this node has yet to receive. Those who wait keep waiting.
func (m Meeting) end(now int64) Meeting {
	return Meeting{Settings: map[string]Setting{lastEnd: {At: m.endTime(now), Value: 1}}}
}

// endTime follows all decisions of the present meeting.
func (m Meeting) endTime(earliest int64) int64 {
	at := max(earliest, m.LastEnd()+1, m.Settings[mutedAll].At, m.latestTrace())
	for _, v := range m.Visitors { // another node's clock may be ahead
		at = max(at, v.At+1)
	}
	return at
}

// TimeOut is the change that ends a meeting whose participants have gone, or zero. It does not depend on when it is
// asked for, so a reader can show the end before a request has stored it.
func (m Meeting) TimeOut(v Vacancy, now time.Time) Meeting {
	if v.Since == 0 && m.MutedAll() { // by a host who has not connected
		v.Since = m.Settings[mutedAll].At / 1000
	}

	due := time.UnixMilli(v.Since).Add(VacantTime)
	isDue := v.Vacant && v.Since != 0 && !now.Before(due)
	if !isDue || int64(m.Settings[lastTimeout].Value) == due.UnixMilli() {
		return Meeting{}
	}
	return Meeting{Settings: map[string]Setting{lastTimeout: {At: m.endTime(due.UnixMicro()), Value: int(due.UnixMilli())}}}
}

// AsOf is the meeting after any TimeOut.
func (m Meeting) AsOf(v Vacancy, now time.Time) Meeting {
	m, _ = m.Merge(m.TimeOut(v, now), now.UnixMicro())
	return m
}

// isVoid reports whether a visitor has a decision of an earlier meeting.
func (m Meeting) isVoid(v Visitor) bool { return v.Status != waiting && v.At < m.LastEnd() }

// LastEnd names the room's present meeting: it is when the previous one ended, or 0. It only grows.
func (m Meeting) LastEnd() int64 { return max(m.LastRequestedEnd(), m.Settings[lastTimeout].At) }

// LastRequestedEnd leaves out the ends by TimeOut, which disconnect no peer.
func (m Meeting) LastRequestedEnd() int64 { return m.Settings[lastEnd].At }
