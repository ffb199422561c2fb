package sfu_test

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// undisturbed checks that a subscriber got no event from a publisher's change of connection.
func undisturbed(t *testing.T, c *sfupeer.Client, before map[string]int) {
	t.Helper()
	if now := newsOf(c); !maps.Equal(now, before) {
		t.Errorf("events %v, before %v", now, before)
	}
}

func newsOf(c *sfupeer.Client) map[string]int {
	counts := map[string]int{}
	for _, kind := range []string{"endpointAdded", "endpointRemoved", "tracksAdded", "tracksRemoved", "offerData"} {
		counts[kind] = c.Count(kind)
	}
	return counts
}

// renamed is a source as a published SDK offers it after a reconnect.
func renamed(s *sfupeer.Source) *sfupeer.Source {
	s.ID += " again"
	return s
}

func TestTracksOutliveTheirSource(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := shareRoom(t)
		publisher, peer := a.Join(a.room, "publisher", sfupeer.Options{KeepPath: true})
		publish(t, publisher, video("v"), audio("s"))
		near, _ := a.Join(a.room, "near", sfupeer.Options{KeepPath: true})
		far, _ := b.Join(b.room, "far", sfupeer.Options{KeepPath: true})
		viewers := []*sfupeer.Client{near, far}
		flows := func() {
			t.Helper()
			for _, c := range viewers {
				for _, id := range []string{"v", "s"} {
					a.Flows(c, id, 20)
				}
			}
		}
		flows()
		before := []map[string]int{newsOf(near), newsOf(far)}
		ssrc := far.Received("v").SSRC

		for _, to := range []*relayed{a, b, a} {
			peer.Retire()
			peer.Close()
			publisher.Close()
			publisher, peer = to.Join(to.room, "publisher", sfupeer.Options{KeepPath: true})
			publish(t, publisher, renamed(video("v")), renamed(audio("s")))
			for _, c := range viewers {
				had := c.Received("v").Packets
				a.Until("video of the new source", c, func() bool { return c.Received("v").Packets > had+100 })
			}
			flows()
		}
		for i, c := range viewers {
			undisturbed(t, c, before[i])
		}
		if r := far.Received("v"); r.SSRC != ssrc || r.Keys < 4 {
			t.Errorf("the stream has not continued with a keyframe each time: %+v", r)
		}
	})
}

func TestAbsenceEndsWhenThePeerIsDisconnected(t *testing.T) {
	t.Parallel()
	a, b, _ := shareRoom(t)
	publisher, _ := a.Join(a.room, "publisher", sfupeer.Options{KeepPath: true})
	publish(t, publisher, audio("s"))
	viewer, _ := b.Join(b.room, "viewer", sfupeer.Options{KeepPath: true})
	b.Flows(viewer, "s", 5)
	b.relay.Expect("room", map[string]bool{"publisher": true, "viewer": true})
	b.relay.Disconnect("a")
	b.relay.Expect("room", map[string]bool{"viewer": true})
	wait.For(t, "the publisher leaves", func() bool { return viewer.Count("endpointRemoved") == 1 && len(viewer.Tracks()) == 0 })
}

func TestAbsenceHasALimit(t *testing.T) {
	withResumers(t, func(t *testing.T, a, b *resumer) {
		left := func() bool {
			b.flush()
			return slices.ContainsFunc(b.got, func(e serverEvent) bool { return e.Type == "endpointRemoved" })
		}
		a.peer.Retire()
		a.peer.Close()
		if time.Sleep(15*time.Second - time.Millisecond); left() {
			t.Error("it has left early")
		}
		time.Sleep(2 * time.Millisecond)
		if synctest.Wait(); !left() {
			t.Error("it has not left after 15 s")
		}
	})
}
