//go:build e2e

package mixed

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/elixir"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// TestBurstOverTheOriginal: creations at once through one Fjord node are spread
// evenly over it and nodes of the original, which tell less of what is on its way.
func TestBurstOverTheOriginal(t *testing.T) {
	w := newWorld(t)
	f := w.fjord("f1@localhost")
	doubles := w.doubles([]string{"d1@localhost", "d2@localhost", "d3@localhost"}, "f1@localhost")
	testkit.WaitMesh(t, 5*time.Second, f, doubles[0].REST, doubles[1].REST, doubles[2].REST)
	members(t, 5*time.Second, 4, f)
	const requests = 200
	total := map[string]int{}
	for round := 1; round <= 5; round++ {
		var wait sync.WaitGroup
		var mu sync.Mutex
		for range requests {
			wait.Go(func() {
				r, err := f.PostRoom("")
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					t.Error(err)
				}
				total[r.Address]++
			})
		}
		wait.Wait()
		t.Logf("after %d bursts: %v", round, total)
	}
	for address, n := range total {
		if share := 5 * requests / 4; n < share*95/100 || n > share*105/100 {
			t.Errorf("%d rooms at %s, want %d within five per cent", n, address, share)
		}
	}
}

// The cordon of a Jellyfish node survives the restart of the only Fjord node, and reaches a node
// that joins later. Jellyfish in turn respects the cordon of a Fjord node.
func TestCordonPersistsAndSpreads(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	d := w.double("d1@localhost", elixir.Jellyfish)
	settings := []string{"FJ_DIST_NODES", "d1@localhost", "FJ_RESOURCES_BASE_PATH", t.TempDir()}
	f1 := w.fjord("f1@localhost", settings...)
	members(t, 3*time.Second, 2, f1)
	says := func(f *testkit.Fjord, code int, text string, args ...string) {
		t.Helper()
		if got := command(t, f, args...); got.code != code || !strings.Contains(got.out, text) {
			t.Errorf("fjord %q: status %d, %s\nwant status %d and %q", args, got.code, got.out, code, text)
		}
	}
	avoids := func(f *testkit.Fjord, address string) {
		t.Helper()
		if got := spread(t, f, 6); got[address] != 0 {
			t.Errorf("%s placed rooms on the cordoned node: %v", f.Name, got)
		}
	}
	says(f1, 1, `"d2@localhost" is not known; the nodes are d1@localhost, f1@localhost`, "cordon", "d2@localhost")
	says(f1, 0, "d1@localhost is cordoned: 0 rooms left.\nwarning: d1@localhost (jellyfish-0.5) ignores the cordon", "cordon", "'D1@localhost' \n")
	says(f1, 1, "no other node accepts new rooms", "cordon", "f1@localhost")

	f1.Kill(t)
	f1 = w.fjord("f1@localhost", settings...)
	f1.WaitLog(t, time.Second, `node is cordoned.*d1@localhost|d1@localhost.*node is cordoned`)
	members(t, 3*time.Second, 2, f1)
	avoids(f1, "d1:1")

	f2 := w.fjord("f2@localhost", "FJ_DIST_NODES", "d1@localhost")
	members(t, 3*time.Second, 3, f1, f2)
	avoids(f2, "d1:1")
	says(f2, 0, "cordoned: d1@localhost", "check")
	if report := clusterOf(f2); !slices.Equal(report.Cordons, []string{"d1@localhost"}) || !peerOf(f2, "d1@localhost").Cordoned {
		t.Errorf("GET /cluster: %+v", report)
	}

	says(f2, 0, "d1@localhost is not cordoned", "cordon", "--undo", "d1@localhost")
	testkit.Within(t, time.Second, "it gets rooms again", func() bool { return answers(t, f1).Address == "d1:1" })
	f3 := w.fjord("f3@localhost", "FJ_DIST_NODES", "d1@localhost")
	members(t, 3*time.Second, 4, f1, f3)
	says(f3, 0, "f3@localhost is empty", "cordon", "f3@localhost", "--wait")
	avoids(d.REST, "f3:1")
	avoids(f3, "f3:1")
	d.Clean(t)
}

// A golden token, which a Fishjam node of the same key has minted, is good here:
// what is missing is the room.
func TestTokenOfTheOriginal(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	f := w.fjord("f1@localhost", "FJ_SECRET_KEY_BASE", sharedKey)
	for token, reason := range map[string]string{
		originalToken(t, time.Now()):                      "room not found",
		originalToken(t, time.Now().Add(-25*time.Hour)):   "expired token",
		originalToken(t, time.Now()) + "x":                "invalid token",
		"SFMyNTY." + strings.Repeat("A", 40) + ".AAAAAAA": "invalid token",
	} {
		if err := enter(t, f, token); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v, want %q", token, err, reason)
		}
	}
}

