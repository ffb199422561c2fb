package mixed

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// A single server grows into a spanning cluster, which loses a node, stops, and is killed.
func TestClusterReturnsFromItsDisks(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.New(t)
		for range 3 {
			c.AddNode(map[string]string{"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_PEER_HOST": ""})
		}
		first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		first.Fjord = testkit.StartFjord(t, testkit.FjordOptions{Host: first.Host, Env: map[string]string{"FJ_RESOURCES_BASE_PATH": first.Env["FJ_RESOURCES_BASE_PATH"]}}).WaitUp(t)
		first.MustPostRoom(t, `{"roomId":"weekly"}`)
		var invited struct{ URL string }
		first.Request(http.MethodPost, "/room/weekly/invitation", "", &invited)
		first.Stop(t)
		start := func(nodes ...*spanlab.Node) {
			for _, n := range nodes {
				n.Start()
			}
			c.WaitTrunks(spanlab.Limit)
		}
		expect := func(n *spanlab.Node, want int, method, path, body string) {
			t.Helper()
			testkit.Within(t, spanlab.Limit, fmt.Sprint(method, " ", path, " at ", n.Name, " gets ", want), func() bool { return n.Status(method, path, body) == want })
		}
		start(first, second, third)
		for _, id := range []string{"kept", "deleted", "plain"} {
			second.MustPostRoom(t, fmt.Sprintf(`{"roomId":%q,"persistent":%t}`, id, id != "plain"))
		}
		speaker, listener, removed := second.AddPeer("kept"), second.AddPeer("kept"), second.AddPeer("kept")
		expect(third, http.StatusOK, http.MethodGet, "/room/deleted", "")
		third.Stop(t)
		first.Request(http.MethodDelete, "/room/deleted", "", nil)
		first.Request(http.MethodDelete, "/room/kept/peer/"+removed.Peer.ID, "", nil)

		_, invitation, _ := strings.Cut(invited.URL, "#")
		check := func() {
			t.Helper()
			for _, n := range c.Nodes {
				expect(n, http.StatusNotFound, http.MethodGet, "/room/deleted", "")
				expect(n, http.StatusNotFound, http.MethodGet, "/room/unstored", "")
				expect(n, http.StatusOK, http.MethodGet, "/room/plain", "") // the last node has stored it
				expect(n, http.StatusOK, http.MethodGet, "/room/weekly", "")
			}
			expect(first, http.StatusCreated, http.MethodPost, "/call/join", fmt.Sprintf(`{"invitation":%q}`, invitation))
			expect(third, http.StatusNotFound, http.MethodDelete, "/room/kept/peer/"+removed.Peer.ID, "")
			admissionLab{Cluster: c, t: t, entry: first}.refusesReconnect(removed.Token, removed.Peer.ID, "Peer removed")
			c.Rejoin(first, speaker, spanlab.Video("camera"))
			c.Rejoin(third, listener).Sees("camera")
		}
		first.Stop(t)
		second.Stop(t)
		start(third, first, second) // the old disk comes first
		check()
		second.MustPostRoom(t, `{"roomId":"unstored"}`)
		for _, n := range c.Nodes {
			n.Kill(t)
		}
		start(first, second, third)
		check()
		expect(second, http.StatusCreated, http.MethodPost, "/room", `{"roomId":"weekly"}`)
		expect(third, http.StatusBadRequest, http.MethodPost, "/room", `{"roomId":"weekly"}`)
	})
}
