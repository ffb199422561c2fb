package forward

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// Rules by which a variant of a simulcast track counts as active.
const (
	activityPeriod = time.Second
	activityLeast  = 5 // packets per period
	activityProof  = 2 // good periods before an inactive variant counts again

	// quietSpread is by how much the newest packets of the layers of a quiet picture
	// may differ in age.
	quietSpread = int64(5 * time.Second)

	// A layer has stopped when a lower one has flowed without it for stopTime, and for stopFrames
	// frames. Encoders skip a few frames after a keyframe.
	stopTime   = int64(300 * time.Millisecond)
	stopFrames = 5
)

func (v *Variant) count(p *rtp.Packet) {
	if v.expected && p.Frame.KeyFrame && !v.active.Load() {
		v.expected = false
		v.restartPeriod(p.Arrival)
		v.active.Store(true)
	}
	v.packets++
	v.bytes += len(p.Bytes())
	v.meter.Add(p.Frame, wireSize(p))
	if p.Extended < v.highest || len(p.Payload()) == 0 {
		return // retransmissions and padding continue after a layer has stopped
	}
	if p.Arrival-v.newest > stopTime {
		v.flowing = p.Arrival
	}
	v.highest, v.newest = p.Extended, p.Arrival
	if v.track.screen.Load() {
		v.keyFrameSize.add(p)
	}
	if p.Marker {
		v.frames++
	}
}

func (v *Variant) restartPeriod(now int64) {
	v.packets, v.bytes, v.frames, v.since = 0, 0, 0, now
	v.meter.Discard()
}

// stopped reports whether a lower variant flows without this one.
func (v *Variant) stopped() bool {
	return slices.ContainsFunc(v.track.variants, func(lower *Variant) bool {
		return lower.Bitrate() < v.Bitrate() && lower.frameTime > 0 &&
			lower.newest-max(v.newest, lower.flowing) > max(stopTime, stopFrames*lower.frameTime)
	})
}

// superseded reports whether subscribers should use another variant.
func (v *Variant) superseded() bool { return !v.Active() && v.track.quietSince() == 0 }

// keepLowestVariant moves subscribers to the lowest active variant, until the others have flowed
// for two more periods. It runs on the publisher's goroutine.
func (t *Track) keepLowestVariant() {
	for _, v := range t.variants {
		if slices.ContainsFunc(t.variants, func(o *Variant) bool { return o.Active() && o.Bitrate() < v.Bitrate() }) {
			v.good, v.expected = -1, false
			v.active.Store(false)
		}
	}
}

// measure ends a period. A simulcast layer that is not sent keeps its last rates, which are the
// best guess for when it returns.
func (v *Variant) measure(elapsed int64) {
	v.measured.Store(int64(v.bytes) * 8 * int64(time.Second) / elapsed)
	if v.frames > 0 {
		v.frameTime = elapsed / int64(v.frames)
	}
	if !v.track.Simulcast() || v.packets > 0 && !v.stopped() && (v.Active() || v.good > 0 || v.packets < activityLeast) {
		v.meter.Slow = v.track.screen.Load()
		rates := v.meter.Measure(elapsed)
		v.layers.Store(&rates)
	}
}

// tick judges the activity: once per period, and at once when a layer stops.
func (v *Variant) tick(now int64) {
	if v.since == 0 {
		// A layer that was active before a move may never arrive here. It is judged once another has.
		if v.packets > 0 || v.Active() && slices.ContainsFunc(v.track.variants, func(o *Variant) bool { return o.since != 0 }) {
			v.since = now
		}
		return
	}
	if v.track.MutedBy() != "" { // it goes on as it was when it is unmuted
		v.restartPeriod(now)
		v.measured.Store(0)
		return
	}
	if v.Active() && v.stopped() {
		v.good = 0
		v.active.Store(false)
		return
	}
	elapsed := now - v.since
	if elapsed < int64(activityPeriod) {
		return
	}
	v.measure(elapsed)
	if v.packets > 0 {
		v.heard.Store(now)
	}
	enough := v.packets >= activityLeast && !v.stopped()
	v.restartPeriod(now)
	if !v.track.Simulcast() {
		return
	}
	switch {
	case !enough:
		v.good = 0
		v.active.Store(false)
	case !v.active.Load():
		if v.good++; v.good >= activityProof {
			v.active.Store(true)
		}
	}
}
