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
	// Quality rises after a time without overload, which doubles with each rise.
	firstRecovery = 30 * time.Second
	maxRecovery   = 16 * time.Minute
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
	recovery  time.Duration
}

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
		if wait := max(p.recovery, firstRecovery); p.level > 0 && now-p.calmSince >= int64(wait) {
			p.level, p.calmSince, p.recovery = p.level-1, now, min(2*wait, maxRecovery)
		}
		return
	}
	p.calmSince = now
	p.overloads = slices.DeleteFunc(p.overloads, func(at int64) bool { return p.clock-at > int64(overloadWindow) })
	if n := len(p.overloads); n == 0 || p.clock-p.overloads[n-1] >= int64(time.Second) {
		p.overloads = append(p.overloads, p.clock)
	}
	if len(p.overloads) == overloadSeconds {
		p.level, p.overloads = min(p.level+1, lowestLevel), nil
	}
}

// problem is nil at full quality.
func (p *pace) problem() error {
	if p.level == 0 {
		return nil
	}
	q := p.quality()
	return fmt.Errorf("the server's CPU is too slow, so the composed video is reduced to %dx%d at %d fps", q.width, q.height, q.rate)
}
