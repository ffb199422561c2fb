package forward

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/feedback"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// rerankAfter is how long the bitrates of a track's variants must contradict their names.
const rerankAfter = int64(3 * time.Second)

// RIDMap translates a publisher's rids to the variants "l", "m" and "h", which subscribers know.
type RIDMap struct {
	byVariant []string
	guessed   bool  // the publisher uses other names
	wrongAt   int64 // since when the bitrates contradict the guess; 0: they do not
}

// NewRIDMap takes the variant's name for each rid; "" for one that is ignored.
func NewRIDMap(rids, names []string, guessed bool) RIDMap {
	m := RIDMap{guessed: guessed}
	for i, rid := range rids {
		if names[i] != "" {
			m.byVariant = append(m.byVariant, rid)
		}
	}
	return m
}

// StandardRIDs reports whether all names are "l", "m" or "h".
func StandardRIDs(rids []string) bool {
	return !slices.ContainsFunc(rids, func(rid string) bool { return rid != "l" && rid != "m" && rid != "h" })
}

// rerank exchanges two variants whose bitrates show that their order was guessed wrong.
func (u *uplink) rerank(up *UpTrack, t *Track, now int64) {
	if !up.rids.guessed {
		return
	}
	for a, low := range t.variants {
		for b, high := range t.variants {
			if rankOf(low.rid) >= rankOf(high.rid) || high.Measured() == 0 || low.Measured() < high.Measured()*3/2 {
				continue
			}
			if up.rids.wrongAt == 0 {
				up.rids.wrongAt = now
			} else if now-up.rids.wrongAt >= rerankAfter {
				u.exchange(up, a, b)
				up.rids.wrongAt = 0
			}
			return
		}
	}
	up.rids.wrongAt = 0
}

// exchange continues each of two variants with the other's stream, in a new epoch.
func (u *uplink) exchange(up *UpTrack, a, b int) {
	up.rids.byVariant[a], up.rids.byVariant[b] = up.rids.byVariant[b], up.rids.byVariant[a]
	for ssrc, s := range u.sources {
		if s.line.track != up || s.variant != a && s.variant != b {
			continue
		}
		if s.variant = a + b - s.variant; !s.repair && s.retired == 0 {
			s.epoch, s.fresh, s.skipped = up.epochs[s.variant], true, false
			s.unwrap, s.missing = rtp.NewUnwrapper(s.epoch), feedback.Missing{}
			up.epochs[s.variant]++
			up.ssrcs[s.variant].Store(ssrc)
		}
	}
}
