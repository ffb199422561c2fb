package admit

// lastEnd is the setting whose At is the time at which a host last ended the meeting. It is stored
// and replicated as any other setting.
const lastEnd = "lastEnd"

// end voids all decisions about guests, also those that this node has yet to receive. Those who wait keep waiting.
func (m Meeting) end(now int64) Meeting {
	at := max(now, m.LastEnd()+1, m.Settings[mutedAll].At)
	for _, v := range m.Visitors { // another node's clock may be ahead
		at = max(at, v.At+1)
	}
	return Meeting{Settings: map[string]Setting{lastEnd: {At: at, Value: 1}}}
}

// isVoid reports whether a visitor has a decision of an earlier meeting.
func (m Meeting) isVoid(v Visitor) bool { return v.Status != waiting && v.At < m.LastEnd() }

// LastEnd names the room's present meeting: it is when a host ended the previous one, or 0. It only grows.
func (m Meeting) LastEnd() int64 { return m.Settings[lastEnd].At }
