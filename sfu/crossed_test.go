package sfu_test

import (
	"bytes"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// The client asks for a round while the server waits for its first offer.
func TestRequestCrossesTheFirstOffer(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		early, late []string // tracks that are added before and after the offer is made
		rounds      int
	}{
		"the offer has the track":  {early: []string{"x"}, rounds: 1},
		"the track is too late":    {late: []string{"x"}, rounds: 2},
		"the next one is too late": {early: []string{"x"}, late: []string{"y"}, rounds: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _, _ := shareRoom(t)
			other, _ := a.Join(a.room, "other", sfupeer.Options{KeepPath: true})
			publish(t, other, audio("s"))
			peer, err := a.room.AddPeer(sfu.PeerOptions{ID: "joins"})
			if err != nil {
				t.Fatal(err)
			}
			var c *sfupeer.Client
			var asked, offered sync.Once
			requests, offers := make(chan []byte, 1), make(chan []byte, 1)
			holdFirst := func(once *sync.Once, kind string, event []byte, into chan []byte) (held bool) {
				if bytes.Contains(event, []byte(kind)) {
					once.Do(func() { into <- event; held = true })
				}
				return held
			}
			c, err = sfupeer.New(sfupeer.Options{KeepPath: true, Send: func(event []byte) error {
				if holdFirst(&offered, `"sdpOffer"`, event, offers) {
					return nil
				}
				return peer.Receive(event)
			}})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(c.Close)
			peer.Attach(func(event []byte) {
				if !holdFirst(&asked, `"offerData"`, event, requests) {
					c.Deliver(event)
				}
			})
			if err := c.Connect(nil); err != nil {
				t.Fatal(err)
			}

			request := wait.Receive(t, "offerData", requests)
			for _, id := range test.early {
				publish(t, c, audio(id))
			}
			c.Deliver(request)
			offer := wait.Receive(t, "the offer", offers)
			for _, id := range test.late {
				publish(t, c, audio(id))
			}
			if err := peer.Receive(offer); err != nil {
				t.Fatal(err)
			}
			for _, id := range append(test.early, test.late...) {
				a.Flows(other, id, 20)
			}
			if a.Flows(c, "s", 20); c.Count("offerData") != test.rounds {
				t.Errorf("%d rounds, want %d", c.Count("offerData"), test.rounds)
			}
		})
	}
}
