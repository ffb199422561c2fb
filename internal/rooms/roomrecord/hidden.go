package roomrecord

import (
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// hiddenMark is an entry of a hidden viewer's Muted, which names no track. A stored record
// that has passed through release 0.2.0 has this, but no identity.
const hiddenMark = "\x00hidden"

func (p *Peer) identity() room.Identity {
	id := p.Identity.Value
	id.Hidden = (id.Hidden || p.Marked(hiddenMark)) && !p.Marked(admit.MarkPromoted)
	return id
}
