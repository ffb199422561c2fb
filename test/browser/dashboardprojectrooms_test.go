//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestDashboardShowsAProjectItsRoomsOnAllNodes(t *testing.T) {
	eachBrowser(t, onlyChromium, func(t *testing.T, browser string) {
		c := testkit.NewCluster(t)
		a := c.Node(t, "a@localhost").WaitUp(t)
		b := c.Node(t, "b@localhost", "FJ_DIST_NODES", "a@localhost").WaitUp(t)
		testkit.WaitMesh(t, 10*time.Second, a, b)

		send := func(method, path, body string) string {
			status, text, err := a.Do(method, path, body)
			if err != nil || status >= http.StatusMultipleChoices {
				t.Fatalf("%s %s: %d %s: %v", method, path, status, text, err)
			}
			return text
		}
		var project struct {
			Data struct{ Key struct{ Secret string } }
		}
		if err := json.Unmarshal([]byte(send(http.MethodPost, "/project", `{"name":"acme"}`)), &project); err != nil {
			t.Fatal(err)
		}
		secret := project.Data.Key.Secret
		for name, cordoned := range map[string]string{"near": "b@localhost", "far": "a@localhost"} {
			send(http.MethodPost, "/cluster/nodes/"+cordoned+"/cordon", "")
			a.As(secret).MustPostRoom(t, fmt.Sprintf(`{"roomId":%q}`, name))
			a.MustPostRoom(t, fmt.Sprintf(`{"roomId":"foreign-%s"}`, name))
			send(http.MethodDelete, "/cluster/nodes/"+cordoned+"/cordon", "")
		}

		v := &visitor{openOn(t, browser, nil, a.API+"/dashboard#rooms"), "the customer"}
		v.fill(secret)
		if text := v.says("#rooms", "--far", "on b@localhost", "--near", "on a@localhost"); strings.Contains(text, "foreign") {
			t.Errorf("the rooms are %s", text)
		}
		v.says("#rooms-count", "2")
		for name, node := range map[string]*testkit.Fjord{"near": a, "far": b} {
			v.activate(fmt.Sprintf(`[data-key^="invite "][data-key$="--%s"]`, name))
			v.says("#link-to-call", node.API[strings.LastIndex(node.API, ":"):]+"/call#")
			v.activate("#invitation button:not([id])")
		}
		v.activate(`[data-key^="join "][data-key$="--far"]`)
		v.says("#here", "joined")
		v.click("Leave")
		v.part("recordings")
		v.says("#streams-title", "Stored streams of this node")

		v.part("rooms")
		v.agree()
		v.activate(`[data-key^="end "][data-key$="--far"]`)
		v.says("#rooms-count", "1")
		v.quiet()

		b.Signal(t, syscall.SIGSTOP)
		defer b.Signal(t, syscall.SIGCONT)
		v.says("#rooms-missing", "Rooms of b@localhost may be missing")
		if refusals := a.Matches(`status=403`); len(refusals) > 0 {
			t.Errorf("the page has caused %q", refusals)
		}
	})
}
