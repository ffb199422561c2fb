package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

func TestOneNodeShowsAndRetriesAllBacklogs(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		var healthy atomic.Bool
		receiver := testkit.HTTPServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if !healthy.Load() {
				w.Header().Set("Retry-After", "3600") // so that no automatic retry empties the backlog
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
		t.Cleanup(receiver.Close)
		pair := startPair(t, "transparent")
		for i, r := range pair {
			r.delivery.Hooks.Deliver(receiver.URL+"/private-path", room.HLSUploaded{ID: room.ID(fmt.Sprint(i))})
		}
		backlogs := func() []overview.Backlog {
			var view struct{ Data overview.View }
			body := pair[0].send(t, http.MethodGet, "/cluster/view", "", http.StatusOK)
			if err := json.Unmarshal([]byte(body), &view); err != nil || strings.Contains(body, "private-path") {
				t.Fatalf("%s: %v", body, err)
			}
			return view.Data.Backlogs
		}
		retry := func(body string, waiting int) {
			t.Helper()
			want := fmt.Sprintf(`{"data":{"waiting":%d,"missingNodes":[]}}`, waiting)
			if got := pair[0].send(t, http.MethodPost, "/webhooks/retry", body, http.StatusOK); got != want {
				t.Errorf("%s: got %s, want %s", body, got, want)
			}
		}
		wait.For(t, "both nodes report the receiver", func() bool {
			b := backlogs()
			return len(b) == 1 && b[0].Receiver == receiver.URL && len(b[0].Nodes) == 2 && strings.Contains(b[0].LastError, "503")
		})
		healthy.Store(true)
		retry(`{"receiver":"https://other.test"}`, 0)
		retry(`{"receiver":"`+receiver.URL+`"}`, 2)
		wait.For(t, "the backlog is delivered", func() bool { return len(backlogs()) == 0 })
	})
}
