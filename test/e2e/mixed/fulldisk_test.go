package mixed

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

const newPeer = `{"type":"webrtc","options":{}}`

func fillDisk(t *testing.T, n *spanlab.Node) {
	t.Helper()
	n.Host.Simulated.SetDisk(0, syscall.ENOSPC)
	awaitUnwritable(t, n, 1)
}

func freeDisk(t *testing.T, n *spanlab.Node) {
	t.Helper()
	n.Host.Simulated.SetDisk(simnet.DiskSize, nil)
	awaitUnwritable(t, n, 0)
}

func awaitUnwritable(t *testing.T, n *spanlab.Node, want float64) {
	t.Helper()
	const limit, interval = 15 * time.Second, 200 * time.Millisecond // each scrape takes a millisecond of CPU time
	_, ok := wait.PollFor(testkit.Tolerated(limit), interval, func() bool { return n.Metric("fjord_state_unwritable") == want })
	if !ok {
		t.Fatalf("fjord_state_unwritable of %s is not %v within %s", n.Name, want, limit)
	}
}

func wantStatus(t *testing.T, n *spanlab.Node, want int, method, path, body string) {
	t.Helper()
	if status, text, err := n.Do(method, path, body); status != want {
		t.Errorf("%s %s at %s: %d %s %v, want %d", method, path, n.Name, status, text, err, want)
	}
}

func ownedRooms(n *spanlab.Node) float64 { return n.Metric("fishjam_rooms") }

func TestNodeThatCannotWriteHandsItsRoomsOver(t *testing.T) {
	for name, fail := range map[string]func(*simnet.Host){
		"full":    func(h *simnet.Host) { h.SetDisk(0, syscall.ENOSPC) },
		"broken":  func(h *simnet.Host) { h.SetDisk(simnet.DiskSize, syscall.EIO) },
		"hanging": func(h *simnet.Host) { h.StallDisk(18 * time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				c := startSigningWith(t, 3, "spanning", func(n *spanlab.Node) {
					n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_COMPONENTS_USED"] = resourcesWithNoise(t), "file"
				})
				room, full, other, _ := c.Room(`{"persistent":true}`)
				here := fmt.Sprintf(`{"persistent":true,"region":%q,"roomId":`, full.Name)
				full.MustPostRoom(t, here+`"idle"}`)
				full.Request(http.MethodPost, "/room/"+room+"/component", `{"type":"file","options":{"filePath":"noise.ogg"}}`, nil)
				var listener noiseListener
				peer, err := c.Connect(full.Address, full.AddPeer(room), func(o *sfupeer.Options) { o.Take = listener.take })
				if err != nil {
					t.Fatal(err)
				}
				listener.hearsMore(t)

				fail(full.Host.Simulated)
				testkit.Within(t, 15*time.Second, "the rooms have left", func() bool { return ownedRooms(full) == 0 })
				for _, n := range c.Nodes {
					wantStatus(t, n, http.StatusCreated, http.MethodPost, "/room/"+room+"/peer", newPeer)
					if r := n.MustPostRoom(t, fmt.Sprintf(`%s"by-%s"}`, here, n.Name[:2])); r.Address == full.Address {
						t.Errorf("%s has placed a room on the node that cannot write", n.Name)
					}
				}
				wantStatus(t, full, http.StatusBadRequest, http.MethodPost, "/room", here+`"by-n1"}`)
				wantStatus(t, full, http.StatusNoContent, http.MethodDelete, "/room/idle", "")
				wantStatus(t, full, http.StatusNotFound, http.MethodDelete, "/room/idle", "")
				wantStatus(t, full, http.StatusOK, http.MethodGet, "/readyz", "")
				if repeated, tracks := listener.hearsMore(t); len(repeated) > 0 || tracks != 1 || !peer.Open() {
					t.Errorf("the call has noticed: %d tracks, repeated packets %v", tracks, repeated)
				}

				freeDisk(t, full)
				if r := other.MustPostRoom(t, here+`"later"}`); r.Address != full.Address {
					t.Errorf("after the recovery, the room is at %s", r.Address)
				}
				for _, n := range append(c.Others(full), full) {
					n.Kill(t)
				}
				full.Start() // alone, with what it has written since the recovery
				testkit.Within(t, time.Minute, "its disk has the changes", func() bool { return full.Status(http.MethodGet, "/room/by-n2", "") == http.StatusOK })
			})
		})
	}
}

// Without a node that can write, rooms stay where they are, and only changes that need a disk fail.
func TestAllDisksAreFull(t *testing.T) {
	for mode, nodes := range map[string]int{"off": 1, "transparent": 2, "spanning": 2} {
		t.Run(mode, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				c := startSigningWith(t, nodes, mode, func(n *spanlab.Node) { n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir() })
				first, last := c.Nodes[0], c.Nodes[nodes-1]
				first.MustPostRoom(t, `{"roomId":"kept","persistent":true}`)
				for _, n := range c.Nodes {
					fillDisk(t, n)
				}
				for _, n := range c.Nodes {
					n.MustPostRoom(t, "")
					wantStatus(t, n, http.StatusServiceUnavailable, http.MethodPost, "/room", `{"persistent":true}`)
					wantStatus(t, n, http.StatusServiceUnavailable, http.MethodPost, "/room/kept/peer", newPeer)
					wantStatus(t, n, http.StatusOK, http.MethodGet, "/readyz", "")
					if n.Metric("fjord_state_write_failures_total") == 0 || n.Metric("fjord_state_file_bytes") == 0 {
						t.Errorf("%s lacks metrics", n.Name)
					}
				}
				freeDisk(t, last)
				for range 4 {
					if r := first.MustPostRoom(t, `{"persistent":true}`); r.Address != last.Address {
						t.Errorf("a room is at %s", r.Address)
					}
				}
				if mode != "transparent" {
					wantStatus(t, first, http.StatusCreated, http.MethodPost, "/room/kept/peer", newPeer)
				}
			})
		})
	}
}
