package subscription

import (
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

func TestStreamStartsWhenTheAnswerIsApplied(t *testing.T) {
	c := newClient(t, Choice{})
	mic, cam := c.track("ana", "mic", "opus"), c.track("ana", "cam", "VP8")
	c.publish(cam, mic)
	c.notified("Added mic cam", "NegotiationNeeded")
	if tracks := c.answer(); tracks["0"] != "mic" || tracks["1"] != "cam" {
		t.Fatalf("mapped %v", tracks)
	}
	c.receives()
	c.Apply(Applied{})
	c.receives("cam", "mic")
	if s, r := c.streamOf(cam), c.replies["1"]; s.SSRC != r.SSRC || s.RTX != r.RTX || s.Format.PayloadType != 96 {
		t.Errorf("the stream is %+v, but the answer has %+v", s, r)
	}
	c.Close()
	c.receives()
}

func TestLineIsInactiveBeforeItsNextTrack(t *testing.T) {
	c := newClient(t, Choice{})
	first, second := c.track("ana", "first", "opus"), c.track("bob", "second", "opus")
	c.publish(first)
	c.negotiate()
	c.unpublish(first)
	c.notified("Removed first", "NegotiationNeeded")
	c.negotiate()
	if c.replies["0"].Direction != jsep.Inactive {
		t.Fatalf("got %+v", c.replies["0"])
	}
	c.publish(second)
	c.negotiate()
	if s := c.streamOf(second); c.Lines().Audio != 1 || s.SSRC == c.streamOf(first).SSRC || s.Previous != nil {
		t.Errorf("%+v m-lines and the stream %+v, want the same m-line with a new SSRC", c.Lines(), s)
	}
}

func TestRemovalWaitsUntilTheClientHasMappedTheTrack(t *testing.T) {
	c := newClient(t, Choice{})
	mic := c.track("ana", "mic", "opus")
	c.publish(mic)
	c.unpublish(mic)
	c.notified("Added mic", "NegotiationNeeded", "NegotiationNeeded")
	c.negotiate()
	c.notified("Removed mic", "NegotiationNeeded")
	c.receives()
}

func TestUndecodableTrackIsReportedOnce(t *testing.T) {
	c := newClient(t, Choice{})
	c.publish(c.track("ana", "cam", "AV1"))
	c.negotiate()
	c.notified("Unsupported")
	c.negotiate()
	c.notified()
	c.receives()
}

func TestForbiddenTrackWaits(t *testing.T) {
	c := newClient(t, Choice{})
	c.publish(c.track("ana", "mic", "opus"))
	c.negotiate()
	c.forbidden = []string{"mic"}
	c.Apply(RulesChanged{})
	c.notified("Removed mic", "NegotiationNeeded")
	c.receives()
	c.negotiate()
	c.forbidden = nil
	c.Apply(RulesChanged{})
	c.notified("Added mic", "NegotiationNeeded")
	c.negotiate()
	c.receives("mic")
}

func TestTrackReturnsWithoutANegotiation(t *testing.T) {
	c := newClient(t, Choice{})
	mic, cam := c.track("ana", "mic", "opus"), c.track("ana", "cam", "VP8")
	c.publish(mic, cam)
	c.negotiate()
	c.Apply(Absent{Endpoint: "ana"})
	c.receives()
	again := c.track("ana", "mic", "opus")
	c.publish(again)
	c.notified("Continued")
	c.continues(c.streamOf(again), c.streamOf(mic))
	c.Apply(AbsenceEnded{Endpoint: "ana"})
	c.notified("Removed cam", "NegotiationNeeded")
	c.receives("mic")
}

func TestTrackReturnsInAnotherCodec(t *testing.T) {
	c := newClient(t, Choice{})
	c.publish(c.track("ana", "cam", "VP8"))
	c.negotiate()
	c.Apply(Absent{Endpoint: "ana"})
	c.publish(c.track("ana", "cam", "AV1"))
	c.notified("Removed cam", "Added cam", "NegotiationNeeded")
}

func TestSpeakersReplaceSilentTracksAtIntervals(t *testing.T) {
	c := newClient(t, Choice{})
	var tracks []*forward.Track
	for i := range jsep.MaxLines {
		tracks = append(tracks, c.track(fmt.Sprint("peer", i), fmt.Sprint("mic", i), "opus"))
	}
	admitted := c.Admit(tracks)
	if len(admitted) > len(tracks)-2 {
		t.Fatalf("%d of %d tracks fit", len(admitted), len(tracks))
	}
	c.negotiate()
	c.pass(time.Minute)
	c.notified()

	first, second := tracks[len(tracks)-1], tracks[len(tracks)-2]
	first.SetSpeech(true)
	c.negotiating = true
	c.pass(time.Second)
	c.notified()
	c.negotiating = false
	c.pass(speakerCheck)
	c.notified("Removed "+admitted[len(admitted)-1].ID(), "Added "+first.ID(), "NegotiationNeeded")
	c.negotiate()

	second.SetSpeech(true)
	c.pass(exchangePause - time.Millisecond)
	c.notified()
	c.pass(time.Millisecond)
	if !c.Has(first) || !c.Has(second) {
		t.Errorf("a speaker has no m-line after the events %q", c.events)
	}
}
