//go:build e2e

package mixed

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/elixir"
)

// backend keeps six rooms alive: it creates one at its entry node, and deletes the oldest at that
// room's owner. A room that its owner no longer has fails the test.
type backend struct {
	t      *testing.T
	mu     sync.Mutex // held for a whole step, so that a change of entry waits for the request in flight
	entry  *testkit.Fjord
	owners map[string]*testkit.Fjord // by address
	alive  []testkit.Room
	made   int
}

// run returns a function that stops the traffic and deletes the remaining rooms.
func (b *backend) run() (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(40 * time.Millisecond):
				b.step()
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(done)
		running.Wait()
		for _, r := range b.alive {
			b.delete(r)
		}
	})
	b.t.Cleanup(stop)
	return stop
}

func (b *backend) step() {
	b.mu.Lock()
	defer b.mu.Unlock()
	r, err := b.entry.PostRoom("")
	if err != nil {
		b.t.Errorf("%s: %v", b.entry.API, err)
		return
	}
	b.made++
	if b.alive = append(b.alive, r); len(b.alive) > 6 {
		b.delete(b.alive[0])
		b.alive = slices.Delete(b.alive, 0, 1)
	}
}

func (b *backend) delete(r testkit.Room) {
	if status, text, err := b.owners[r.Address].Do(http.MethodDelete, "/room/"+r.ID, ""); status != http.StatusNoContent {
		b.t.Errorf("room %s at %s is lost: %d %s %v", r.ID, r.Address, status, text, err)
	}
}

// creates waits for n more rooms.
func (b *backend) creates(n int) {
	b.t.Helper()
	made := func() int {
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.made
	}
	want := made() + n
	testkit.Within(b.t, 5*time.Second, "the backend creates rooms", func() bool { return made() >= want })
}

// An operator types the migration guide while a backend creates and deletes rooms: one Fjord node
// replaces two Fishjam nodes, no request fails, and no room is lost. Then the operator rolls back.
func TestMigrationGuide(t *testing.T) {
	t.Parallel()
	add := testkit.Doc(t, "docs/start/migrate-from-fishjam.md", "Add a Fjord node", 2)
	remove := testkit.Doc(t, "docs/start/migrate-from-fishjam.md", "Remove a Fishjam node", 3)
	back := testkit.Doc(t, "docs/start/migrate-from-fishjam.md", "Go back", 2)
	host := testkit.NewLab(t).Loopback()
	terminal := testkit.Terminal{Host: host, Dir: t.TempDir()}
	terminal.Serve(t, "fjord epmd", "127.0.0.1:4369")
	fishjam := func(name string, port int, nodes ...string) *elixir.Double {
		o := elixir.Options{Address: addressOf(name), Port: port, Nodes: nodes}
		o.BEAMOptions = testkit.BEAMOptions{OTP: doubleOTP(t), Host: host, Name: name}
		return elixir.Start(t, o)
	}
	old := []*elixir.Double{fishjam("fishjam@localhost", 4001), fishjam("second@localhost", 4002, "fishjam@localhost")}
	testkit.WaitMesh(t, 5*time.Second, old[0].REST, old[1].REST)
	longCalls := map[string]testkit.Room{}
	testkit.Within(t, time.Second, "a long call on each node", func() bool {
		r := old[0].REST.MustPostRoom(t, "")
		longCalls[r.Address] = r
		return len(longCalls) == 2
	})

	process := terminal.Serve(t, add[0], "127.0.0.1:5002")
	f := testkit.ReachFrom(host, "http://127.0.0.1:5002", process)
	members(t, 5*time.Second, 3, f)
	terminal.Run(t, add[1])
	ears := listen(t, f)
	b := &backend{t: t, entry: old[0].REST, owners: map[string]*testkit.Fjord{"127.0.0.1:5002": f, old[0].Address: old[0].REST, old[1].Address: old[1].REST}}
	stop := b.run()
	b.creates(6)
	b.mu.Lock()
	b.entry = f
	b.mu.Unlock()

	for _, d := range old {
		typed := func(i int) string { return strings.ReplaceAll(remove[i], "fishjam@localhost", d.Node) }
		cordon := terminal.Type(t, typed(0))
		cordon.WaitLog(t, 5*time.Second, `warning: `+d.Node+` \(fishjam-0\.6\) ignores the cordon`)
		cordon.WaitLog(t, 5*time.Second, `\b1 room left`)
		if b.creates(12); cordon.Exited() || rooms(d.REST) != 1 {
			t.Fatalf("%s has %d rooms, want only the long call; the command printed:\n%s", d.Node, rooms(d.REST), cordon.Log())
		}
		b.delete(longCalls[d.Address])
		if code := cordon.WaitExit(t, 5*time.Second); code != 0 {
			t.Fatalf("status %d: %s", code, cordon.Log())
		}
		d.Signal(t, syscall.SIGTERM)
		d.WaitExit(t, 5*time.Second)
		testkit.Within(t, 5*time.Second, d.Node+" is missing", func() bool { return peerOf(f, d.Node).Missing })
		terminal.Run(t, typed(1))
		testkit.Within(t, time.Second, d.Node+" is forgotten", func() bool { return !peerOf(f, d.Node).Missing })
		if out := terminal.Run(t, typed(2)); strings.Contains(out, "cordoned") {
			t.Errorf("a cordon is left: %s", out)
		}
	}
	b.creates(6)
	stop()
	if n := len(ears.counts("room_crashed")); n != 0 {
		t.Errorf("%d rooms crashed", n)
	}
	t.Logf("%d rooms", b.made)

	d := fishjam("fishjam@localhost", 4001, "f1@localhost")
	members(t, 5*time.Second, 2, f)
	terminal.Run(t, back[0])
	terminal.Run(t, back[1])
	if code := process.WaitExit(t, 5*time.Second); code != 0 {
		t.Errorf("the drained node exits with status %d", code)
	}
	answers(t, d.REST)
}
