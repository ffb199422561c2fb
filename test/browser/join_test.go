//go:build e2e

package browser

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

// Two peers see and hear each other, with one SDK and across SDKs.
func TestTwoPeers(t *testing.T) { eachClient(t, bothSDKs, twoPeers) }

func twoPeers(t *testing.T, with client) {
	m := meet(t, with, "")
	a := m.join("a")
	ofA := a.both()
	b := m.join("b")
	ofB := b.both()
	seen := b.progress(ofA...)
	for _, track := range seen.Tracks {
		t.Log(track)
		if track.Kind == "video" && (track.Width != 320 || track.Height != 180) {
			t.Errorf("the video is %d×%d, want 320×180", track.Width, track.Height)
		}
	}
	a.progress(ofB...)
	room := m.rest(http.MethodGet, "/room/"+m.room, http.StatusOK)
	if n := strings.Count(room, `"status":"connected"`); n != 2 {
		t.Errorf("%d peers are connected, want 2: %s", n, room)
	}
	if n := strings.Count(room, `"microphone"`); n != 2 {
		t.Errorf("%d microphones among the tracks, want 2: %s", n, room)
	}
}

// All SDKs meet in one room.
//
//fjord:soak TestRandomMeeting mixes clients; this adds older SDKs
func TestAllSDKsInOneRoom(t *testing.T) {
	overlap(t, heavy)
	m := meet(t, newest, "")
	var pages []*page
	var tracks [][]string
	for _, sdk := range allSDKs() {
		p := open(t, client{sdk, newest.browser}, sdk)
		m.invite().enter(p, nil)
		pages = append(pages, p)
		tracks = append(tracks, p.both())
	}
	everyoneSees(pages, tracks)
}

// A third peer joins, publishes and leaves; the other two do not notice in
// their videos.
func TestLateJoinFreezesNobody(t *testing.T) {
	eachClient(t, oursInFirefox, func(t *testing.T, with client) {
		m := meet(t, with, "")
		a, b := m.join("a"), m.join("b")
		ofA, ofB := a.both(), b.both()
		b.progress(ofA...)
		a.progress(ofB...)
		videos := []watchedVideo{b.watch(ofA[0], a), a.watch(ofB[0], b)}
		c := m.join("c")
		ofC := c.both()
		c.progress(slices.Concat(ofA, ofB)...)
		a.progress(slices.Concat(ofB, ofC)...)
		b.progress(slices.Concat(ofA, ofC)...)
		if with.browser == firefox.browser {
			// Firefox restarts a video's receiver, and its counters, when it negotiates another video.
			videos[1] = a.watch(ofB[0], b)
		}
		judgeFreezes(videos...)
	})
}

// Six peers, all with a video, three with audio.
//
//fjord:soak fills two cores
func TestSixPeers(t *testing.T) {
	m := meet(t, newest, "")
	var pages []*page
	var tracks [][]string
	for i := range 6 {
		p := m.join(string(rune('a' + i)))
		pages = append(pages, p)
		own := []string{p.camera(nil)}
		if i%2 == 0 {
			own = append(own, p.microphone())
		}
		tracks = append(tracks, own)
	}
	everyoneSees(pages, tracks)
}

// everyoneSees waits until each page plays the tracks of all others; tracks
// are in the order of pages.
func everyoneSees(pages []*page, tracks [][]string) {
	for i, p := range pages {
		var others []string
		for j, own := range tracks {
			if j != i {
				others = append(others, own...)
			}
		}
		p.progress(others...)
	}
}
