package sfu

import "github.com/fjord-media/fjord/sfu/internal/subscription"

// canDecrypt is true for any track that is not encrypted end to end.
func (r Rules) canDecrypt(t *Track) bool { return r.decrypts || !t.Config().Encrypted }

// encryptedIn lists the encrypted tracks that a notice introduces.
func encryptedIn(n Notice) (list []*Track) {
	add := func(tracks []*Track) {
		for _, t := range tracks {
			if t.Config().Encrypted {
				list = append(list, t)
			}
		}
	}
	switch n := n.(type) {
	case Joined:
		for _, o := range n.Others {
			add(o.Tracks)
		}
	case TracksPublished:
		add(n.Tracks)
	}
	return list
}

// reportEncrypted notifies a client that cannot decrypt of the tracks that it therefore does not get.
// The log has only the first, because a room's tracks are usually all encrypted.
func (s *session) reportEncrypted(tracks []*Track) {
	takes := s.join.Policy.Fixed
	for _, t := range tracks {
		if !s.peer.rules.allows(t) || takes != nil && !takes(t.Owner()) {
			continue
		}
		if !s.loggedEncrypted {
			s.loggedEncrypted = true
			s.peer.log.Warn("track not forwarded: it is encrypted end to end, and the subscriber cannot decrypt", "endpoint_id", t.Owner(), "track_id", t.ID())
		}
		s.roster.introduce(t.Owner())
		s.client.Subscription(subscription.Unsupported{Track: t})
	}
}
