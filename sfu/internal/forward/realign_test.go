package forward

import (
	"testing"

	"github.com/pion/rtcp"
)

func TestRealignment(t *testing.T) {
	type feedback struct {
		base, count uint16
		skipped     bool
	}
	for name, c := range map[string]struct {
		feedback []feedback
		next     uint16
	}{
		"the lost node's numbers are higher": {[]feedback{{1, 2000, true}, {5, 1996, true}, {2001, 0, false}}, 2001},
		"they are lower":                     {[]feedback{{60000, 5540, false}, {1, 2000, false}}, 11},
	} {
		d := &downlink{}
		d.sequence.Store(10)
		d.realignment.Store(&realignment{})
		for _, f := range c.feedback {
			if got := d.skipsFeedback(&rtcp.TransportLayerCC{BaseSequenceNumber: f.base, PacketStatusCount: f.count}); got != f.skipped {
				t.Errorf("%s: %+v: skipped %v", name, f, got)
			}
		}
		if got := d.nextTransport(); got != c.next {
			t.Errorf("%s: the next number is %d, want %d", name, got, c.next)
		}
	}
}
