package sfu

import "slices"

// A client that offers once (WHEP) cannot negotiate again. When a track that it receives is taken
// away, its slot keeps the negotiated SSRC and codec, and a returning track continues that stream.

// resume gives the slots of such a client to tracks that replace their former ones.
func (s *session) resume(list []*Track) {
	sameID := func(l *slot, t *Track) bool { return l.former.ID() == t.ID() }
	sameRole := func(l *slot, t *Track) bool { return l.former.screen.Load() == t.screen.Load() }
	rest := slices.Clone(list)
	for _, preferred := range []func(*slot, *Track) bool{sameID, sameRole} {
		rest = slices.DeleteFunc(rest, func(t *Track) bool {
			at := slices.IndexFunc(s.slots, func(l *slot) bool { return l.continuesWith(t) && preferred(l, t) })
			switch {
			case at < 0:
				return false
			case s.peer.rules.Receives(t):
				s.slots[at].track, s.slots[at].mapped = t, true
			default:
				s.waiting = append(s.waiting, t)
			}
			return true
		})
	}
	for _, t := range rest {
		if slices.ContainsFunc(s.slots, func(l *slot) bool { return l.awaits(t) && sameRole(l, t) }) {
			s.log.Warn("the source has changed its codec, so the player must connect again", "track_id", t.ID(), "codec", t.config.Codec)
			s.lose()
		}
	}
	s.settle()
}

// awaits reports whether the slot is free, and has carried a track of the same owner and kind.
func (l *slot) awaits(t *Track) bool {
	return l.track == nil && l.former != nil && l.sending && l.former.Owner() == t.Owner() && l.former.Kind() == t.Kind()
}

// continuesWith reports whether the slot is free, and its client can decode the track with the
// codec that it negotiated for the former one.
func (l *slot) continuesWith(t *Track) bool {
	return l.awaits(t) && decodesAs(t, l.former)
}
