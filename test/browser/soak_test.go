//go:build e2e

package browser

import (
	"testing"
	"time"
)

// A meeting goes on: every track progresses all the time, what is sent
// arrives, and pictures do not stand still.
//
//fjord:soak three pages with video need an idle machine
func TestMeetingGoesOn(t *testing.T) {
	const step, steps = 3 * time.Second, 2
	eachClient(t, only(ownInFirefox), func(t *testing.T, with client) {
		m := meet(t, with, "")
		var pages []*page
		var tracks [][]string
		for _, name := range []string{"a", "b", "c"} {
			p := m.join(name)
			pages = append(pages, p)
			tracks = append(tracks, p.both())
		}
		everyoneSees(pages, tracks)
		var videos []watchedVideo
		for i, publisher := range pages {
			for _, p := range pages {
				if p != publisher {
					videos = append(videos, p.watch(tracks[i][0], publisher))
				}
			}
		}
		for range steps {
			time.Sleep(step)
			everyoneSees(pages, tracks)
		}
		judgeFreezes(videos...)
		for _, p := range pages {
			if v := p.look(); v.emitted("connectionError", "")+v.emitted("joinError", "")+v.emitted("socketClose", "") > 0 {
				t.Errorf("%s: %v", p.name, v.Events)
			}
		}
	})
}
