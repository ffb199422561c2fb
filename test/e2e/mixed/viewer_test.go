package mixed

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func hasEventWith(c *sfupeer.Client, text string) bool {
	return slices.ContainsFunc(c.Events(), func(e mediaclient.Event) bool { return bytes.Contains(e.Data, []byte(text)) })
}

// knowsNoViewer waits for a peer that joins after the viewers, so that earlier events have arrived.
func knowsNoViewer(t *testing.T, c *spanlab.Cluster, at *spanlab.Node, room string, host *spanlab.Peer, viewers ...string) {
	t.Helper()
	late := c.Join(at, room, spanlab.Audio("late"))
	host.Sees("late")
	for _, id := range viewers {
		if hasEventWith(host.Client, id) || hasEventWith(late.Client, id) {
			t.Errorf("a participant knows of %s", id)
		}
	}
}

func TestHiddenViewersAndSubscriptions(t *testing.T) {
	for _, routing := range []string{"transparent", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			c := startSigning(t, 3, routing)
			room, owner, second, third := c.Room("")
			ears, path := listen(t, third.Fjord), "/room/"+room+"/peer"
			host := c.Join(owner, room, camera("slides"), spanlab.Audio("talk"))
			var manual spanlab.Account
			second.Request(http.MethodPost, path, `{"type":"webrtc","hidden":true,"options":{"subscribeMode":"manual"}}`, &manual)
			if routing != "spanning" { // a peer token is for the room's node
				second = owner
			}
			viewer, guest := c.Rejoin(second, manual), c.Rejoin(third, signed(room, "guest", claims{"hidden": true}), spanlab.Audio("heckle"))
			guest.Sees("slides", "talk")
			decodes(t, guest, "slides")
			roomShows(t, third, room, manual.Peer.ID, `"hidden":true`)
			testkit.Within(t, spanlab.Limit, "the backend is notified", func() bool { return ears.reportsAll("peerConnected", guest.ID(), `"hidden"`) })

			own := path + "/" + manual.Peer.ID
			receives := func(request, body string, tracks ...string) {
				t.Helper()
				third.Request(http.MethodPost, own+request, body, nil)
				viewer.Sees(tracks...)
				testkit.Within(t, spanlab.Limit, fmt.Sprint("only ", tracks), func() bool { return len(viewer.Tracks()) == len(tracks) })
			}
			roomShows(t, owner, room, host.Account.Peer.ID, `"id":"slides"`)
			receives("/subscribe_peer?peer_id="+host.Account.Peer.ID, "", "slides", "talk")
			receives("/unsubscribe_tracks", `{"track_ids":["slides"]}`, "talk")
			roomShows(t, third, room, manual.Peer.ID, `"exceptTracks":["slides"]`)
			receives("/unsubscribe_peer?peer_id="+host.Account.Peer.ID, "")
			receives("/subscribe_tracks", `{"track_ids":["slides"]}`, "slides")

			third.Request(http.MethodPost, own+"/message", `{"message":"your question is next"}`, nil)
			learns(t, viewer, "your question is next")
			for request, body := range map[string]string{
				"PATCH " + own: `{"permissions":{"publishAudio":true}}`,
				"POST " + path: `{"type":"webrtc","hidden":true,"permissions":{"publishVideo":true}}`,
			} {
				if method, route, _ := strings.Cut(request, " "); third.Status(method, route, body) != http.StatusBadRequest {
					t.Errorf("%s %s was not refused", request, body)
				}
			}
			refusedAs(t, c, signed(room, "guest", nil), "another value of hidden")
			refusedAs(t, c, signed(room, "other", claims{"hidden": "maybe"}), "hidden")
			viewer.Leave()
			knowsNoViewer(t, c, second, room, host, manual.Peer.ID, guest.ID(), "heckle")
			if hasEventWith(guest.Client, manual.Peer.ID) {
				t.Error("one viewer knows of the other")
			}
		})
	}
}

// A viewer stays hidden and keeps its selection when it resumes, and when its connection moves.
func TestSelectiveViewerMoves(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, owner, source, _ := c.Room("")
		host := c.Join(owner, room, camera("slides"), spanlab.Audio("talk"))
		var account spanlab.Account
		source.Request(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc","hidden":true}`, &account)
		viewer := c.ConnectResuming(c.Addresses(source), account, nil)
		selects := func(kind string) {
			t.Helper()
			if err := viewer.Client().Say("setSelection", false, map[string]any{kind: true}); err != nil {
				t.Fatal(err)
			}
		}
		viewer.Sees("talk", "slides")
		selects("audio")
		testkit.Within(t, spanlab.Limit, "the video is gone", func() bool { return viewer.Client().Tracks()["slides"] == "" })
		viewer.Reset()
		testkit.Within(t, spanlab.Limit, "the viewer is back", func() bool { h := viewer.History(); return h.Resumes+h.Joins > 1 })
		source.BeginMoves()
		testkit.Within(t, spanlab.Limit, "the viewer leaves its node", func() bool {
			node := owner.Seats(room)[account.Peer.ID]
			return node != "" && node != source.Name
		})
		viewer.Sees("talk")
		knowsNoViewer(t, c, owner, room, host, account.Peer.ID)
		viewer.Sees("late")
		if viewer.History().Joins == 1 && viewer.Client().Tracks()["slides"] != "" { // this client does not repeat it when it joins again
			t.Error("the selection was lost")
		}
		selects("video")
		testkit.Within(t, spanlab.Limit, "the video is back", func() bool { return viewer.Client().Tracks()["slides"] != "" })
		since := time.Now()
		testkit.Within(t, spanlab.Limit, "it flows", func() bool { return viewer.Client().Received("slides").Last.After(since) })
	})
}

// Beyond 100 viewers on a node, joins take a shorter path and other changes are gathered.
func TestViewerInAnAudience(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := startSigning(t, 2, "spanning")
		const room = "webinar"
		host := c.Rejoin(c.Nodes[0], signed(room, "host", claims{"create": true}), camera("slides"))
		for n := range 110 {
			c.Rejoin(c.Nodes[1], signed(room, fmt.Sprint("viewer", n), claims{"hidden": true, "permissions": claims{"subscribe": false}}))
		}
		viewer := c.Rejoin(c.Nodes[1], signed(room, "last", claims{"hidden": true}))
		viewer.Sees("slides")
		decodes(t, viewer, "slides")
		c.Nodes[0].Request(http.MethodDelete, "/room/"+room+"/peer/"+viewer.ID(), "", nil)
		viewer.Closes("1000 Peer removed")
		knowsNoViewer(t, c, c.Nodes[0], room, host, viewer.ID(), "viewer")
	})
}
