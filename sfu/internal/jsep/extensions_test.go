package jsep

import (
	"strings"
	"testing"
)

// Chromium gives a camera that starts later the extensions of the first video m-line.
func TestEveryLineKeepsThePublishersExtensions(t *testing.T) {
	vp8 := Codec{Name: "VP8", PayloadType: 96, ClockRate: 90000}
	extensions := map[string]uint8{ExtMid: 1, ExtTransport: 2, ExtRID: 3, ExtRepairedRID: 4, ExtSendTime: 5}
	offer := Offer{Bundled: true, Lines: []Line{{Kind: "video", Mid: "0", Direction: RecvOnly, Codecs: []Codec{vp8}, Extensions: extensions}}}
	for _, direction := range []Direction{SendOnly, Inactive} {
		answer := Answer(offer, Local{Compact: true}, []Reply{{Direction: direction, Codec: vp8}})
		for uri := range extensions {
			if !strings.Contains(answer, " "+uri+"\r\n") {
				t.Errorf("%s: the answer lacks %s", direction, uri)
			}
		}
	}
}