// Elixir nodes and Fjord nodes without spanning keep their rooms, and hear each event once.
func TestSpanningAmongOthers(t *testing.T) {
	w := newWorld(t)
	nodes := w.fjords([]string{"f1@localhost", "f2@localhost"}, "FJ_ROOM_ROUTING", "spanning")
	plain, double := w.fjord("f3@localhost", "FJ_DIST_NODES", "f1@localhost"), w.double("d1@localhost", elixir.Fishjam, "f1@localhost")
	members(t, 5*time.Second, 4, nodes[0], nodes[1], plain)
	ears, doubles := []*listener{listen(t, nodes[0]), listen(t, nodes[1]), listen(t, plain)}, []*elixir.Double{double}
	rooms := map[string]string{}
	for _, asked := range []*testkit.Fjord{nodes[0], double.REST, plain, double.REST} {
		r := asked.MustPostRoom(t, "")
		rooms[r.Address] = r.ID
		everywhere(t, ears, doubles, "room_created", r.ID)
	}
	if len(rooms) != 4 {
		t.Fatalf("rooms at %v", rooms)
	}
	peer := joins(t, nodes[1], rooms["f1:1"])
	for _, kind := range []string{"peer_added", "peer_connected"} {
		everywhere(t, ears, doubles, kind, rooms["f1:1"]+" "+peer)
	}
	if _, report, _ := plain.Do(http.MethodGet, "/cluster", ""); strings.Contains(report+plain.Log(), "trunk") {
		t.Errorf("a node without the variable has trunks: %s", report)
	}
}

func TestDrainedNodeKeepsItsRoomsSuspended(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.Env["FJ_ROOM_ROUTING"], w.Env["FJ_SECRET_KEY_BASE"] = "transparent", strings.Repeat("lab", 22)
	drained := w.fjord("f1@localhost")
	for _, id := range []string{"kept", "recreated"} {
		drained.MustPostRoom(t, fmt.Sprintf(`{"roomId":%q,"persistent":true}`, id))
	}
	var link struct{ URL string }
	responds(t, drained, http.StatusCreated, http.MethodPost, "/room/kept/invitation", "", &link)
	_, invitation, _ := strings.Cut(link.URL, "#")
	guest, key := fmt.Sprintf(`{"invitation":%q}`, invitation), addKeyedPeer(t, drained, "kept")
	var encoder struct{ Token string }
	responds(t, drained, http.StatusCreated, http.MethodPost, "/room/kept/peer", `{"type":"webrtc"}`, &encoder)
	other := w.fjord("f2@localhost", "FJ_DIST_NODES", "f1@localhost")
	members(t, spanlab.Limit, 2, drained, other)
	responds(t, drained, http.StatusAccepted, http.MethodPost, "/drain", `{"stay":true,"timeout":1}`)
	drained.WaitLog(t, spanlab.Limit, "Drained: the node stays up")

	app := w.application(t)
	for _, f := range []*testkit.Fjord{drained, other} {
		for _, request := range [][2]string{{"GET", "/room/kept"}, {"DELETE", "/room/kept"}, {"DELETE", key}} {
			if status, text, _ := f.Do(request[0], request[1], ""); status != http.StatusServiceUnavailable || !strings.Contains(text, "is suspended") {
				t.Errorf("%s %s at %s: %d %s", request[0], request[1], f.Name, status, text)
			}
		}
		responds(t, f, http.StatusNotFound, http.MethodGet, "/room/unknown", "")
		responds(t, f, http.StatusServiceUnavailable, http.MethodPost, "/call/join", guest)
		admissionLab{t: t, room: "kept"}.offers(&spanlab.Node{Fjord: f}, encoder.Token, http.StatusServiceUnavailable)
	}
	app.Expect(t, `app:call(f2@localhost, delete_room, [<<"kept">>]).`, "{error,unreachable}")
	responds(t, other, http.StatusCreated, http.MethodPost, "/room", `{"roomId":"recreated"}`)
	drained.WaitLog(t, spanlab.Limit, "room_id=recreated .*room dropped")

	responds(t, drained, http.StatusNoContent, http.MethodDelete, "/drain", "")
	responds(t, drained, http.StatusCreated, http.MethodPost, "/call/join", guest)
	if got := strings.Join(listedIDs(t, drained), " "); got != "kept recreated" {
		t.Errorf("rooms: %s", got)
	}
}
