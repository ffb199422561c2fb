package mixed

// Rooms that span nodes, while all is well.

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

var camera = spanlab.Video

// audience is a listener on each node, and a webhook.
type audience struct {
	sockets map[*spanlab.Node]*listener
	hook    *hooks
}

func newAudience(t *testing.T, c *spanlab.Cluster) audience {
	l, err := c.Clients.Listen("tcp", c.Clients.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	a := audience{sockets: map[*spanlab.Node]*listener{}, hook: webhooksAt(t, l)}
	for _, n := range c.Nodes {
		a.sockets[n] = listen(t, n.Fjord)
	}
	return a
}

func (a audience) config() string { return fmt.Sprintf(`{"webhookUrl":%q}`, a.hook.url) }

// heard checks the kinds of all events that name something, at the webhook and at some nodes.
func (a audience) heard(t *testing.T, room, about, want string, nodes ...*spanlab.Node) {
	t.Helper()
	a.heardWithin(t, spanlab.Limit, room, about, want, nodes...)
}

// afterResumeWait is when a peer that has lost only its websocket is reported as disconnected.
const afterResumeWait = 15*time.Second + 500*time.Millisecond

func (a audience) heardWithin(t *testing.T, limit time.Duration, room, about, want string, nodes ...*spanlab.Node) {
	t.Helper()
	ears := []func(string) []string{a.hook.of}
	for _, n := range nodes {
		ears = append(ears, a.sockets[n].of)
	}
	for i, of := range ears {
		var got []string
		testkit.Within(t, limit, want, func() bool {
			got = nil
			for _, event := range of(room) {
				if strings.Contains(event, about) {
					got = append(got, strings.Fields(event)[0])
				}
			}
			return len(got) >= len(strings.Fields(want))
		})
		if want == republished { // a node that learns both changes at once reports the removal first
			slices.Sort(got[len(strings.Fields(cameIn)):])
		}
		if diff := cmp.Diff(strings.Fields(want), got); diff != "" {
			t.Errorf("listener %d (0 is the webhook):\n%s", i, diff)
		}
	}
}

const cameIn = "peer_added peer_connected peer_metadata_updated track_added"

// In one region a meeting stays on its home, through whichever nodes its peers come.
func TestSpanningAnyDoor(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, map[string]string{"FJ_REGION": ""})
		ears := newAudience(t, c)
		room, home, second, third := c.Room(ears.config())
		a, b := c.Join(second, room, camera("a")), c.Join(third, room, camera("b"))
		a.Sees("b")
		b.Sees("a")
		if seats := third.Seats(room); seats[a.Peer.ID] != home.Name || seats[b.Peer.ID] != home.Name || a.URL != spanlab.Balancer+"/socket/peer/websocket" {
			t.Errorf("seats %v, told to connect at %s", seats, a.URL)
		}
		if n := home.Metric("fjord_trunk_packets_total"); n != 0 {
			t.Errorf("%v packets crossed", n)
		}
		for _, door := range c.Nodes {
			if _, err := c.Connect(door.Address, a.Account, nil); err == nil || !strings.Contains(err.Error(), "peer already connected") {
				t.Errorf("a second socket at %s: %v", door.Name, err)
			}
		}
		for range 500 { // more than the door may have on their way
			_ = a.Say("ping", false, nil)
		}
		testkit.Within(t, spanlab.Limit, "all are answered", func() bool { return a.Count("pong") == 500 })

		third.Request(http.MethodDelete, "/room/"+room+"/peer/"+a.Peer.ID+"?reason=bye", "", nil)
		a.Closes("1000 Peer removed: bye")
		second.Request(http.MethodDelete, "/room/"+room, "", nil)
		b.Closes("1000 Room stopped")
		ears.heard(t, room, a.Peer.ID, cameIn+" track_removed peer_disconnected peer_deleted", c.Nodes...)
		ears.heard(t, room, b.Peer.ID, cameIn+" track_removed peer_deleted", c.Nodes...)
		ears.heard(t, room, "room_", "room_created room_deleted", c.Nodes...)
		if n := ears.hook.repeats.Load(); n > 0 {
			t.Errorf("%d webhooks came twice", n)
		}
		if _, err := c.Connect(third.Address, b.Account, nil); err == nil || !strings.Contains(err.Error(), "room not found") {
			t.Error(err)
		}
	})
}

func TestSpanningRoomOutgrowsItsNode(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, map[string]string{"FJ_REGION": "", "FJ_MAX_FORWARDED_TRACKS": "2"})
		room, home, _, _ := c.Room("")
		a, b := c.Join(home, room, camera("a")), c.Join(home, room, camera("b"))
		a.Sees("b")
		b.Sees("a")
		// The other nodes report their relay links with their next heartbeat. Until then the owner node keeps new peers.
		testkit.Within(t, time.Second, "a new peer gets another node than the full one", func() bool {
			late := c.Join(home, room)
			defer late.Leave()
			late.Sees("a", "b")
			return home.Seats(room)[late.Peer.ID] != home.Name
		})
	})
}

