//go:build e2e

package mixed

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/elixir"
)

// nodeRooms is GET /cluster/room: "node at address" → the rooms' ids.
func nodeRooms(t *testing.T, f *testkit.Fjord) map[string][]string {
	t.Helper()
	var answer struct {
		Data []struct {
			Node, Address string
			Rooms         []struct{ ID string }
		}
	}
	status, body, err := f.Do(http.MethodGet, "/cluster/room", "")
	if err != nil || status != http.StatusOK || json.Unmarshal([]byte(body), &answer) != nil {
		t.Fatalf("%d %s %v", status, body, err)
	}
	all := map[string][]string{}
	for _, n := range answer.Data {
		key := n.Node + " at " + n.Address
		all[key] = []string{}
		for _, r := range n.Rooms {
			all[key] = append(all[key], r.ID)
		}
	}
	return all
}

// TestRoomsOfOtherNodes: what the dashboard shows and does of Fjord nodes and of nodes of
// the original goes over their links, and they sign the tokens themselves.
func TestRoomsOfOtherNodes(t *testing.T) {
	t.Parallel()
	for name, dialect := range map[string]elixir.Dialect{"Fjord": "", "0.6.3": elixir.Fishjam, "main": elixir.Main} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			f := w.fjord("f1@localhost", "FJ_SECRET_KEY_BASE", strings.Repeat("a", 64))
			const other = "f2@localhost"
			var there *testkit.Fjord
			if dialect == "" {
				there = w.fjord(other, "FJ_DIST_NODES", "f1@localhost", "FJ_SECRET_KEY_BASE", strings.Repeat("b", 64))
			} else {
				there = w.double(other, dialect, "f1@localhost").REST
			}
			testkit.WaitMesh(t, 3*time.Second, f, there)
			members(t, 3*time.Second, 2, f)
			id := roomOn(t, f, "f2:1")
			if ids := nodeRooms(t, f)["f2@localhost at f2:1"]; len(ids) != 1 || ids[0] != id {
				t.Fatalf("%v, want %s", nodeRooms(t, f), id)
			}
			path := "/cluster/nodes/f2%40localhost/room/" + id
			status, body, err := f.Do(http.MethodPost, path+"/peer", `{"type":"webrtc"}`)
			var added struct {
				Data struct {
					Peer  struct{ ID string }
					Token string
					URL   string `json:"peer_websocket_url"`
				}
			}
			if err != nil || status != http.StatusCreated || json.Unmarshal([]byte(body), &added) != nil || added.Data.URL != "f2:1/socket/peer/websocket" {
				t.Fatalf("%d %s %v", status, body, err)
			}
			if dialect != "" {
				if added.Data.Token != "double:"+id+":"+added.Data.Peer.ID {
					t.Errorf("token %s", added.Data.Token)
				}
			} else if err := enter(t, there, added.Data.Token); err != nil {
				t.Error(err)
			}
			want := map[bool]int{true: http.StatusCreated, false: http.StatusBadRequest}[dialect == ""] // the original has no page for calls
			if status, body, err := f.Do(http.MethodPost, path+"/invitation", ""); err != nil || status != want {
				t.Errorf("invitation: %d %s %v", status, body, err)
			}
			for _, gone := range []string{path + "/peer/" + added.Data.Peer.ID, path} {
				if status, body, err := f.Do(http.MethodDelete, gone, ""); err != nil || status != http.StatusNoContent {
					t.Errorf("DELETE %s: %d %s %v", gone, status, body, err)
				}
				if status, _, err := f.Do(http.MethodDelete, gone, ""); err != nil || status != http.StatusNotFound {
					t.Errorf("DELETE %s again: %d %v", gone, status, err)
				}
			}
			if n := rooms(there); n != 0 {
				t.Errorf("%d rooms are left", n)
			}
		})
	}
}
