package forward

import (
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// A browser reserves at most its own RTT for retransmissions. That covers neither a repair on the
// publisher's uplink nor a second attempt, so the repaired frame misses its playout time. The
// playout-delay header extension asks the browser to wait for as long as recent repairs have taken.
//
// Each subscription measures how late its packets leave, whichever link or node has lost them. So
// nodes exchange nothing about it, except in a move.
//
// A video whose repairs take longer than the limit gets no delay. The delay ends within about 12 s after the loss.
//
// The extension delays only the video. A browser lets the audio follow slowly, and only within one stream. So
// the whole limit is for a client that delays the audio itself, and that client is notified of each delay.

// delayUnits is a time in the unit of the header extension.
type delayUnits uint8

const (
	delayUnit = int64(10 * time.Millisecond)
	// noDelay is below every browser's own delay. A minimum of 0 would select Chromium's low-latency renderer.
	noDelay delayUnits = 1
	// maxPlayout is the extension's maximum, which stays at libwebrtc's default of 10 s.
	maxPlayout = 1000
	// longestLimit is the largest useful limit, because no packet is repaired later than this.
	longestLimit = time.Second
	// videoOnlyLimit is for a client without Options.DelaysAudio. Its audio has a jitter buffer too,
	// so this much leaves the video less than 100 ms behind the voice.
	videoOnlyLimit = 120 * time.Millisecond

	// repairSlack is the time for assembling and decoding a repaired frame.
	repairSlack = int64(60 * time.Millisecond)
	// Repairs are remembered for 8 s, as the longest of each period. The delay covers the second longest
	// period, so that a single burst of losses adds none.
	repairPeriod  = int64(250 * time.Millisecond)
	repairPeriods = 32
	// loweringStep lowers the delay by 100 ms a second, the rate at which libwebrtc changes its own.
	loweringStep = 10 * delayUnit
	// announcingFrames is how many frames carry a value. The client keeps it afterwards.
	announcingFrames = 10

	// delayReportPeriod repeats PlayoutDelay, so that the client can drop a delay whose video has stopped or moved.
	delayReportPeriod = int64(2 * time.Second)
	// reportedFall is the least decrease that is reported early. Audio cannot follow a decrease closely anyway.
	reportedFall delayUnits = 5
)

// playout is the delay of one video subscription. It is guarded by downTrack.mu.
type playout struct {
	frame   uint32     // the timestamp of the newest frame
	delay   delayUnits // 0 before the first frame
	stamp   delayUnits // of the packets of that frame; 0: they lack the extension
	pending uint8      // frames that will carry the delay
	barred  bool       // see AllowPlayoutDelay
	repairs *repairLog // nil until the first repair
}

type repairLog struct {
	needed    [repairPeriods]delayUnits // a ring by period
	period    int64                     // the newest
	changedAt int64                     // of the delay
	second    delayUnits                // the result of target, which every frame needs; 0: out of date

	reported   delayUnits // in the newest PlayoutDelay; 0: none yet
	reportedAt int64
}

// advance forgets the periods that are too old, and returns the current one.
func (l *repairLog) advance(now int64) *delayUnits {
	period := max(now/repairPeriod, l.period)
	for p := max(l.period, period-repairPeriods) + 1; p <= period; p++ {
		l.needed[p%repairPeriods], l.second = 0, 0
	}
	l.period = period
	return &l.needed[period%repairPeriods]
}

func (l *repairLog) target(now int64) delayUnits {
	if l.advance(now); l.second != 0 {
		return l.second
	}
	longest, second := noDelay, noDelay
	for _, needed := range l.needed {
		longest, second = max(longest, needed), max(second, min(longest, needed))
	}
	l.second = second
	return second
}

func (o *playout) note(needed delayUnits, now int64) {
	if o.repairs == nil {
		o.repairs = &repairLog{}
	}
	current := o.repairs.advance(now)
	*current, o.repairs.second = max(*current, needed), 0
}

// adapt raises the delay at once, and lowers it gradually.
func (o *playout) adapt(now int64) {
	next := noDelay
	if l := o.repairs; l != nil && !o.barred {
		target, lowered := l.target(now), int64(o.delay)-max(now-l.changedAt, 0)/loweringStep
		next = delayUnits(max(int64(target), lowered))
		if next != o.delay || next == target {
			l.changedAt = now
		}
	}
	if next != o.delay {
		o.delay, o.pending = next, announcingFrames
	}
}

// next returns the value for the header of a packet that is sent for the first time, or 0. All packets
// of a frame get the same, so that they keep one size for UDP segmentation offload.
func (o *playout) next(p *rtp.Packet, timestamp uint32) delayUnits {
	if o.delay != 0 && int32(timestamp-o.frame) <= 0 {
		if timestamp != o.frame {
			return 0
		}
		return o.stamp
	}
	o.adapt(p.Arrival)
	if p.Frame.KeyFrame { // the client may have missed any number of frames
		o.pending = announcingFrames
	}
	o.frame, o.stamp = timestamp, 0
	if o.pending > 0 {
		o.pending, o.stamp = o.pending-1, o.delay
	}
	return o.stamp
}

// takeReport reports whether a PlayoutDelay is due, and counts it as sent.
func (o *playout) takeReport(now int64) bool {
	l := o.repairs
	if l == nil {
		return false
	}

	reported := max(l.reported, noDelay)
	changed := o.delay > reported || o.delay+reportedFall <= reported
	ended := o.delay == noDelay && reported > noDelay
	stale := o.delay > noDelay && now-l.reportedAt >= delayReportPeriod
	if !changed && !ended && !stale {
		return false
	}

	l.reported, l.reportedAt = o.delay, now
	return true
}

// announce is next, and also reports the delay of the track to a client that delays its audio.
func (o *playout) announce(l *Link, t *Track, p *rtp.Packet, timestamp uint32) delayUnits {
	stamp := o.next(p, timestamp)
	if l.options.DelaysAudio && o.takeReport(p.Arrival) {
		l.emit(PlayoutDelay{Track: t, Delay: o.duration()})
	}
	return stamp
}

// noteRepair takes a packet that leaves after newer ones. d.mu is held.
func (d *downTrack) noteRepair(numbers rewritten, now int64) {
	if d.codec.PlayoutID == 0 {
		return
	}
	r, limit := &d.rewrite, d.link.playoutLimit()
	late := now - r.lastAt + ticksToTime(r.lastRTP-numbers.timestamp, r.clockRate)
	if late >= limit { // a delay would not help, and this may follow an outage that has lost the last announcement
		d.playout.pending = announcingFrames
		return
	}
	d.playout.note(delayUnits(min(max(late, 0)+repairSlack, limit)/delayUnit), now)
}

// inherit keeps the delay of the previous subscription, until new repairs replace it.
func (o *playout) inherit(delay time.Duration, limit, now int64) {
	needed := delayUnits(min(max(int64(delay), 0), limit) / delayUnit)
	if needed > noDelay {
		o.note(needed, max(now-repairPeriod, 0))
		o.note(needed, now)
	}
}

// AllowPlayoutDelay implements Stream.
func (d *downTrack) AllowPlayoutDelay(allowed bool) {
	d.locked(func() { d.playout.barred = !allowed })
}

// duration is 0 without a delay.
func (o *playout) duration() time.Duration {
	if o.delay <= noDelay {
		return 0
	}
	return time.Duration(int64(o.delay) * delayUnit)
}

// extension is the minimum and the maximum delay, in 12 bits each.
func (u delayUnits) extension() [3]byte {
	return [3]byte{byte(u >> 4), byte(u<<4) | maxPlayout>>8, maxPlayout & 0xff}
}

// playoutLimit is the longest delay that the client may be asked for.
func (l *Link) playoutLimit() int64 {
	limit := videoOnlyLimit
	if l.options.DelaysAudio {
		limit = longestLimit
	}
	return int64(min(max(l.node.MaxPlayoutDelay, 0), limit))
}
