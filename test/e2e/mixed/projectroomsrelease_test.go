//go:build e2e

package mixed

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The release neither filters its list of rooms nor names its webhooks.
func TestRoomPagesAndBacklogsBesideARelease(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	t.Cleanup(receiver.Close)

	c := testkit.NewCluster(t)
	current := c.Node(t, "current@localhost").WaitUp(t)
	env := map[string]string{"FJ_DIST_NODE_NAME": "older@localhost", "FJ_DIST_NODES": "current@localhost", "FJ_WEBRTC_TURN_IP": "127.0.0.1"}
	maps.Copy(env, c.Env)
	older := testkit.StartFjord(t, testkit.FjordOptions{Binary: testkit.ReleaseBinary(t), Env: env}).WaitUp(t)
	testkit.WaitMesh(t, 10*time.Second, current, older)

	send := func(n *testkit.Fjord, method, path, body string) string {
		t.Helper()
		status, text, err := n.Do(method, path, body)
		if err != nil || status >= http.StatusMultipleChoices {
			t.Fatalf("%s %s: %d %s: %v", method, path, status, text, err)
		}
		return text
	}
	p := decodeResponse[struct{ Data clinic }](t, send(current, http.MethodPost, "/project", `{"name":"acme"}`)).Data
	for i, cordoned := range []string{"older@localhost", "current@localhost"} {
		send(current, http.MethodPost, "/cluster/nodes/"+cordoned+"/cordon", "")
		current.As(p.Key.Secret).MustPostRoom(t, fmt.Sprintf(`{"roomId":"own%d"}`, i))
		current.MustPostRoom(t, fmt.Sprintf(`{"roomId":"foreign%d","webhookUrl":%q}`, i, receiver.URL))
		send(current, http.MethodDelete, "/cluster/nodes/"+cordoned+"/cordon", "")
	}

	text := send(current.As(p.Key.Secret), http.MethodGet, "/cluster/rooms", "")
	page := decodeResponse[struct{ Data pagedRooms }](t, text).Data
	if page.Total != 2 || page.Rooms[1].Node != "older@localhost" || strings.Contains(text, "foreign") || len(page.MissingNodes) > 0 {
		t.Errorf("the project's rooms are %s", text)
	}

	for _, step := range []struct {
		at         *testkit.Fjord
		path, room string
		want       int
	}{{current, "retry", "", 2}, {older, "retry", "", 2}, {older, "give_up", `,"roomId":"foreign0"`, 1}, {current, "give_up", "", 1}, {older, "retry", "", 0}} {
		got := send(step.at, http.MethodPost, "/webhooks/"+step.path, fmt.Sprintf(`{"receiver":%q%s}`, receiver.URL, step.room))
		if got != fmt.Sprintf(`{"data":{"waiting":%d,"missingNodes":[]}}`, step.want) {
			t.Errorf("%s%s: got %s, want %d", step.path, step.room, got, step.want)
		}
	}
}
