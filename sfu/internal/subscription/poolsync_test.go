package subscription

import (
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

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

func TestSpeakerReturnsToTheSlotOfItsVideo(t *testing.T) {
	c := newClient(t, Choice{Pool: &PoolSize{Audio: 2, Video: 3}})
	c.Apply(Entered{Catalog: c})
	c.negotiate()
	c.now = int64(time.Second) // tracks without speech count as silent since time 0
	var voices []*forward.Track
	var shown []Shown
	for _, name := range []string{"ana", "bob", "eve"} {
		voices = append(voices, c.track(name, name+"'s voice", "opus"))
		shown = append(shown, Shown{Ref: refOf(c.track(name, name, "VP8"))})
	}
	ana, bob, eve := voices[0], voices[1], voices[2]
	c.rank(voices...)
	c.Apply(Show{Tracks: shown})
	expect := func(what string, first, second *forward.Track, speakers ...*forward.Track) {
		t.Helper()
		for _, voice := range voices {
			voice.SetSpeech(slices.Contains(speakers, voice))
		}
		c.rank(voices...)
		if slots := c.Policy.(*pool).audio(); slots[0].track != first || slots[1].track != second {
			t.Fatalf("%s: the slots have %s and %s", what, slots[0].track.ID(), slots[1].track.ID())
		}
	}
	expect("eve's video has no audio slot", ana, eve, ana, eve)
	expect("eve keeps her slot through a short pause", bob, eve, bob)
	c.pass(time.Duration(pairingPause))
	expect("ana does not interrupt bob", bob, ana, ana, bob)
	expect("eve replaces ana", bob, eve, bob, eve)
	expect("ana returns", ana, eve, ana)
	expect("bob returns", ana, bob, bob)
	if c.streamOf(c.catalog[shown[1].Ref]).undelayed {
		t.Error("bob's video gets no playout delay")
	}
	expect("eve replaces bob", ana, eve, ana, eve)
	delete(c.catalog, refOf(ana))
	voices = voices[1:]
	expect("a silent track takes an empty slot", bob, eve)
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
