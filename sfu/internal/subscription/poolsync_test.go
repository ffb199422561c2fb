package subscription

import "testing"

const playoutID = 6

func TestPlayoutDelayKeepsLipSync(t *testing.T) {
	c := newClient(t, Choice{Pool: &PoolSize{Audio: 1, Video: 3}})
	c.Apply(Entered{Catalog: c})
	c.negotiate()
	ana, bob := c.track("ana", "ana's voice", "opus"), c.track("bob", "bob's voice", "opus")
	c.rank(ana, bob)
	var shown []Shown
	for _, name := range []string{"ana", "bob", "eve"} {
		shown = append(shown, Shown{Ref: refOf(c.track(name, name, "VP8"))})
	}
	c.Apply(Show{Tracks: shown})
	expect := func(allowed ...bool) {
		t.Helper()
		for i, video := range shown {
			if s := c.streamOf(c.catalog[video.Ref]); s.undelayed == allowed[i] || s.Format.PlayoutID != playoutID {
				t.Errorf("%s may be delayed: %v, with the extension %d", video.TrackID, !s.undelayed, s.Format.PlayoutID)
			}
		}
	}
	expect(true, true, true)
	bob.SetSpeech(true)
	c.rank(ana, bob)
	expect(false, false, true) // a delay of ana's video would now delay bob's voice
}

func TestPlayoutExtensionSurvivesAMove(t *testing.T) {
	c := newClient(t, Choice{})
	c.publish(c.track("ana", "cam", "VP8"))
	c.negotiate()
	if id := c.move(true).Save().Slots[0].PlayoutID; id != playoutID {
		t.Errorf("a track's m-line has the id %d", id)
	}
	if id := newPoolClient(t).move(true).Save().Pool.Formats["video"].PlayoutID; id != playoutID {
		t.Errorf("a pool has the id %d", id)
	}
}
