package roomrecord

import (
	room "github.com/fjord-media/fjord/internal/rooms/roomtype"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// hiddenMark is an entry of a hidden viewer's Muted, which names no track. Nodes of release 1528153
// drop the identity from the records that they pass on, but keep this.
const hiddenMark = "\x00hidden"

func (p *Peer) identity() room.Identity {
	id := p.Identity.Value
	id.Hidden = (id.Hidden || p.Marked(hiddenMark)) && !p.Marked(admit.MarkPromoted)
	return id
}
