//go:build e2e

package mixed

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestUpgradeGate: a cluster is upgraded by waiting for fjord check --peers after
// each node. It must end when a node has been replaced by one of another name, and
// must not while one has crashed.
func TestUpgradeGate(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	nodes := w.fjords([]string{"f1@localhost", "f2@localhost", "f3@localhost"})
	testkit.WaitMesh(t, 5*time.Second, nodes...)
	members(t, 3*time.Second, 3, nodes...)
	expect := func(what string, code int, text string, args ...string) {
		t.Helper()
		var got int
		var out string
		testkit.Within(t, 5*time.Second, what, func() bool {
			got, out = check(t, nodes[1], args...)
			return got == code && strings.Contains(out, text)
		})
		t.Log(out)
	}
	expect("nobody is missing", 0, "3 members")

	nodes[0].Signal(t, syscall.SIGTERM)
	nodes[0].WaitExit(t, 10*time.Second)
	expect("a node has left in order", 0, "shut down gracefully")
	f4 := w.fjord("f4@localhost", "FJ_DIST_NODES", "f2@localhost")
	testkit.WaitMesh(t, 5*time.Second, nodes[1], nodes[2], f4)
	members(t, 3*time.Second, 3, nodes[1], f4)
	expect("it was replaced", 0, "3 members")

	nodes[2].Kill(t)
	expect("a node has crashed", 1, "missing: f3@localhost (if it won't be back: fjord forget f3@localhost)")
	expect("as many as expected are there", 0, "", "--expect=2")
	expect("one is missing", 1, "missing: 1 member of 3", "--expect=3")
	testkit.Within(t, time.Second, "f4 has noticed the crash too", func() bool { return peerOf(f4, "f3@localhost").Missing })
	command(t, f4, "forget", "f3@localhost").ok(t)
	expect("it was dismissed", 0, "2 members")
	if code := command(t, f4, "forget", "f2@localhost").code; code != 1 {
		t.Errorf("a linked node was dismissed: code %d", code)
	}

	f4.Stop(t)
	f4 = w.fjord("f4@localhost", "FJ_DIST_NODES", "f2@localhost", "FJ_WEBHOOK_FORMAT", "json")
	expect("a setting differs", 1, "FJ_WEBHOOK_FORMAT differs between the nodes")
	expect("it is being changed", 0, "FJ_WEBHOOK_FORMAT differs between the nodes", "--changing=FJ_WEBHOOK_FORMAT")

	f4.Stop(t)
	w.fjord("f4@localhost", "FJ_DIST_NODES", "f2@localhost", "FJ_COMPONENTS_USED", "recording")
	expect("a difference works", 0, "FJ_COMPONENTS_USED differs between the nodes")
	expect("it fails the strict check", 1, "FJ_COMPONENTS_USED differs between the nodes", "--strict")
}

// finished is a command that has ended.
type finished struct {
	code int
	out  string
}

func (f finished) ok(t *testing.T) {
	t.Helper()
	if f.code != 0 {
		t.Errorf("code %d: %s", f.code, f.out)
	}
}

// checkedToken replaces the public token, as on a real server.
const checkedToken = "k7Qz9mP2x4Lw8RtB"

// checked adds to the settings of such a machine what fjord check needs to succeed.
func checked(env map[string]string) map[string]string {
	env["FJ_SERVER_API_TOKEN"], env["FJ_WEBRTC_USED"] = checkedToken, "false"
	env["FJ_DIST_COOKIE"] = "fishjam_cookie" // that of the doubles
	return env
}
