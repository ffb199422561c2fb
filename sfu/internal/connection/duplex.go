package connection

import (
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// Receiving returns an offer in which every m-line that can carry a subscription is RecvOnly.
func (p Profile) Receiving(o jsep.Offer) jsep.Offer {
	if !p.SharesLines {
		return o
	}
	o.Lines = slices.Clone(o.Lines)
	for i, l := range o.Lines {
		if l.Duplex {
			o.Lines[i].Direction = jsep.RecvOnly
		}
	}
	return o
}

// duplex adds what the server receives on an m-line to what it sends there.
func duplex(sent, received jsep.Reply) jsep.Reply {
	if received.Direction == jsep.RecvOnly {
		sent.Duplex, sent.RIDs = true, received.RIDs
		sent.Others = othersThan(append([]jsep.Codec{received.Codec}, received.Others...), sent.Codec)
	}
	return sent
}
