//go:build e2e

package mixed

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// Only the second node lists the other, and it is frozen while the first one restarts.
func TestRestartedNodeServesBeforeItsClusterResponds(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.Env["FJ_ROOM_ROUTING"] = "transparent"
	second := w.fjord("f2@localhost", "FJ_DIST_NODES", "f1@localhost")
	second.MustPostRoom(t, `{"roomId":"live"}`)
	addPeer(t, second, "live")
	folder := t.TempDir()
	first := w.fjord("f1@localhost", "FJ_RESOURCES_BASE_PATH", folder)
	members(t, spanlab.Limit, 2, first, second)
	first.Stop(t)
	second.Signal(t, syscall.SIGSTOP)
	first = w.fjord("f1@localhost", "FJ_RESOURCES_BASE_PATH", folder)
	for _, path := range []string{"/readyz", "/room"} {
		if status, text, _ := first.Do(http.MethodGet, path, ""); status != http.StatusOK {
			t.Errorf("GET %s: %d %s", path, status, text)
		}
	}
	first.MustPostRoom(t, `{"roomId":"live"}`)
	second.Signal(t, syscall.SIGCONT)
	second.WaitLog(t, 4*spanlab.Limit, "room_id=live .*room dropped")
	if n := peerCount(t, second, "live"); n != 1 {
		t.Errorf("the merged room has %d peers, want that of the older room", n)
	}
}

func TestSpanningMajorityKnowsWhatIsMissing(t *testing.T) {
	t.Parallel()
	w := newImpatientWorld(t)
	w.Env["FJ_ROOM_ROUTING"], w.Env["FJ_SECRET_KEY_BASE"] = "spanning", strings.Repeat("lab", 22)
	nodes := w.fjords([]string{"f1@localhost", "f2@localhost", "f3@localhost"})
	members(t, spanlab.Limit, 3, nodes...)
	responds(t, nodes[2], http.StatusCreated, http.MethodPost, "/room", `{"roomId":"old"}`)
	app := w.application(t)
	nodes[2].Signal(t, syscall.SIGSTOP)
	for _, f := range nodes[:2] {
		responds(t, f, http.StatusNotFound, http.MethodGet, "/room/new", "")
	}
	app.Expect(t, `app:call(f1@localhost, get_room, [<<"new">>]).`, "{error,room_not_found}")
	app.Expect(t, `[Id || {ok, Rooms} <- [app:call(f1@localhost, list_rooms, [])], #{id := Id} <- Rooms].`, `[<<"old">>]`)
	responds(t, nodes[0], http.StatusNotFound, http.MethodDelete, "/room/new", "")
	responds(t, nodes[1], http.StatusCreated, http.MethodPost, "/room", `{"roomId":"new"}`)
	responds(t, nodes[0], http.StatusOK, http.MethodGet, "/room/new", "")

	nodes[1].Signal(t, syscall.SIGSTOP)
	testkit.Within(t, spanlab.Limit, "the last node serves the rooms", func() bool {
		status, _, _ := nodes[0].Do(http.MethodPost, "/room/old/peer", `{"type":"webrtc"}`)
		return status == http.StatusCreated
	})
	if status, text, _ := nodes[0].Do(http.MethodGet, "/room/unknown", ""); status != http.StatusServiceUnavailable {
		t.Errorf("one node of three responds with %d %s", status, text)
	}
}

// The node has acknowledged a room without a copy, because the others were silent.
func TestStoppingNodeWaitsForASilentOne(t *testing.T) {
	t.Parallel()
	c := spanlab.StartN(t, 2, nil)
	stops, frozen := c.Nodes[0], c.Nodes[1]
	frozen.Signal(t, syscall.SIGSTOP)
	testkit.Within(t, spanlab.Limit, "fjord check names the node", func() bool {
		out := stops.Host.Run("sh", "-c", `FJ_PORT=8080 FJ_SERVER_API_TOKEN="$1" "$0" check --peers; echo status $?`, testkit.Binary(t), testkit.Token)
		return strings.Contains(out, frozen.Name+" is connected, but does not respond") && strings.Contains(out, "status 1")
	})
	eventually(t, stops, http.MethodPost, "/room", `{"roomId":"late"}`)
	stops.Signal(t, syscall.SIGTERM)
	testkit.During(t, 2*time.Second, "the node waits", func() bool { return !stops.Exited() })
	frozen.Signal(t, syscall.SIGCONT)
	stops.WaitExit(t, 3*spanlab.Limit)
	if status := eventually(t, frozen, http.MethodGet, "/room/late", ""); status != http.StatusOK {
		t.Errorf("the room: %d", status)
	}
}

