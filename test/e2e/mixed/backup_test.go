package mixed

import (
	"bytes"
	"net/http"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// It follows "Restore a cluster" in docs/operate/state.md.
func TestRestoreOfACluster(t *testing.T) {
	for _, mode := range []string{"spanning", "transparent"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			l := newModeLab(t, 3)
			l.start(mode, l.Nodes...)
			l.add(4)
			l.deleteOldest()
			time.Sleep(5 * time.Second) // all disks have the rooms
			backups := map[*spanlab.Node][]byte{}
			for _, n := range l.Nodes {
				if mode != "spanning" || n == l.Nodes[0] {
					backups[n] = backupOf(t, n)
				}
			}
			kept, deleted := slices.Clone(l.kept), slices.Clone(l.deleted)
			for range kept {
				l.deleteOldest()
			}
			l.stopAll(syscall.SIGTERM)
			for _, n := range l.Nodes {
				if n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir(); backups[n] != nil {
					giveState(t, n, backups[n])
				}
			}
			l.start(mode, l.Nodes...)
			l.kept, l.deleted = kept, deleted
			l.check("after the restore")
		})
	}
}

func TestReadersLearnOfLostEvents(t *testing.T) {
	damage := func(text string) func(*testing.T, *spanlab.Node, []byte) {
		return func(t *testing.T, n *spanlab.Node, _ []byte) {
			file, err := os.ReadFile(stateFile(t, n))
			if err == nil {
				err = os.WriteFile(stateFile(t, n), bytes.ReplaceAll(file, []byte(text), bytes.ToUpper([]byte(text))), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, change := range map[string]func(*testing.T, *spanlab.Node, []byte){
		"restart":         func(*testing.T, *spanlab.Node, []byte) {},
		"restore":         giveState,
		"lost disk":       func(t *testing.T, n *spanlab.Node, _ []byte) { n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir() },
		"damaged records": damage("\x00records/"),
		"damaged marks":   damage("\x00marks/"),
		"damaged origin":  damage("\x00about"),
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			l := newModeLab(t, 1)
			n := l.Nodes[0]
			n.Env["FJ_RESTART_IN_PLACE"] = "false" // the room that is not in the backup ends
			l.start(standalone, n)
			l.add(1)
			backup := backupOf(t, n)
			var page struct {
				Cursor       string
				EvictedUntil *time.Time
			}
			n.Request(http.MethodGet, "/events", "", &page)
			n.MustPostRoom(t, `{"roomId":"unread"}`)
			n.Terminate()
			change(t, n, backup)
			for _, gap := range []bool{name != "restart", false} { // the next cursor is past it
				l.start(standalone, n)
				if n.Request(http.MethodGet, "/events?after="+page.Cursor, "", &page); (page.EvictedUntil != nil) != gap {
					t.Errorf("evictedUntil is %v, want one: %t", page.EvictedUntil, gap)
				}
				if name != "lost disk" {
					l.check("after the start")
				}
				n.Terminate()
			}
		})
	}
}
