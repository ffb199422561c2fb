package mixed

// Behavior that once differed between the layouts, with its right value.

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// layoutRoom is a layout with one room.
type layoutRoom struct {
	*layoutLab

	id, path string
}

func inEachLayout(t *testing.T, options string, test func(*testing.T, layoutRoom)) {
	t.Helper()
	inLayouts(t, layouts(), options, test)
}

// layoutsWithChosenIDs leaves out request routing, which ignores a backend's room ids.
func layoutsWithChosenIDs() []layout {
	return slices.DeleteFunc(layouts(), func(l layout) bool { return l.routing == "by id" })
}

func inLayouts(t *testing.T, chosen []layout, options string, test func(*testing.T, layoutRoom)) {
	t.Helper()
	for _, l := range chosen {
		t.Run(l.name, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				lab := startLayout(t, l, 1)
				id := lab.Nodes[0].MustPostRoom(t, options).ID
				test(t, layoutRoom{lab, id, "/room/" + id})
			})
		})
	}
}

func (r layoutRoom) add(body string) (a spanlab.Account) {
	r.t.Helper()
	r.nodeFor(r.id).Request(http.MethodPost, r.path+"/peer", body, &a)
	return a
}

func (r layoutRoom) enter(a spanlab.Account, metadata any) *layoutClient {
	r.t.Helper()
	c := r.connect(layoutVisit{Account: a, metadata: metadata})
	testkit.Within(r.t, time.Second, "the client joins", c.inCall)
	return c
}

// reports checks the types of the events since the last call, up to a second from now.
func (r layoutRoom) reports(want ...string) {
	r.t.Helper()
	time.Sleep(time.Second)
	var got []string
	for _, e := range r.newEvents() {
		got = append(got, e.Type)
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("the events are %q, want %q", got, want)
	}
}

// showsMetadata checks the room's only peer at every node.
func (r layoutRoom) showsMetadata(want string) {
	r.t.Helper()
	for _, n := range r.serving(r.id) {
		var room struct {
			Peers []struct{ Metadata json.RawMessage }
		}
		if n.Request(http.MethodGet, r.path, "", &room); len(room.Peers) != 1 || string(room.Peers[0].Metadata) != want {
			r.t.Errorf("%s shows the metadata %s, want %s", n.Name, room.Peers, want)
		}
	}
}

func (r layoutRoom) respondsAt(when time.Time, want int) {
	r.t.Helper()
	time.Sleep(time.Until(when))
	if got := r.nodeFor(r.id).Status(http.MethodGet, r.path, ""); got != want {
		r.t.Errorf("GET of the room: %d, want %d", got, want)
	}
}

// A simulated node cannot have RTSP components, so a file's path stands for the errors of components.
func TestErrorsKeepTheirExplanation(t *testing.T) {
	inEachLayout(t, `{}`, func(t *testing.T, r layoutRoom) {
		peer := r.path + "/peer/" + r.add(`{"type":"webrtc"}`).Peer.ID
		attribute := func(name string) string {
			return jsonText(claims{"attributes": claims{name: strings.Repeat("x", 2500)}})
		}
		r.nodeFor(r.id).Request(http.MethodPatch, peer, attribute("a"), nil)
		for _, n := range r.serving(r.id) {
			for _, c := range []struct{ method, path, body, want string }{
				{http.MethodPatch, peer, attribute("b"), "Input too large: attributes may have at most 4096 bytes, got 5015"},
				{http.MethodPost, r.path + "/component", `{"type":"file","options":{"filePath":"` + strings.Repeat("x", 300) + `"}}`, "Invalid file path: file name too long"},
			} {
				if got := r.ask(n, c.method, c.path, c.body); got.ok() || !strings.Contains(got.body, c.want) {
					t.Errorf("%s responds with %d %s, want %s", n.Name, got.status, got.body, c.want)
				}
			}
		}
	})
}

func TestListsKeepTheOrderOfArrival(t *testing.T) {
	inEachLayout(t, `{}`, func(t *testing.T, r layoutRoom) {
		const identities = "hbfdaecg"
		r.nodeFor(r.id).Request(http.MethodPatch, r.path+"/meeting", `{"waitingRoom":true}`, nil)
		for _, identity := range identities {
			r.add(fmt.Sprintf(`{"type":"webrtc","identity":"%c"}`, identity))
		}
		for _, n := range r.serving(r.id) {
			for _, path := range []string{r.path, r.path + "/meeting"} {
				var lists struct{ Peers, Waiting []struct{ Identity string } }
				n.Request(http.MethodGet, path, "", &lists)
				got := ""
				for _, entry := range append(lists.Peers, lists.Waiting...) {
					got += entry.Identity
				}
				if got != identities {
					t.Errorf("GET %s at %s lists %s, want %s", path, n.Name, got, identities)
				}
			}
		}
	})
}

