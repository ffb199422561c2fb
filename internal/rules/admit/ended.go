package admit

import "maps"

// lastEnd is the setting whose At is the time at which a host last ended the meeting. It is stored
// and replicated as any other setting.
const lastEnd = "lastEnd"

// end voids all decisions about guests, also those that this node has yet to receive, and denies the guests who wait.
func (m Meeting) end(now int64) Meeting {
	at := max(now, m.Settings[lastEnd].At+1)
	for _, v := range m.Visitors { // another node's clock may be ahead
		at = max(at, v.At+1)
	}

	change := Meeting{Settings: map[string]Setting{lastEnd: {At: at, Value: 1}}, Visitors: map[string]Visitor{}}
	for _, id := range m.Waiting(now) {
		if m.Visitors[id].Identity == "" { // a denial would keep an identity out of the next meeting too
			change.Visitors[id] = Visitor{Status: denied, At: at, Seen: now}
		}
	}
	return change
}

// isVoid reports whether a visitor has a decision of an earlier meeting.
func (m Meeting) isVoid(v Visitor) bool { return v.Status != waiting && v.At < m.Settings[lastEnd].At }

// For is the meeting as it applies to a host or a guest. A host's session outlasts the end, to download the recording.
func (m Meeting) For(host bool) Meeting {
	if _, hasEnded := m.Settings[lastEnd]; host && hasEnded {
		m.Settings = maps.Clone(m.Settings)
		delete(m.Settings, lastEnd)
	}
	return m
}

// LastEnd is when a host last ended the meeting, or 0. It only grows.
func (m Meeting) LastEnd() int64 { return m.Settings[lastEnd].At }
