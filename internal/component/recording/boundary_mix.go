package recording

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/roommix"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/sfu"
)

// The mix removes a track's excess latency ten times as fast as that track's own file does. The marks
// have the times of the files, so the next part needs the difference, or it would repeat that much of the mix.

// placement is the time of the mix at which an RTP timestamp is heard.
type placement struct {
	timestamp uint32
	at        int64
}

// notePlacement keeps each track's first placement after the part has begun to end.
func (b *boundary) notePlacement(t *sfu.Track, timestamp uint32, at int64) {
	if b.end.Load() == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mixed == nil {
		b.mixed = map[trackKey]placement{}
	}
	if _, known := b.mixed[gateID(t)]; !known {
		b.mixed[gateID(t)] = placement{timestamp, at}
	}
}

// mixLead is how much earlier than their files the mix has the tracks at the end of the part. It is the
// least lead of all tracks, because a larger one would cut the speech of the others. The writers have ended.
func (b *boundary) mixLead() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	var leads []time.Duration
	for _, g := range b.gates {
		p, mixed := b.mixed[g.id]
		if at := g.at.Load(); mixed && at > b.end.Load()-int64(markWait) {
			distance := time.Duration(int32(g.timestamp-p.timestamp)) * time.Second / sound.Rate
			if distance.Abs() > roommix.FileDelay { // the timestamps have jumped
				return 0
			}
			leads = append(leads, time.Duration(at-p.at)-distance)
		}
	}
	if len(leads) == 0 {
		return 0
	}
	return max(0, slices.Min(leads))
}