func TestInvitationsDoNotProlongARoom(t *testing.T) {
	inEachLayout(t, `{"peerlessPurgeTimeout":4}`, func(_ *testing.T, r layoutRoom) {
		created := time.Now()
		for range 2 {
			time.Sleep(1500 * time.Millisecond)
			r.nodeFor(r.id).Request(http.MethodPost, r.path+"/invitation", "", nil)
		}
		r.respondsAt(created.Add(3500*time.Millisecond), http.StatusOK)
		r.respondsAt(created.Add(4500*time.Millisecond), http.StatusNotFound)
	})
}

func TestTimersContinueThroughARestart(t *testing.T) {
	inEachLayout(t, `{"persistent":true,"peerlessPurgeTimeout":20}`, func(_ *testing.T, r layoutRoom) {
		created := time.Now()
		time.Sleep(4 * time.Second)
		r.restartAll(syscall.SIGTERM, 8*time.Second)
		r.respondsAt(created.Add(19500*time.Millisecond), http.StatusOK)
		r.respondsAt(created.Add(20500*time.Millisecond), http.StatusNotFound)
	})
}

const peerWithMetadata, backendMetadata = `{"type":"webrtc","options":{"metadata":{"by":"backend"}}}`, `{"by":"backend"}`

func TestBackendMetadataIsNoUpdate(t *testing.T) {
	inEachLayout(t, `{}`, func(_ *testing.T, r layoutRoom) {
		r.add(peerWithMetadata)
		r.reports("room_created", "peer_added")
		r.showsMetadata(backendMetadata)
	})
}

func TestBackendMetadataReturnsWithANewConnection(t *testing.T) {
	inEachLayout(t, `{}`, func(_ *testing.T, r layoutRoom) {
		peer := r.add(peerWithMetadata)
		client := r.enter(peer, claims{"by": "client"})
		time.Sleep(time.Second)
		r.showsMetadata(`{"by":"client"}`)
		r.newEvents()
		client.leave()
		r.reports("peer_disconnected")
		r.enter(peer, nil)
		r.reports("peer_connected", "peer_metadata_updated")
		r.showsMetadata(backendMetadata)
	})
}

func TestBackendMetadataReturnsWithARestart(t *testing.T) {
	inEachLayout(t, `{"persistent":true}`, func(_ *testing.T, r layoutRoom) {
		peer := r.add(peerWithMetadata)
		r.enter(peer, claims{"by": "client"})
		time.Sleep(time.Second)
		r.nodeFor(r.id).Request(http.MethodPatch, r.path+"/peer/"+peer.Peer.ID, `{"attributes":{"stored":true}}`, nil)
		r.restartAll(syscall.SIGTERM, 8*time.Second)
		time.Sleep(5 * time.Second)
		r.showsMetadata(backendMetadata)
	})
}

// restoreWithInvitation makes the room one that a backend can create again.
func (r layoutRoom) restoreWithInvitation() {
	r.t.Helper()
	r.nodeFor(r.id).Request(http.MethodPost, r.path+"/invitation", "", nil)
	r.restartAll(syscall.SIGTERM, 8*time.Second)
	time.Sleep(5 * time.Second)
}

// createAgain checks the response, and the codec of a video between two new peers.
func (r layoutRoom) createAgain(requested any, want string) {
	r.t.Helper()
	var created struct {
		Room struct{ Config struct{ VideoCodec string } }
	}
	response := r.ask(r.nodeFor(r.id), http.MethodPost, "/room", jsonText(claims{"roomId": r.id, "videoCodec": requested}))
	if !response.into(&created) || created.Room.Config.VideoCodec != want {
		r.t.Fatalf("the response is %d %s, want the codec %s", response.status, response.body, want)
	}
	camera := spanlab.Video("camera")
	camera.Codec = strings.ToUpper(want)
	r.join(camera)
	r.join().Sees(camera.ID)
}

func (r layoutRoom) join(sources ...*sfupeer.Source) *spanlab.Peer {
	r.t.Helper()
	account := r.add(`{"type":"webrtc"}`)
	peer, err := r.Connect(r.entryFor(account), account, nil, sources...)
	if err != nil {
		r.t.Fatal(err)
	}
	return peer
}

func TestRestoredRoomTakesANewCodec(t *testing.T) {
	inLayouts(t, layoutsWithChosenIDs(), `{"videoCodec":"vp8"}`, func(_ *testing.T, r layoutRoom) {
		r.restoreWithInvitation()
		r.createAgain("h264", "h264")
	})
}

func TestRestoredRoomInUseKeepsItsCodec(t *testing.T) {
	inLayouts(t, layoutsWithChosenIDs(), `{"videoCodec":"vp8"}`, func(t *testing.T, r layoutRoom) {
		r.restoreWithInvitation()
		r.enter(r.add(`{"type":"webrtc"}`), nil)
		time.Sleep(time.Second)

		for _, codec := range []any{"h264", nil} {
			refused := r.ask(r.nodeFor(r.id), http.MethodPost, "/room", jsonText(claims{"roomId": r.id, "videoCodec": codec}))
			if refused.status != http.StatusBadRequest || !strings.Contains(refused.body, "room already exists") {
				t.Errorf("a request for the codec %v gets %d %s", codec, refused.status, refused.body)
			}
		}
		r.createAgain("vp8", "vp8")
	})
}
