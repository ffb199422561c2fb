//go:build e2e

package mixed

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func TestFullDiskBesideARelease(t *testing.T) {
	t.Parallel()
	realSubtest(t, "24202af3", func(t *testing.T) {
		disk := t.TempDir()
		c := spanlab.New(t)
		if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", disk).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		t.Cleanup(func() { _ = exec.Command("umount", "-l", disk).Run() })
		full := c.AddNode(map[string]string{"FJ_RESOURCES_BASE_PATH": disk, "FJ_DIST_NODES": "n1@10.77.0.1"})
		older := c.AddNode(map[string]string{"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_DIST_NODES": "n1@10.77.0.1"})
		older.Binary, _ = testkit.ReleaseBinary(t, "24202af3") // without the commit, the current version
		full.Start()
		testkit.Within(t, spanlab.Limit, "the first node is ready", func() bool { return full.Status(http.MethodGet, "/readyz", "") == http.StatusOK })
		full.MustPostRoom(t, `{"roomId":"weekly","persistent":true}`)
		older.Start()
		c.WaitTrunks(spanlab.Limit)

		filler := filepath.Join(disk, "filler")
		if os.WriteFile(filler, make([]byte, 5<<20), 0o600) == nil {
			t.Fatal("the disk is not full")
		}
		testkit.Within(t, spanlab.Limit, "the room has moved", func() bool { return ownedRooms(full) == 0 && ownedRooms(older) == 1 })
		for _, n := range c.Nodes {
			wantStatus(t, n, http.StatusCreated, http.MethodPost, "/room/weekly/peer", newPeer)
			if r := n.MustPostRoom(t, `{"persistent":true}`); r.Address != older.Address {
				t.Errorf("%s has placed a room at %s", n.Name, r.Address)
			}
		}
		if err := os.Remove(filler); err != nil {
			t.Fatal(err)
		}
		awaitUnwritable(t, full, 0)
		if r := full.MustPostRoom(t, `{"persistent":true}`); r.Address != full.Address {
			t.Errorf("after the recovery, a room is at %s", r.Address)
		}
	})
}
