package connection

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// Excluded names video codecs that a client offers, but that do not work on it, separated by spaces.
// It crosses between nodes as JSON.
type Excluded struct {
	Sending   string `json:",omitzero"`
	Receiving string `json:",omitzero"`
}

// apply removes them from the client's offer. A room that takes only one codec leaves a publisher no choice.
func (e Excluded) apply(o jsep.Offer, roomCodec string) {
	if roomCodec != "" {
		e.Sending = ""
	}
	for i, l := range o.Lines {
		names := e.Receiving
		if l.Direction == jsep.SendOnly {
			names = e.Sending
		}
		if rest := without(l.Codecs, names); len(rest) > 0 { // an m-line without a codec would be rejected for good
			o.Lines[i].Codecs = rest
		}
	}
}

func without(codecs []jsep.Codec, names string) []jsep.Codec {
	if names == "" {
		return codecs
	}
	return slices.DeleteFunc(slices.Clone(codecs), func(c jsep.Codec) bool {
		return slices.ContainsFunc(strings.Fields(names), func(name string) bool { return strings.EqualFold(name, c.Name) })
	})
}

// withOtherCodecs is the reply for Profile.ForgetsCodecs. It has one format of each codec, so that the
// client cannot send with another payload type than the server expects.
func withOtherCodecs(r jsep.Reply, line jsep.Line) jsep.Reply {
	if line.Kind != string(forward.Video) || len(line.Codecs) == 0 || r.Others != nil {
		return r
	}
	first := r.Codec
	if r.Direction == jsep.Inactive {
		first = line.Codecs[0]
	}
	r.Others = without(jsep.Forwardable(line), first.Name)
	return r
}
