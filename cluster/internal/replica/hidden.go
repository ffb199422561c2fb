package replica

import (
	"slices"

	"github.com/fjord-media/fjord/room"
)

// hiddenMark is an entry of a hidden viewer's Muted, which names no track. Nodes of release 1528153
// drop the identity from the records that they pass on, but keep this.
const hiddenMark = "\x00hidden"

func (p *Peer) identity() room.Identity {
	id := p.Identity.Value
	id.Hidden = id.Hidden || slices.Contains(p.Muted.Value, hiddenMark)
	return id
}
