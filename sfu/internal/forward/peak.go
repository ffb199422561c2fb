package forward

import (
	"math"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/voice"
)

// peakLife outlasts a pause of DTX, and the time between two Facts of a remote track.
const peakLife = reportPeriod + int64(500*time.Millisecond)

// peak is the loudest recent audio level. It falls by 1 dB with each packet.
type peak struct {
	decibels uint8 // above voice.Silence
	at       int64
}

func (p *peak) add(level uint8, now int64) {
	*p = peak{decibels: max(voice.Silence-min(level, voice.Silence), max(p.get(now), 1)-1), at: now}
}

func (p *peak) get(now int64) uint8 {
	if now-p.at > peakLife {
		return 0
	}
	return p.decibels
}

func (l *loudness) peakAt(now int64) uint8 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.peak.get(now)
}

// Level is the recent peak amplitude of an audio track, from 0 to 1. Any goroutine may call it.
func Level(t *Track) float32 {
	var now int64
	if t.socket != nil {
		now = t.socket.Now()
	}
	decibels := t.loudness.peakAt(now)
	if decibels == 0 || t.MutedBy() != "" {
		return 0
	}
	return float32(math.Pow(10, (float64(decibels)-voice.Silence)/20))
}
