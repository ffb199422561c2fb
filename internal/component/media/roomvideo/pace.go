package roomvideo

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// quality is the frame size and rate of the composed video.
type quality struct {
	size
	rate int
}

func (q quality) period() int64 { return int64(time.Second) / int64(q.rate) }

const (
	fullRate = 24
	// Quality drops after overloadSeconds different seconds with an overload within
	// overloadWindow, so that one stall does not count.
	overloadSeconds = 5
	overloadWindow  = 15 * time.Second
	// Quality rises by a level after firstRecovery without overload. That time doubles whenever a
	// rise is undone within probation, because each such attempt takes CPU time from calls.
	firstRecovery = 15 * time.Second
	maxRecovery   = 4 * time.Minute
	probation     = time.Minute
	lowestLevel   = 4
)

// fullSize is that of Fishjam's streams.
func fullSize() size { return size{1920, 1080} }

func smallSize() size { return size{1280, 720} }

// pace chooses the quality that the machine sustains.
type pace struct {
	full         size
	constantSize bool
	maxRate      int // with constantSize; 0: fullRate

	level    int
	observed int64
	// clock advances by at most a second with each frame, so that very slow frames count too.
	clock     int64
	overloads []int64 // by clock
	calmSince int64
	recovery  time.Duration // the wait after the last drop
	roseAt    int64         // 0: the last change was a drop
}

// quality is that of the present level. A recording or an RTMP stream has a constant size, and so loses only
// frames. HLS ends at a third of its size. Some tiles then show only keyframes (role.sparse).
func (p *pace) quality() quality {
	if p.constantSize {
		return quality{p.full, min([...]int{fullRate, 16, 12, 8, 4}[p.level], cmp.Or(p.maxRate, fullRate))}
	}
	thirds := [...]int{3, 3, 2, 1, 1}[p.level]
	return quality{size{p.full.width * thirds / 3 &^ 1, p.full.height * thirds / 3 &^ 1}, [...]int{fullRate, 12, 12, 12, 6}[p.level]}
}

// observe is called after each frame.
func (p *pace) observe(now int64, overloaded bool) {
	p.clock, p.observed = p.clock+min(now-p.observed, int64(time.Second)), now
	if !overloaded {
		wait := firstRecovery
		if p.roseAt == 0 {
			wait = max(wait, p.recovery)
		}
		if p.level > 0 && now-p.calmSince >= int64(wait) {
			p.level, p.calmSince, p.roseAt = p.level-1, now, now
		}
		return
	}
	p.calmSince = now
	p.overloads = slices.DeleteFunc(p.overloads, func(at int64) bool { return p.clock-at > int64(overloadWindow) })
	if n := len(p.overloads); n == 0 || p.clock-p.overloads[n-1] >= int64(time.Second) {
		p.overloads = append(p.overloads, p.clock)
	}
	if len(p.overloads) == overloadSeconds {
		p.drop(now)
	}
}

func (p *pace) drop(now int64) {
	switch {
	case p.roseAt == 0:
	case now-p.roseAt < int64(probation):
		p.recovery = min(2*max(p.recovery, firstRecovery), maxRecovery)
	default:
		p.recovery = 0
	}
	p.level, p.overloads, p.roseAt = min(p.level+1, lowestLevel), nil, 0
}

// postponeRise is called for a frame that is late, but not late enough to count as an overload.
func (p *pace) postponeRise(now int64) { p.calmSince = now }

// problem is nil at full quality.
func (p *pace) problem() error {
	if p.level == 0 {
		return nil
	}
	q := p.quality()
	inputs := "from the lowest simulcast layers"
	if p.level >= sparseLevel {
		inputs += ", and some tiles may show only keyframes"
	}
	return fmt.Errorf("the server's CPU is too slow, so the composed video is reduced to %dx%d at %d fps, %s", q.width, q.height, q.rate, inputs)
}
