package forward

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/allocator"
	"github.com/fjord-media/fjord/sfu/internal/svc"
	"github.com/fjord-media/fjord/sfu/internal/trunk"
	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	allVariants = 1<<MaxVariants - 1
	// trunkSpeakerHold is how long a camera keeps its priority after its endpoint has spoken.
	trunkSpeakerHold = 10 * time.Second

	// A keyframe of a remote track ends a pause if it follows a gap of this size and duration.
	pauseGap  = 8
	pauseTime = int64(time.Second)
)

// exportShare is a video's part of the budget. It is guarded by Relay.mu.
type exportShare struct {
	// hidden are the variants that Facts report as inactive, so that the other node's subscribers
	// switch to a lower one.
	hidden   uint32
	ceiling  int // the declared bitrate of the granted variant; 0: paused
	upgrades allocator.Backoff
	variants []*Variant // by step
	rates    []int
}

// TrunkBudget divides a trunk's budget among its exports. Audio is always sent. Videos lose their upper
// simulcast layers first, and are then paused; screen shares and speakers last. The zero value is ready.
type TrunkBudget struct {
	videos []*Export
	tracks []allocator.Track // by the index of videos
}

// Share applies a budget in bit/s; 0 is unlimited.
func (b *TrunkBudget) Share(budget int, exports map[uint32]*Export, now int64) trunk.Need {
	if budget == 0 {
		return grantAll(exports, now)
	}
	budget = max(budget-b.collect(exports, now), 0)
	if allocator.Allocate(budget, b.tracks) > budget+budget/20 {
		// The allocator exceeds a budget by up to 15 % to avoid a pause. Without a pacer that costs audio.
		allocator.Allocate(budget-budget/10, b.tracks)
	}
	for i, e := range b.videos {
		e.applyGrant(&b.tracks[i], now)
	}
	clear(b.videos)
	switch {
	case len(b.tracks) == 0:
		return trunk.NoVideo
	case allocator.Wanted(b.tracks) > budget:
		return trunk.Short
	}
	return trunk.Satisfied
}

// PauseVideo stops the video of exports until the next TrunkBudget.Share.
func PauseVideo(exports map[uint32]*Export, now int64) {
	for _, e := range exports {
		if e.track.Kind() == Video {
			e.withhold(allVariants, now)
		}
	}
}

func grantAll(exports map[uint32]*Export, now int64) (need trunk.Need) {
	for _, e := range exports {
		e.share.hidden, e.share.ceiling = 0, math.MaxInt
		if e.withhold(0, now); e.track.Kind() == Video && e.wanted.Load() != 0 {
			need = trunk.Satisfied
		}
	}
	return need
}

// collect lists the wanted videos in a stable order, and returns the bitrate of the audio.
func (b *TrunkBudget) collect(exports map[uint32]*Export, now int64) (audio int) {
	b.videos, b.tracks = b.videos[:0], b.tracks[:0]
	speech := Recency{}
	for _, e := range exports {
		speech.Add(e.track)
		switch wanted := e.wanted.Load() != 0 && e.track.MutedBy() == ""; {
		case e.track.Kind() == Audio:
			if wanted {
				audio += e.track.variants[0].fullRate()
			}
		case wanted && e.buildSteps():
			b.videos = append(b.videos, e)
		default: // it needs a grant before it starts
			e.share.ceiling = 0
			e.withhold(allVariants, now)
		}
	}
	slices.SortFunc(b.videos, func(x, y *Export) int { return cmp.Compare(x.label, y.label) })
	for _, e := range b.videos {
		t := e.share.demand(now)
		// This includes screen shares. allocator.Screen would rely on a pacer.
		if speech.SpokeWithin(e.track, trunkSpeakerHold) {
			t.Priority = allocator.Speaker
		}
		b.tracks = append(b.tracks, t)
	}
	return audio
}

func (v *Variant) fullRate() int {
	rates := v.rates()
	return rates.UpTo(svc.All())
}

