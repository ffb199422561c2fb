package forward

import "time"

const (
	// These are the times between the ticks of a publisher with a stable uplink, and so between its
	// transport-wide feedback. Browsers send theirs every 50 to 250 ms, depending on the bitrate.
	stableVideoTick = 100 * time.Millisecond
	stableAudioTick = 250 * time.Millisecond
	// rampUpTime covers the first bandwidth probes of a new stream.
	rampUpTime = int64(2 * time.Second)
)

// stability decides how often an uplink needs a tick. The zero value is stable.
type stability struct {
	rampsUntil int64
	lossyUntil int64 // also after a standing queue
}

func (s *stability) lossy(now int64) bool { return now < s.lossyUntil }

// period is 0 for the usual one.
func (s *stability) period(video bool, now int64) time.Duration {
	switch {
	case s.lossy(now) || now < s.rampsUntil:
		return 0
	case video:
		return stableVideoTick
	}
	return stableAudioTick
}

// noteTrouble returns to the usual ticks at once, after a loss or in a standing queue.
func (u *uplink) noteTrouble(now int64) {
	u.stability.lossyUntil = now + lossMemory
	if t := u.transport.Load(); t != nil {
		t.SetSendingPeriod(0)
	}
}

// hasTarget reports whether only a change of the track can change the choice of a variant. d.mu is held.
func (d *downTrack) hasTarget() bool {
	return !d.track.Simulcast() || d.choice.current == d.choice.target && d.track.variants[d.choice.current].Active()
}

func (d *downlink) tickSoon() {
	if t := d.transport.Load(); t != nil {
		t.TickSoon()
	}
}

// announceAvailability has the subscribers choose again if other variants are available than before.
// Those that have their target tick rarely.
func announceAvailability(t *Track) {
	var state uint32
	for i, v := range t.variants {
		if v.Active() && t.lowestUntil.Load() == 0 {
			state |= 1 << i
		}
	}
	if t.available.Swap(state) == state {
		return
	}
	for _, s := range *t.subs.Load() {
		if d, ok := s.(*downTrack); ok {
			d.down.tickSoon()
		}
	}
}
