package forward

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/internal/svc"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// Variant is one encoding of a track: the only one, or one of the simulcast
// layers l, m and h.
type Variant struct {
	track   *Track
	index   int
	rid     string
	history *rtp.History

	declared  atomic.Int64 // bit/s the publisher means to send
	measured  atomic.Int64 // bit/s in the last period
	active    atomic.Bool
	heard     atomic.Int64 // end of the newest period with a packet, monotonic ns; 0: none
	requested atomic.Int64 // when a key frame was asked for last, ns
	clock     atomic.Pointer[Clock]
	layers    atomic.Pointer[svc.Rates] // on a subscriber's link; nil: not measured yet
	height    atomic.Int32              // pixels, as the publisher declares; 0: not known
	first     atomic.Uint64             // the extended number of its first packet
	needed    atomic.Uint64             // see needFrom
	resumed   atomic.Uint64             // the extended number of the keyframe that has ended the last skip
	fetches   fetches
	line      lineCount

	keyFrameSize keyFrameSize // of a screen

	relayedJoin atomic.Int64 // when a remote track's node was last asked for a joining subscriber

	// of the publisher's goroutine
	packets, bytes int
	since          int64
	good           int
	meter          svc.Meter
	frames         int    // in this period
	frameTime      int64  // between frames in the last period
	highest        uint64 // extended sequence number
	newest         int64  // its arrival
	flowing        int64  // since when packets arrive without a gap of stopTime
	expected       bool   // dynacast has restarted it: it is active from its next keyframe
	fanOut         fanOut
}

// Clock relates a variant's RTP timestamps to the node's monotonic time.
type Clock struct {
	Timestamp uint32
	At        int64  // monotonic nanoseconds
	Epoch     uint32 // of the stream that the timestamps are of, see rtp.Epoch
}

func newVariant(t *Track, index int, rid string) *Variant {
	size := historySize
	if t.config.Kind == Audio {
		size = historySizeAudio
	} else if t.caches() {
		size = cacheSize
	}
	v := &Variant{track: t, index: index, rid: rid, history: rtp.NewHistory(size)}
	if t.caches() {
		v.history.KeepGroup()
	}
	v.declared.Store(int64(declaredBitrate(t.config, rid)))
	v.active.Store(!t.Simulcast())
	return v
}

// Bitrates that publishers mean to send when they say nothing (bit/s).
const (
	defaultHigh   = 2_500_000
	defaultMedium = 500_000
	defaultLow    = 150_000
	defaultAudio  = 50_000
)

func declaredBitrate(c TrackConfig, rid string) int {
	if n := c.Bitrates[rid]; n > 0 {
		return n
	}
	switch {
	case c.Kind == Audio:
		return defaultAudio
	case rid == "l":
		return defaultLow
	case rid == "m":
		return defaultMedium
	}
	return defaultHigh
}

// RID names the variant: "l", "m" or "h".
func (v *Variant) RID() string { return v.rid }

// Active reports whether packets of the variant arrive. Without simulcast it
// is always true: a shared screen may legally be silent.
func (v *Variant) Active() bool { return v.active.Load() }

// Bitrate is what the publisher means to send, in bit/s.
func (v *Variant) Bitrate() int { return int(v.declared.Load()) }

// SetBitrate replaces what the publisher means to send (bit/s, above 0).
func (v *Variant) SetBitrate(bps int) {
	if bps > 0 {
		v.declared.Store(int64(bps))
	}
}

// Height is the frame height that the publisher has declared, or 0. Its frames may be smaller.
func (v *Variant) Height() int { return int(v.height.Load()) }

// Measured is what arrived in the last second, in bit/s.
func (v *Variant) Measured() int { return int(v.measured.Load()) }

// rates are the bitrates of the variant's layers. Until they are measured, the declared bitrate
// counts.
func (v *Variant) rates() svc.Rates {
	if r := v.layers.Load(); r != nil {
		return *r
	}
	return svc.Rates{{cmp.Or(v.Measured(), v.Bitrate())}}
}

// History keeps the variant's newest packets.
func (v *Variant) History() *rtp.History { return v.history }

// SetClock notes which RTP timestamp was sampled at which monotonic time.
func (v *Variant) SetClock(c Clock) { v.clock.Store(&c) }

// Clock is the newest clock, nil before the first sender report.
func (v *Variant) Clock() *Clock { return v.clock.Load() }

// sampledAt is when a timestamp of the stream with an extended sequence number was sampled. ok is
// false before that stream's first sender report.
func (v *Variant) sampledAt(extended uint64, timestamp uint32) (at int64, ok bool) {
	c := v.Clock()
	if c == nil || c.Epoch != rtp.Epoch(extended) {
		return 0, false
	}
	return c.At + ticksToTime(timestamp-c.Timestamp, v.track.config.ClockRate), true
}

// RequestKeyFrame asks the publisher for a key frame, unless it was asked less
// than half a second ago (now: monotonic nanoseconds).
func (v *Variant) RequestKeyFrame(now int64) {
	last := v.requested.Load()
	if last != 0 && now-last < int64(keyFrameSpacing) {
		return
	}
	if v.track.config.KeyFrame != nil && v.track.MutedBy() == "" && v.requested.CompareAndSwap(last, now) {
		v.track.config.KeyFrame(v.index)
	}
}

// renewed says that the publisher goes on with another stream: whatever it was
// asked for before, it was asked of the one that is gone.
func (v *Variant) renewed(now int64) {
	v.requested.Store(0)
	v.RequestKeyFrame(now)
}

// take notes packets and drops those that were there before.
func (v *Variant) take(batch []*rtp.Packet) []*rtp.Packet {
	kept := batch[:0]
	for i, p := range batch {
		if !v.history.Add(p) {
			if len(kept) == i {
				kept = slices.Clip(kept) // the next append copies, because the caller releases what is in batch
			}
			continue
		}
		if v.highest == 0 {
			v.first.CompareAndSwap(0, p.Extended)
		}
		if p.Frame.KeyFrame && v.track.Kind() == Video {
			v.track.joins.wanted.And(^variantBit(v.index))
		}
		v.count(p)
		kept = append(kept, p)
	}
	if v.track.Simulcast() && !v.track.shadow && !v.active.Load() && v.since == 0 && len(kept) > 0 {
		v.active.Store(true) // a new variant counts from its first packet
	}
	return kept
}
