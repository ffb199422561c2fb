//go:build e2e

package image

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
)

// TestComposeUpgrade follows the manual's recipe for compose: a container with a call is
// replaced by one of a new image when the call has ended.
func TestComposeUpgrade(t *testing.T) {
	d := testkit.StartDocker(t)
	name := build(t, d)
	t.Setenv("FJ_DRAIN_TIMEOUT", "10m")
	commands := testkit.Doc(t, "docs/operate/restarts.md", "Without spanning rooms", 4)[2:]
	file := filepath.Join(testkit.Root(t), "compose", "nodes-list.yaml")
	c := d.Up(t, file)
	nodes := map[string]*testkit.Fjord{"fishjam1": api("5001"), "fishjam2": api("5002")}
	testkit.WaitMesh(t, 10*time.Second, nodes["fishjam1"], nodes["fishjam2"])
	fresh := exec.Command("sh", "-c", "cat > Dockerfile")
	fresh.Dir, fresh.Stdin = t.TempDir(), strings.NewReader(fmt.Sprintf("FROM %s\nLABEL release=next\n", name))
	if err := fresh.Run(); err != nil {
		t.Fatal(err)
	}
	if out, err := d.Try(fresh.Dir, "build", "--tag", name, "."); err != nil {
		t.Fatalf("docker build: %v\n%s", err, out)
	}
	var service string
	var room testkit.Room
	replaced := make(chan string, 1)
	call.While(t, nil, nodes["fishjam1"].API, testkit.Token, func(r testkit.Room) {
		room, service = r, "fishjam1"
		if strings.HasSuffix(r.Address, ":5002") {
			service = "fishjam2"
		}
		go func() { replaced <- c.Type(t, strings.ReplaceAll(commands[0], "fishjam1", service)) }()
		testkit.Within(t, 10*time.Second, "it drains", func() bool { return !nodes[service].Ready() })
		time.Sleep(3 * time.Second) // the call goes on, see While
		select {
		case out := <-replaced:
			t.Errorf("it has not waited for the call: %s", out)
		default:
		}
	})
	if status, _, err := nodes[service].Do("DELETE", "/room/"+room.ID, ""); err != nil || status != 204 {
		t.Errorf("end the room: %d %v", status, err)
	}
	select {
	case out := <-replaced:
		t.Log(out)
	case <-time.After(testkit.Slack * 20 * time.Second):
		t.Fatal("the container is not replaced")
	}
	if label := c.Inspect(t, service, `{{index .Config.Labels "release"}}`); label != "next" {
		t.Errorf("the container is of the image %q", label)
	}
	testkit.WaitMesh(t, 10*time.Second, nodes["fishjam1"], nodes["fishjam2"])
	if out := c.Type(t, strings.ReplaceAll(commands[1], "fishjam1", service)); !strings.Contains(out, ": ready;") {
		t.Errorf("%s: %s", commands[1], out)
	}
}
