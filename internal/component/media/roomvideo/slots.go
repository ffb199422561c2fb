package roomvideo

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu"
)

// returnWait is how long the last frame of a track that has ended stays. A peer that joins again
// after a crash of its node publishes the same tracks again a moment later.
const returnWait = time.Second

// slot is a visible tile. It keeps its place in the layout when its track is published again.
type slot struct {
	track       *sfu.Track
	tile        *tile
	seen        int64 // when the tile was last that of a current track
	placeholder bool  // its track is attendee.track
}

// replaces reports whether a slot is a participant's placeholder after its camera, or the reverse.
func (s slot) replaces(old slot) bool {
	return (s.placeholder || old.placeholder) && s.track.Owner() == old.track.Owner() && !s.track.Screen() && !old.track.Screen()
}

// continues reports whether two tracks are the same, or one is the other's successor.
func continues(a, b *sfu.Track) bool {
	return a != nil && b != nil && a.ID() == b.ID() && a.Owner() == b.Owner()
}

// keepSlots returns the current slots in the order of the former ones. published includes
// the tracks that are not visible, such as muted ones.
func keepSlots(former, current []slot, published []*sfu.Track, now int64) (kept []slot) {
	free := maxTiles
	for _, s := range current {
		if !s.placeholder {
			free--
		}
	}
	for _, old := range former {
		i := slices.IndexFunc(current, func(s slot) bool { return continues(s.track, old.track) })
		replacement := slices.IndexFunc(current, func(s slot) bool { return s.replaces(old) })
		mayReturn := now-old.seen < int64(returnWait) && !slices.ContainsFunc(published, func(t *sfu.Track) bool { return continues(t, old.track) })
		if i < 0 && (old.placeholder || !mayReturn) {
			i = replacement
		}
		switch {
		case i >= 0:
			if current[i].tile != old.tile && !current[i].placeholder {
				current[i].tile.succeed(old.tile)
			}
			kept = append(kept, current[i])
			current = slices.Delete(current, i, i+1)
		case mayReturn && free > 0:
			kept, free = append(kept, old), free-1
			if replacement >= 0 { // the microphone has returned before the camera
				current = slices.Delete(current, replacement, replacement+1)
			}
		}
	}
	kept = append(kept, current...)
	for i := len(kept) - 1; len(kept) > maxTiles; i-- {
		if kept[i].placeholder {
			kept = slices.Delete(kept, i, i+1)
		}
	}
	return kept
}
