package fishjam

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

func TestOnlyConnectSaysThatAudioIsDelayed(t *testing.T) {
	for connect, want := range map[string]bool{
		fishjamSDK:  false,
		fjordClient: false,
		`{"metadata":{},"fjordDelaysAudio":true}`:                        false,
		`{"metadata":{},"fjordExtensions":true,"fjordDelaysAudio":true}`: true,
	} {
		c := newClient(t)
		c.say("connect", connect)
		if got := c.Session.Join.Profile.DelaysAudio; got != want {
			t.Errorf("%s delays audio: %v", connect, got)
		}

		moved, err := newClient(t).dialect.Restore(forward.RawJSON(c.Client().Mover().Snapshot()))
		if err != nil || moved.Profile.DelaysAudio != want {
			t.Errorf("%s delays audio after a move: %v, %v", connect, moved.Profile.DelaysAudio, err)
		}
	}
}

func TestPlayoutDelayIsTold(t *testing.T) {
	c := asked(t, `{"metadata":{},"fjordExtensions":true,"fjordDelaysAudio":true}`)
	c.offer("own", 1)
	c.frames = nil

	track := c.Session.Published["own"]
	c.Client().Media(forward.PlayoutDelay{Track: track, Delay: 250 * time.Millisecond})
	want := `{"type":"playoutDelay","data":{"endpointId":"` + track.Owner() + `","trackId":"own","delayMs":250}}`
	if got := c.got("playoutDelay")[0]; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