// buildSteps lists the variants up to the highest that a subscriber targets. A step also pays for the
// lower variants that are wanted. It reports whether there is a step.
func (e *Export) buildSteps() bool {
	s, wanted, since := &e.share, e.wanted.Load(), e.track.quietSince()
	s.variants = slices.DeleteFunc(append(s.variants[:0], e.track.variants...), func(v *Variant) bool {
		return e.track.Simulcast() && !v.sent(since)
	})
	slices.SortStableFunc(s.variants, func(a, b *Variant) int { return a.Bitrate() - b.Bitrate() })
	s.rates = s.rates[:0]
	lower, rate, steps := 0, 0, min(1, len(s.variants))
	for i, v := range s.variants {
		rate = max(lower+v.fullRate(), rate+1)
		s.rates = append(s.rates, rate)
		if wanted&variantBit(v.index) != 0 {
			lower, steps = lower+v.fullRate(), i+1
		} else if rankOf(v.rid) <= e.highestRank() {
			steps = i + 1
		}
	}
	s.variants, s.rates = s.variants[:steps], s.rates[:steps]
	return steps > 0
}

func (s *exportShare) demand(now int64) allocator.Track {
	t := allocator.Track{Priority: allocator.Other, Steps: s.rates, Current: allocator.Paused}
	for i, v := range s.variants {
		if v.Bitrate() <= s.ceiling || i == 0 && s.ceiling != 0 {
			t.Current = i
		}
	}
	if s.upgrades.Waiting(now) {
		t.Barred = len(s.rates) - 1 - t.Current
	}
	return t
}

func (e *Export) applyGrant(t *allocator.Track, now int64) {
	s := &e.share
	if t.Granted > t.Current {
		s.upgrades.Upgraded(now)
	} else if t.Granted < t.Current {
		s.upgrades.Downgraded(now)
	}
	step := max(t.Granted, 0)
	s.ceiling, s.hidden = s.variants[step].Bitrate(), 0
	for _, v := range e.track.variants {
		if v.Bitrate() > s.ceiling || slices.Contains(s.variants[step+1:], v) {
			s.hidden |= variantBit(v.index)
		}
	}
	withheld := s.hidden
	if t.Granted == allocator.Paused {
		s.ceiling, withheld = 0, allVariants
	}
	e.withhold(withheld, now)
}

// withhold stops a set of variants, and asks for the keyframes at which the others resume.
func (e *Export) withhold(variants uint32, now int64) {
	wanted := e.wanted.Load()
	e.interrupted.And(wanted)
	e.interrupted.Or(variants & wanted &^ e.fresh.Load())
	resuming := (e.withheld.Swap(variants) | e.interrupted.Load()) & wanted &^ variants
	for i, v := range e.track.variants {
		if resuming&variantBit(i) != 0 {
			v.RequestKeyFrame(now)
		}
	}
}

// admit returns the packets of a batch that cross the trunk.
func (e *Export) admit(bit uint32, batch []*rtp.Packet) []*rtp.Packet {
	if e.sending()&bit == 0 {
		return nil
	}
	if e.interrupted.Load()&bit == 0 {
		return batch
	}
	for i, p := range batch {
		if p.Frame.KeyFrame {
			e.interrupted.And(^bit)
			return batch[i:]
		}
	}
	return nil
}

func (e *Export) sending() uint32 { return e.wanted.Load() &^ e.withheld.Load() }

// Paused reports whether the budget has no room for a video that the other node wants.
func (e *Export) Paused() bool {
	return e.withheld.Load() == allVariants && e.wanted.Load() != 0 && e.track.MutedBy() == ""
}

// endsPause reports whether an imported video resumes with this packet, after the trunk or this node has
// dropped those before it. They will never be sent, so the subscriber must not see a gap. d.mu is held.
func (d *downTrack) endsPause(p *rtp.Packet) bool {
	if !p.Frame.KeyFrame || d.audio != nil || !d.track.shadow || p.Extended <= d.rewrite.seen+1 {
		return false
	}
	return p.Extended == d.track.variants[d.choice.current].resumed.Load() ||
		p.Extended > d.rewrite.seen+pauseGap && p.Arrival-d.rewrite.lastAt > pauseTime
}
