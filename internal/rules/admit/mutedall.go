package admit

// mutedAll is the setting that a lasting MuteAll turns on. It is stored and replicated as any other
// setting, and counts only in the meeting in which it was set.
const mutedAll = "mutedAll"

// MutedAll reports whether a host has muted everyone, including those who join later.
func (m Meeting) MutedAll() bool { return m.On(mutedAll) && m.Settings[mutedAll].At > m.LastEnd() }

// setMutedAll is zero if nothing changes.
func (m Meeting) setMutedAll(on bool, now int64) Meeting {
	if m.MutedAll() == on {
		return Meeting{}
	}

	s := Setting{At: max(now, m.Settings[mutedAll].At+1, m.LastEnd()+1)}
	if on {
		s.Value = 1
	}
	return Meeting{Settings: map[string]Setting{mutedAll: s}}
}