func TestSpanningMediaCrossOnce(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, home, second, third := c.Room("")
		source := camera("a")
		c.Join(home, room, source)
		var viewers []*spanlab.Peer
		for range 20 {
			viewers = append(viewers, c.Join(second, room))
		}
		for _, v := range viewers {
			v.Sees("a")
		}
		// The firewall's count of media, so that the node is not its own witness.
		onWire := second.Host.Count(testkit.Packets{From: home.Host, UDP: true, LongerThan: 220})
		// nft takes a while, so the packets that were sent are counted before and after each run.
		first, bytes, begin := source.Sent(), onWire(), source.Sent()
		time.Sleep(5 * time.Second)
		end, total, last := source.Sent(), onWire(), source.Sent()
		const size = 300 + 32 + 16 + 28/2 // payload, header, tag; the two packets of a frame share UDP's header here
		least, most := float64(total-bytes)/float64((last-first)*size), float64(total-bytes)/float64((end-begin)*size)
		if t.Logf("%.2f to %.2f copies for 20 viewers", least, most); most < 0.9 || least > 1.1 || home.Trunk(third).PacketsSent != 0 {
			t.Errorf("want one copy there, and none where nobody watches: %+v", home.Trunk(third))
		}
		for _, v := range viewers {
			v.Leave()
		}
		testkit.Within(t, 3*time.Second, "nothing crosses", func() bool {
			before := onWire()
			time.Sleep(200 * time.Millisecond)
			return onWire() == before
		})
	})
}

func TestSpanningLayersCrossOnDemand(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, home, second, _ := c.Room("")
		c.Join(home, room, camera("a", "l", "m", "h"))
		viewers := []*spanlab.Peer{c.Join(second, room), c.Join(second, room)}
		want := func(v *spanlab.Peer, rid string) {
			_ = v.Say("setTargetTrackVariant", true, map[string]any{"trackId": "a", "variant": rid})
		}
		crosses := func(layers string) {
			testkit.Within(t, spanlab.Limit, layers+" crosses", func() bool { return fmt.Sprint(home.Trunk(second).Sending) == layers })
		}
		for _, v := range viewers {
			v.Sees("a")
			want(v, "l")
		}
		crosses("map[l:1]")
		want(viewers[0], "h")
		testkit.Within(t, 600*time.Millisecond, "h arrives", func() bool { return viewers[0].Received("a").Layer == 2 })
		crosses("map[h:1 l:1]")
		decodes(t, viewers[0], "a")
	})
}

func decodes(t *testing.T, p *spanlab.Peer, track string) {
	t.Helper()
	if err := sfupeer.Decodes(t.Context(), p.Client, track); err != nil {
		t.Error(err)
	}
}

func TestSpanningCrowdJoins(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, home, second, third := c.Room("")
		source := camera("a")
		c.Join(home, room, source)
		c.Join(home, room).Sees("a")
		viewers, asked := make([]*spanlab.Peer, 50), make([]time.Time, 50)
		began, keyFrames := time.Now(), source.KeyFrames()
		var joins sync.WaitGroup
		for i := range viewers {
			door := []*spanlab.Node{second, third}[i%2]
			account := door.AddPeer(room)
			joins.Go(func() {
				var err error
				asked[i] = time.Now()
				if viewers[i], err = c.Connect(door.Address, account, nil); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(time.Until(began.Add(time.Duration(i) * 20 * time.Millisecond)))
		}
		if joins.Wait(); t.Failed() {
			return
		}
		var waits []time.Duration
		for i, v := range viewers {
			testkit.Within(t, spanlab.Limit, "a picture", func() bool { return v.Received("a").Packets > 0 })
			waits = append(waits, v.Received("a").First.Sub(asked[i]))
		}
		slices.Sort(waits)
		keyFrames, took := source.KeyFrames()-keyFrames, time.Since(began)
		if t.Logf("95 %% have a picture within %v; %d key frames in %v", waits[47], keyFrames, took); waits[47] > testkit.Tolerated(time.Second) || float64(keyFrames) > 2*took.Seconds()+1 {
			t.Error("want 1 s, and two key frames a second")
		}
	})
}

