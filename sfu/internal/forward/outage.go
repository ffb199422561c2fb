package forward

import "time"

// A receiver infers SRTP's rollover counter from the last packet that it has received (RFC 3711
// §3.3.1). If the next one is 2^15 or more numbers ahead, it decrypts nothing of that SSRC any more.
// So the numbers that an outage uses up, plus one jump, must stay below that. The rest of the range
// is for the packets between two ticks.
const (
	// maxGap is the largest jump of outgoing numbers. After a larger one, the stream continues from a
	// keyframe without the gap.
	maxGap = 1 << 13
	// maxUnconfirmed is how many numbers a subscription uses while its client is silent.
	maxUnconfirmed = 1 << 14

	outageSilence = int64(time.Second)
)

// outage is guarded by downTrack.mu.
type outage struct {
	confirmed uint64 // downTrack.usedNumbers when the client was last not silent; 0: before the first tick
	holds     bool   // nothing is forwarded
}

// usedNumbers grows with each number of the media stream or its RTX stream. d.mu is held.
func (d *downTrack) usedNumbers() uint64 { return d.rewrite.last + uint64(d.repair.sequence) }

// unconfirmed is how many numbers the client may have missed in a row. d.mu is held.
func (d *downTrack) unconfirmed() uint64 {
	if d.outage.confirmed == 0 {
		return 0
	}
	return d.usedNumbers() - min(d.outage.confirmed, d.usedNumbers())
}

// watchOutage is called at each tick, with the time since the client's last packet.
func (d *downTrack) watchOutage(silence int64, hasRoute bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	silent := silence > outageSilence
	if !silent || d.outage.confirmed == 0 {
		d.outage.confirmed = d.usedNumbers()
	}
	if d.outage.holds {
		d.rewrite.interrupted = true
	}
	d.outage.holds = silent && (!hasRoute || d.unconfirmed() >= maxUnconfirmed)
}
