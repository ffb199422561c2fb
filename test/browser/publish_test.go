//go:build e2e

package browser

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

// Others get each change of a peer with the right events. TestRandomMeeting checks only what they decode.
func TestChangesReachOthers(t *testing.T) {
	overlap(t, light)
	eachClient(t, bothSDKs, func(t *testing.T, with client) {
		m := meet(t, with, "")
		a, b := m.join("a"), m.join("b")
		id, camera, microphone, other := a.id(), a.camera(nil), a.microphone(), b.camera(nil)
		b.until(mediaLimit, "has the camera", func(v view) bool {
			return v.Tracks[camera].Ready && fmt.Sprint(v.Tracks[camera].Metadata) == "map[type:camera]"
		})

		a.call("rename", map[string]any{"metadata": map[string]any{"name": "Ада"}}, nil)
		a.call("retitle", map[string]any{"track": camera, "metadata": map[string]any{"type": "screen"}}, nil)
		changed := func(v view) bool {
			return fmt.Sprint(v.Peers[id]) == "map[name:Ада]" && fmt.Sprint(v.Tracks[camera].Metadata) == "map[type:screen]"
		}
		b.until(joinLimit, "has new metadata", changed)
		m.join("c").until(joinLimit, "has new metadata", changed)

		a.call("replace", video(map[string]any{"track": camera, "width": 160, "height": 90, "metadata": map[string]any{"type": "slides"}}), nil)
		b.until(mediaLimit, "has the replacement on the same track", func(v view) bool {
			return v.Tracks[camera].Width == 160 && fmt.Sprint(v.Tracks[camera].Metadata) == "map[type:slides]"
		})
		b.progress(camera)

		for range 2 {
			a.call("unpublish", map[string]any{"track": camera}, nil)
			b.until(joinLimit, "loses the camera", func(v view) bool {
				_, listed := v.Tracks[camera]
				return !listed && v.emitted("trackRemoved", camera) == 1
			})
			b.progress(microphone)
			camera = a.camera(nil)
			b.progress(camera, microphone)
		}
		a.progress(other)

		a.call("leave", nil, nil)
		b.until(joinLimit, "sees a leave", func(v view) bool { return v.emitted("peerLeft", id) == 1 && len(v.Tracks) == 0 })
		if v := a.look(); v.emitted("socketClose", "") != 0 {
			t.Errorf("leaving has closed the websocket: %v", v.Events)
		}
	})
}

// All publish everything at the same time: negotiations that cross each other
// lose nothing.
//
//fjord:soak TestRandomMeeting has concurrent negotiations; this adds older SDKs
func TestPublishAtOnce(t *testing.T) {
	overlap(t, heavy)
	eachClient(t, bothSDKs, func(t *testing.T, with client) {
		m := meet(t, with, "")
		var pages []*page
		for _, name := range []string{"a", "b", "c"} {
			pages = append(pages, m.join(name))
		}
		for _, p := range pages {
			p.call("publishSoon", map[string]any{"wishes": []any{video(nil), audio()}}, nil)
		}
		for _, p := range pages {
			v := p.until(mediaLimit, "has four tracks", func(v view) bool {
				ready := 0
				for _, track := range v.Tracks {
					if track.Ready {
						ready++
					}
				}
				return ready == 4
			})
			p.progress(slices.Collect(maps.Keys(v.Tracks))...)
			if v.emitted("publishFailed", "") > 0 {
				t.Errorf("%s: %v", p.name, v.Events)
			}
		}
	})
}
