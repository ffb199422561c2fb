package bwe

import "time"

const (
	// stallStep is the rise of the delay between two packets that no queue explains: at the lowest
	// estimate, a bottleneck takes 0.4 s for a packet.
	stallStep = int64(700 * time.Millisecond)
	// stallMargin covers the packets that find the receiver's buffer still full.
	stallMargin = int64(200 * time.Millisecond)
	// A receiver that stalls again within stallSpacing needs a lower rate.
	stallSpacing = int64(10 * time.Second)
)

// stallFilter notices that the receiver has read nothing for a time, as when its process was stopped.
// The delay and the loss of the packets that were sent meanwhile say nothing about the path.
type stallFilter struct {
	previous delivery
	until    int64 // the send time at which the last stall ended; 0: there was none
}

// begins takes each packet that has arrived in order, and reports whether it is the first of a stall.
func (f *stallFilter) begins(d delivery) bool {
	previous := f.previous
	f.previous = d
	step := (d.arrived - d.sent) - (previous.arrived - previous.sent)
	if previous.sent == 0 || step < stallStep || f.until != 0 && d.sent-f.until < stallSpacing {
		return false
	}
	f.until = d.sent + min(step, stallSpacing) + stallMargin
	return true
}

func (f *stallFilter) covers(sent int64) bool { return sent < f.until }