// Random kills, pauses, splits and moves. After each, all see each other and every listener's
// history is legal; at the end nothing is left. The long form has five nodes and short timeouts.
func TestTakeoverChaos(t *testing.T) {
	nodes, env := 3, map[string]string{}
	if testkit.Soak() { // so that nodes are taken for dead by mistake, too
		env["FJ_DIST_NET_TICKTIME"], env["FJ_DIST_GRACE_PERIOD"] = "4", "1"
		nodes = 5
	}
	c := spanlab.StartN(t, nodes, env)
	ears := newAudience(t, c)
	goroutines := c.Nodes[0].Metric("go_goroutines")
	room, _, _, _ := c.Room(ears.config())
	random := rand.New(rand.NewPCG(1, 1))
	peers, tracks, serial := make([]*spanlab.Peer, 4), make([]string, 4), 0
	connect := func(i int, a spanlab.Account) {
		serial++
		tracks[i] = fmt.Sprint("camera ", serial)
		peers[i] = c.Rejoin(c.Nodes[random.IntN(nodes)], a, camera(tracks[i]))
	}
	for i := range peers {
		connect(i, c.Nodes[0].AddPeer(room))
	}
	for round := range 5 {
		n, lasts := c.Nodes[random.IntN(nodes)], time.Duration(random.IntN(6000))*time.Millisecond
		t.Logf("fault %d of %s for %s", round, n.Name, lasts)
		mend := n.Host.Mend
		switch round {
		case 0:
			n.Kill(t)
			mend = func() { n.Start(); ears.sockets[n] = listen(t, n.Fjord) }
		case 1:
			c.Split(n)
		case 2:
			n.Signal(t, syscall.SIGSTOP)
			mend = func() { n.Signal(t, syscall.SIGCONT) }
		case 3:
			for _, o := range slices.DeleteFunc(slices.Clone(c.Nodes), func(o *spanlab.Node) bool { return o == n })[:1+random.IntN(2)] {
				n.Host.Reset(o.Host)
			}
		case 4:
			i := random.IntN(len(peers))
			n.Request(http.MethodDelete, "/room/"+room+"/peer/"+peers[i].Peer.ID, "", nil)
			peers[i].Closes("1000 Peer removed")
			peers[i].Account, mend, lasts = n.AddPeer(room), func() {}, 0
		}
		time.Sleep(lasts)
		mend()
		var running []*testkit.Fjord
		for _, n := range c.Nodes {
			running = append(running, n.Fjord)
		}
		testkit.WaitMesh(t, spanlab.Limit, running...)
		c.WaitTrunks(spanlab.Limit)
		oneHome(t, spanlab.Limit, c.Nodes...)
		testkit.Within(t, spanlab.Limit, "all see each other", func() bool {
			all := true
			for i, p := range peers {
				if !p.Open() {
					p.Leave()
					connect(i, p.Account)
				}
				for j, track := range tracks {
					all = all && (i == j || time.Since(peers[i].Received(track).Last) < 200*time.Millisecond && len(peers[i].Tracks()) == len(peers)-1)
				}
			}
			return all
		})
		for _, l := range ears.sockets {
			checkAlternation(t, l.of(room))
		}
	}
	fresh := c.Join(c.Nodes[0], room)
	for _, track := range tracks {
		fresh.Sees(track)
		decodes(t, fresh, track)
	}
	c.Nodes[0].Request(http.MethodDelete, "/room/"+room, "", nil)
	ears.heard(t, room, "room_", "room_created room_deleted")
	for _, n := range c.Nodes {
		testkit.Within(t, spanlab.Limit, "nothing is left", func() bool {
			return n.Metric("go_goroutines") <= goroutines+10 && n.Metric("fjord_trunk_variants")+n.Metric("fjord_rooms_spanning")+n.Metric("fishjam_rooms ") == 0
		})
	}
}
