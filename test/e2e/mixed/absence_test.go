package mixed

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// responds retries a request while it gets 503, and decodes the data of a response with the status.
func responds(t *testing.T, f *testkit.Fjord, want int, method, path, body string, into ...any) {
	t.Helper()
	var status int
	var text string
	testkit.Within(t, spanlab.Limit, method+" "+path+" at "+f.Name, func() bool {
		status, text, _ = f.Do(method, path, body)
		return status == want || status != http.StatusServiceUnavailable
	})
	if status != want {
		t.Fatalf("%s %s at %s: %d %s, want %d", method, path, f.Name, status, text, want)
	}
	for _, data := range into {
		if err := json.Unmarshal([]byte(text), &struct{ Data any }{data}); err != nil {
			t.Fatal(err)
		}
	}
}

func listedIDs(t *testing.T, f *testkit.Fjord) (ids []string) {
	t.Helper()
	var list []struct{ ID string }
	responds(t, f, http.StatusOK, http.MethodGet, "/room", "", &list)
	for _, r := range list {
		ids = append(ids, r.ID)
	}
	slices.Sort(ids)
	return ids
}

// addKeyedPeer returns the path of a new peer that has a stream key.
func addKeyedPeer(t *testing.T, f *testkit.Fjord, room string) string {
	t.Helper()
	var added struct{ Peer struct{ ID string } }
	responds(t, f, http.StatusCreated, http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`, &added)
	path := "/room/" + room + "/peer/" + added.Peer.ID
	responds(t, f, http.StatusCreated, http.MethodPost, path+"/stream_key", "")
	return path
}

func peerCount(t *testing.T, f *testkit.Fjord, room string) int {
	t.Helper()
	var r struct{ Peers []struct{} }
	responds(t, f, http.StatusOK, http.MethodGet, "/room/"+room, "", &r)
	return len(r.Peers)
}

// The node that took the requests is gone when the rooms' node returns, and the third one has restarted.
func TestReturningNodeYields(t *testing.T) {
	for _, c := range []struct {
		routing, firstLists string
		end                 func(*testkit.Process, testing.TB)
	}{
		{"off", "", (*testkit.Process).Stop},
		{"transparent", "f2@localhost f3@localhost", (*testkit.Process).Kill},
	} {
		simlab.Subtest(t, c.routing, func(t *testing.T) {
			w, h := newWorld(t), webhooks(t)
			w.Env["FJ_ROOM_ROUTING"], w.Env["FJ_DIST_GRACE_PERIOD"], w.Env["FJ_WEBHOOK_URL"] = c.routing, "1", h.url
			w.Env["FJ_WEBHOOK_FORMAT"] = "protobuf"
			folders := map[string]string{"f1": t.TempDir(), "f2": t.TempDir(), "f3": t.TempDir()}
			start := func(name, lists string) *testkit.Fjord {
				return w.fjord(name+"@localhost", "FJ_RESOURCES_BASE_PATH", folders[name], "FJ_DIST_NODES", lists)
			}
			first, ids := start("f1", c.firstLists), []string{"deleted", "keyed", "recreated", "used"}
			for _, id := range ids {
				first.MustPostRoom(t, fmt.Sprintf(`{"roomId":%q}`, id))
				responds(t, first, http.StatusCreated, http.MethodPost, "/room/"+id+"/invitation", "")
			}
			key, _ := addKeyedPeer(t, first, "keyed"), addKeyedPeer(t, first, "keyed")
			second, third := start("f2", "f1@localhost"), start("f3", "f1@localhost f2@localhost")
			members(t, spanlab.Limit, 3, first, second, third)

			c.end(first.Process, t)
			testkit.Within(t, spanlab.Limit, "the rooms have crashed", func() bool { return len(h.counts("room_crashed")) == len(ids) })
			responds(t, second, http.StatusNotFound, http.MethodDelete, "/room/deleted", "")
			responds(t, second, http.StatusNotFound, http.MethodDelete, key, "")
			responds(t, second, http.StatusCreated, http.MethodPost, "/room", `{"roomId":"used","peerlessPurgeTimeout":1}`)
			testkit.Within(t, spanlab.Limit, "the second room with an id has ended", func() bool { return h.count("room_deleted used") == 1 })
			second.Stop(t)
			third.Stop(t)
			third = start("f3", "f1@localhost")
			responds(t, third, http.StatusCreated, http.MethodPost, "/room", `{"roomId":"recreated"}`)

			first = start("f1", c.firstLists)
			testkit.Within(t, 4*spanlab.Limit, "the room that was left alone returns", func() bool { return h.count("room_created keyed") == 2 })
			if n := peerCount(t, first, "keyed"); n != 1 {
				t.Errorf("%d peers, want the one that was not deleted", n)
			}
			want := map[string]string{"off": "keyed", "transparent": "keyed recreated"}[c.routing]
			if got := strings.Join(listedIDs(t, first), " "); got != want {
				t.Errorf("rooms: %s, want %s", got, want)
			}
			first.Stop(t) // it sends all its webhooks
			for id, want := range map[string]string{"deleted": "created crashed", "used": "created crashed created deleted", "recreated": "created crashed created"} {
				if got := strings.NewReplacer("room_", "", " "+id, "").Replace(strings.Join(h.of(id), " ")); got != want {
					t.Errorf("events of %s: %s, want %s", id, got, want)
				}
			}
		})
	}
}

// The backend does not wait for room_crashed, and its join tokens could create their rooms.
func TestRequestsRightAfterTheLossOfANode(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		const key = "a-key-of-join-tokens-for-tests-only"
		w, h := newWorld(t), webhooks(t)
		w.Env["FJ_DIST_GRACE_PERIOD"], w.Env["FJ_WEBHOOK_URL"], w.Env["FJ_JOIN_KEY"] = "1", h.url, key
		w.Env["FJ_WEBHOOK_FORMAT"] = "protobuf"
		lost := w.fjord("f1@localhost")
		for _, id := range []string{"deleted", "recreated"} {
			lost.MustPostRoom(t, fmt.Sprintf(`{"roomId":%q,"persistent":true}`, id))
		}
		issued := time.Now().Add(-5 * time.Second).Unix()
		token := testkit.SignJWT(key, `{"alg":"HS256"}`, fmt.Sprintf(`{"room":"deleted","sub":"ana","create":true,"iat":%d,"exp":%d}`, issued, issued+600))
		other := w.fjord("f2@localhost", "FJ_DIST_NODES", "f1@localhost", "FJ_ROOM_ROUTING", "transparent")
		members(t, spanlab.Limit, 2, lost, other)
		testkit.Within(t, spanlab.Limit, "the other node knows the rooms", func() bool {
			status, _, _ := other.Do(http.MethodGet, "/hls/recreated/index.m3u8", "")
			return status != http.StatusNotFound && h.count("room_created recreated") == 1
		})
		lost.Kill(t)
		responds(t, other, http.StatusCreated, http.MethodPost, "/room", `{"roomId":"recreated"}`)
		testkit.Within(t, spanlab.Limit, "all events have arrived", func() bool { return len(h.of("recreated")) == 3 })
		if got := h.of("recreated"); got[2] != "room_created recreated" {
			t.Errorf("events: %q", got)
		}
		responds(t, other, http.StatusNotFound, http.MethodDelete, "/room/deleted", "")
		if err := enter(t, other, token); err == nil || !strings.Contains(err.Error(), "room not found") {
			t.Errorf("a token from before the deletion: %v", err)
		}
	})
}

// The sample present has the tombstone of one of the two rooms of the sample absent.
func TestFormatTombstones1(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		w := newWorld(t)
		var last *testkit.Fjord
		for _, sample := range []string{"present", "absent"} {
			folder := t.TempDir()
			if err := os.CopyFS(filepath.Join(folder, "state"), os.DirFS(filepath.Join(testkit.Root(t), "testdata/formats/tombstones-1", sample))); err != nil {
				t.Fatal(err)
			}
			last = w.fjord(sample+"@localhost", "FJ_RESOURCES_BASE_PATH", folder, "FJ_DIST_NODES", "present@localhost")
		}
		responds(t, last, http.StatusOK, http.MethodGet, "/room/kept", "")
		responds(t, last, http.StatusNotFound, http.MethodGet, "/room/deleted", "")
	})
}

// Without replicas, the partition lasts until each side has declared the other dead.
func TestDeletionsOfWhatTheOtherSideHas(t *testing.T) {
	for _, routing := range []string{"transparent", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			env := map[string]string{"FJ_ROOM_ROUTING": routing, "FJ_PEER_HOST": "", "FJ_DIST_NET_TICKTIME": "8", "FJ_DIST_GRACE_PERIOD": "1"}
			c := spanlab.New(t)
			for range 3 {
				c.AddNode(env).Start()
			}
			near, far := c.Nodes[0].Fjord, c.Nodes[2].Fjord
			members(t, spanlab.Limit, 3, near, c.Nodes[1].Fjord, far)
			c.Split(c.Nodes[2])
			testkit.Within(t, 2*spanlab.Limit, "the connections are down", func() bool {
				return near.NodesInCluster() == 2 && c.Nodes[1].NodesInCluster() == 2 && far.NodesInCluster() == 1
			})
			for _, id := range []string{"deleted", "keyed", "twice"} {
				responds(t, far, http.StatusCreated, http.MethodPost, "/room", fmt.Sprintf(`{"roomId":%q}`, id))
			}
			key := addKeyedPeer(t, far, "keyed")
			responds(t, near, http.StatusNotFound, http.MethodDelete, "/room/deleted", "")
			responds(t, near, http.StatusNotFound, http.MethodDelete, key, "")
			responds(t, near, http.StatusCreated, http.MethodPost, "/room", `{"roomId":"twice","maxPeers":7}`)

			c.Nodes[2].Host.Mend()
			members(t, 4*spanlab.Limit, 3, near, c.Nodes[1].Fjord, far)
			for _, n := range c.Nodes {
				testkit.Within(t, spanlab.Limit, n.Name+" has the merged rooms", func() bool {
					_, twice, _ := n.Do(http.MethodGet, "/room/twice", "")
					return slices.Equal(listedIDs(t, n.Fjord), []string{"keyed", "twice"}) && peerCount(t, n.Fjord, "keyed") == 0 &&
						strings.Contains(twice, `"maxPeers":7`)
				})
			}
		})
	}
}
