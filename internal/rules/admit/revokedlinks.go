package admit

// revokedLinks is the setting whose At is the edition of a room's invitations. It is stored
// and replicated as any other setting.
const revokedLinks = "revokedLinks"

// Edition is the time of the last revocation of the room's invitations, or 0. An invitation and the
// tokens of its guests have the edition in which it was made.
func (m Meeting) Edition() int64 { return m.Settings[revokedLinks].At }

// Revokes reports whether the invitations of an edition are revoked. A later edition is valid, because this
// node may not have received it yet.
// A node that was cut off also refuses the links that it has made meanwhile, once it reconnects.
func (m Meeting) Revokes(edition int64) bool { return edition < m.Edition() }

// NextEdition is the Command.Edition for a revocation at a time.
func (m Meeting) NextEdition(now int64) int64 { return max(now, m.Edition()+1) }

// hasRevokedLink reports whether a guest was waiting or admitted at the last revocation, and so needs a new link.
// A visitor with an identity has a join token.
func (m Meeting) hasRevokedLink(v Visitor) bool {
	return v.Status != denied && v.Identity == "" && v.At < m.Edition()
}

// RefusesRevocation reports whether another revocation has overtaken the link with which a host asks for one.
// The room's owner decides that, because a host could otherwise race the backend for a new link.
// The repetition of a command that has taken effect is not refused.
func (m Meeting) RefusesRevocation(c Command) bool {
	return c.Link != nil && m.Revokes(*c.Link) && c.Edition != m.Edition()
}

// revoke changes nothing if it is repeated. It also takes effect if the requesting node has missed a later edition.
func (m Meeting) revoke(edition int64) Meeting {
	if edition != m.Edition() {
		edition = m.NextEdition(edition)
	}
	return Meeting{Settings: map[string]Setting{revokedLinks: {At: edition, Value: 1}}}
}
