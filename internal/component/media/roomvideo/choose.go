package roomvideo

import (
	"cmp"
	"slices"

	"github.com/fjord-media/fjord/sfu"
)

// chooseTiles returns at most maxTiles of the videos, in their order. Screens are preferred, the
// newest first, and then the oldest cameras.
func chooseTiles(videos []*sfu.Track) []*sfu.Track {
	if len(videos) <= maxTiles {
		return videos
	}
	var screens, cameras []*sfu.Track
	for _, t := range videos {
		if t.Screen() {
			screens = slices.Insert(screens, 0, t)
		} else {
			cameras = append(cameras, t)
		}
	}
	chosen := slices.Concat(screens, cameras)[:maxTiles]
	return slices.DeleteFunc(slices.Clone(videos), func(t *sfu.Track) bool { return !slices.Contains(chosen, t) })
}

// choose returns the candidate to show: the newest screen, else that of a speaker, else the one that
// is shown now, else the first. It is nil if there is none. tracks has the room's audio.
func choose(candidates, tracks []*sfu.Track, now *sfu.Track) *sfu.Track {
	var first, screen, speaker *sfu.Track
	speaks := map[string]bool{}
	for _, t := range tracks {
		if on, _ := t.Speech(); on && t.Kind() == sfu.Audio {
			speaks[t.Owner()] = true
		}
	}
	for _, t := range candidates {
		if first == nil || t == now {
			first = t
		}
		if t.Screen() {
			screen = t
		}
		if speaks[t.Owner()] && (speaker == nil || t == now) {
			speaker = t
		}
	}
	return cmp.Or(screen, speaker, first)
}
