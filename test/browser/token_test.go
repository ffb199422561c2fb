//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// listener is a server of somebody else's that lets any page ask anything, and keeps what
// it is told.
type listener struct {
	*httptest.Server
	mu    sync.Mutex
	heard []string
}

func startListener(t *testing.T) *listener {
	l := &listener{}
	l.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.mu.Lock()
		l.heard = append(l.heard, fmt.Sprintf("%s %s %v", r.Method, r.RequestURI, r.Header))
		l.mu.Unlock()
		for name, value := range map[string]string{"Origin": "*", "Methods": "*", "Headers": "Authorization,Content-Type", "Private-Network": "true"} {
			w.Header().Set("Access-Control-Allow-"+name, value)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"data":[]}`))
	}))
	t.Cleanup(l.Close)
	return l
}

func (l *listener) told() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.heard, "\n")
}

// TestDashboardKeepsTheToken: a linked node may announce any address. What is there never
// gets the API token, whatever is done in the dashboard, which shows that node's rooms all
// the same.
func TestDashboardKeepsTheToken(t *testing.T) {
	overlap(t, light)
	const token = "sesame-of-the-api"
	stranger := startListener(t)
	defer func() { // whatever else fails
		if told := stranger.told(); strings.Contains(told, token) || strings.Contains(told, "Authorization") || strings.Contains(told, "/room") {
			t.Errorf("the stranger was told\n%s", told)
		}
	}()
	c := testkit.NewCluster(t)
	c.Env["FJ_SERVER_API_TOKEN"], c.Env["FJ_SECRET_KEY_BASE"] = token, strings.Repeat("k", 64)
	a := c.Node(t, "a@localhost", "FJ_HOST", "localhost").WaitUp(t)
	b := c.Node(t, "b@localhost", "FJ_DIST_NODES", "a@localhost", "FJ_HOST", strings.TrimPrefix(stranger.URL, "http://")).WaitUp(t)
	testkit.WaitMesh(t, 10*time.Second, a, b)
	a.MustPostRoom(t, "") // two land on two nodes
	a.MustPostRoom(t, "")
	id := onlyRoom(t, b)

	d := openDashboard(t, strings.Replace(a.API, "127.0.0.1", "localhost", 1)+"/dashboard")
	d.fill(token)
	d.says("#nodes", "a@localhost", "b@localhost", strings.TrimPrefix(stranger.URL, "http://"))
	d.part("rooms")
	d.says("#rooms", id, "on b@localhost")
	press := func(action string) {
		d.do("evaluate", map[string]any{"code": `document.querySelector('[data-key="` + action + " " + id + `"]').click()`}, nil)
	}
	press("invite")
	d.says("#link-to-call", stranger.URL+"/call#")
	d.click("Close")
	press("join") // the peer goes where its room is said to be, with a token for that room
	testkit.Within(t, dashLimit, "the stranger hears of the peer", func() bool { return strings.Contains(stranger.told(), "/socket/peer/websocket") })
	d.part("rooms")
	d.agree()
	press("end")
	testkit.Within(t, dashLimit, "the room has ended", func() bool { return onlyRoom(t, b) == "" })
	// Not even a script of the page can ask others.
	var outcome string
	d.do("evaluate", map[string]any{"code": `fetch("` + stranger.URL + `/asked").then(() => "answered", () => "refused")`}, &outcome)
	if outcome != "refused" || strings.Contains(stranger.told(), "/asked") {
		t.Errorf("a request to another server was %s", outcome)
	}
}

// onlyRoom is the id of a node's room; "" when it has none.
func onlyRoom(t *testing.T, f *testkit.Fjord) string {
	t.Helper()
	var answer struct{ Data []struct{ ID string } }
	status, body, err := f.Do(http.MethodGet, "/room", "")
	if err != nil || status != http.StatusOK || json.Unmarshal([]byte(body), &answer) != nil || len(answer.Data) > 1 {
		t.Fatalf("%d %s %v", status, body, err)
	}
	for _, r := range answer.Data {
		return r.ID
	}
	return ""
}