func TestSpanningModeration(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, home, second, third := c.Room("")
		a, b := c.Join(second, room, &sfupeer.Source{ID: "voice", Kind: "audio", Codec: "opus", Level: 20}), c.Join(third, room)
		b.Sees("voice")
		path := "/room/" + room + "/peer/" + a.Peer.ID
		shows := func(text string) {
			testkit.Within(t, spanlab.Limit, text, func() bool {
				_, body, _ := third.Do(http.MethodGet, "/room/"+room, "")
				return strings.Contains(body, text)
			})
		}
		shows(`"speaking":true`)
		third.Request(http.MethodPatch, path+"/track/voice", `{"muted":true}`, nil)
		shows(`"mutedBy":"server"`)
		testkit.Within(t, spanlab.Limit, "the other is told", func() bool { return b.Count("trackMuted") == 1 && b.Count("vadNotification") > 0 })
		home.Request(http.MethodPatch, path, `{"permissions":{"publishAudio":false,"sendMessages":true}}`, nil)
		testkit.Within(t, spanlab.Limit, "the track is gone", func() bool { return len(b.Tracks()) == 0 })
		_ = a.Say("sendMessage", false, map[string]any{"to": b.Peer.ID, "message": 1})
		third.Request(http.MethodPost, path+"/message", `{"message":2}`, nil)
		third.Request(http.MethodPost, "/room/"+room+"/message", `{"message":3}`, nil)
		testkit.Within(t, spanlab.Limit, "each has two messages", func() bool { return a.Count("message") == 2 && b.Count("message") == 2 })
	})
}

// A WHEP player offers only once, so a node that is new to the room has to learn the tracks first.
func TestSpanningPlayer(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, home, second, third := c.Room("")
		c.Join(second, room, camera("a"))
		c.Join(home, room).Sees("a")
		player := sfupeer.NewConnection(t)
		_, _ = player.AddTransceiverFromKind(webrtc.RTPCodecTypeVideo, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
		account := home.AddPeer(room)
		fromClients := &http.Client{Timeout: sfupeer.Limit, Transport: &http.Transport{DialContext: c.Clients.Dial, DisableKeepAlives: true}}
		created, err := sfupeer.WHIP{Token: account.Token, HTTP: fromClients}.Post("http://"+third.Address+"/whep/"+room, player)
		if err != nil || !strings.Contains(created.Answer, "a=sendonly") {
			t.Fatalf("want a=sendonly in %q: %v", created.Answer, err)
		}
		testkit.Within(t, spanlab.Limit, "the player has a seat", func() bool { return home.Seats(room)[account.Peer.ID] != "" })

		// Behind a load balancer, its DELETE comes to any node.
		session := "http://" + second.Address + "/whep/" + room + "/" + account.Peer.ID
		deletes := func(token string, want int) {
			t.Helper()
			response, text, err := sfupeer.WHIP{Token: token, HTTP: fromClients}.Do(http.MethodDelete, session, "", "")
			if err != nil {
				t.Fatal(err)
			}
			if response.StatusCode != want {
				t.Fatalf("DELETE: %d %s, want %d", response.StatusCode, text, want)
			}
		}
		deletes(home.AddPeer(room).Token, http.StatusUnauthorized)
		deletes(account.Token, http.StatusOK)
		deletes(account.Token, http.StatusNotFound)
		testkit.Within(t, spanlab.Limit, "it has left", func() bool { return home.Seats(room)[account.Peer.ID] == "" })
	})
}

func TestSpanningWithoutATrunk(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, home, second, third := c.Room("")
		second.Host.Drop(testkit.Packets{From: third.Host, UDP: true})
		testkit.Within(t, spanlab.Limit, "both name the reason", func() bool {
			return strings.Contains(second.Trunk(third).Reason, "UDP does not get through") && strings.Contains(third.Trunk(second).Reason, "UDP does not get through")
		})
		testkit.Within(t, spanlab.Limit, "the dashboard says what to do", func() bool {
			_, view, _ := home.Do(http.MethodGet, "/cluster/view", "")
			return strings.Count(view, "Let UDP pass") == 1
		})
		a := c.Join(second, room, camera("a"))
		testkit.Within(t, spanlab.Limit, "a sits", func() bool { return third.Seats(room)[a.Peer.ID] == second.Name })
		b := c.Join(third, room)
		if b.Sees("a"); home.Seats(room)[b.Peer.ID] == third.Name {
			t.Error("the room is on both")
		}
		second.Host.Mend()
		c.WaitTrunks(spanlab.Limit)
	})
}

func TestSpanningMuteOutlastsAReload(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, home, second, third := c.Room("")
		microphone := func(id string) *sfupeer.Source {
			return &sfupeer.Source{ID: id, Device: "microphone", Kind: "audio", Codec: "opus"}
		}
		a := c.Join(second, room, microphone("first"))
		c.Join(home, room).Sees("first")
		home.Request(http.MethodPatch, "/room/"+room+"/peer/"+a.Peer.ID+"/track/first", `{"muted":true}`, nil)
		a.Leave()
		c.Rejoin(third, a.Account, microphone("second"))
		testkit.Within(t, spanlab.Limit, "the new track is muted", func() bool {
			_, body, _ := home.Do(http.MethodGet, "/room/"+room, "")
			return strings.Contains(body, `{"id":"second","metadata":null,"mutedBy":"server"`)
		})
	})
}
