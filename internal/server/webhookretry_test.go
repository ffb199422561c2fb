package server

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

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

func TestWebhooksOfADeletedRoomCanBeGivenUp(t *testing.T) {
	for _, routing := range []string{"transparent", "spanning"} {
		t.Run(routing, func(t *testing.T) {
			testkit.Simulate(t, nil, func(t *testing.T) { giveUpWebhooks(t, startPair(t, routing)) })
		})
	}
}

func giveUpWebhooks(t *testing.T, pair [2]*running) {
	var (
		healthy   atomic.Bool
		delivered sync.Map
	)
	receiver := testkit.HTTPServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if healthy.Load() {
			delivered.Store(r.URL.Path, true)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body) // only then does the context end with the connection
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	}))
	t.Cleanup(receiver.Close)
	for _, id := range []string{"gone", "kept"} {
		pair[1].send(t, http.MethodPost, "/room", fmt.Sprintf(`{"roomId":%q,"webhookUrl":"%s/%[1]s"}`, id, receiver.URL), http.StatusCreated)
		pair[1].send(t, http.MethodDelete, "/room/"+id, "", http.StatusNoContent)
	}
	view := func() string { return pair[0].send(t, http.MethodGet, "/cluster/view", "", http.StatusOK) }

	time.Sleep(2 * overview.BacklogWarningAge)
	if got := view(); !strings.Contains(got, "of the room gone.") || !strings.Contains(got, `{"roomId":"kept","waiting":2,`) {
		t.Errorf("the rooms are not named: %s", got)
	}
	got := pair[0].send(t, http.MethodPost, "/webhooks/give_up", `{"receiver":"`+receiver.URL+`","roomId":"gone"}`, http.StatusOK)
	if got != `{"data":{"waiting":2,"missingNodes":[]}}` {
		t.Error(got)
	}

	time.Sleep(2 * overview.BacklogWarningAge)
	if got := view(); strings.Contains(got, `"roomId":"gone"`) || !strings.Contains(got, "The room is kept.") {
		t.Errorf("after giving up: %s", got)
	}
	healthy.Store(true)
	time.Sleep(2 * overview.BacklogWarningAge)
	_, hasGone := delivered.Load("/gone")
	_, hasKept := delivered.Load("/kept")
	if got := view(); hasGone || !hasKept || strings.Contains(got, "backlogs") {
		t.Errorf("delivered: %t and %t; %s", hasGone, hasKept, got)
	}
	if events := pair[0].send(t, http.MethodGet, "/events?room=gone", "", http.StatusOK); !strings.Contains(events, "room_deleted") {
		t.Errorf("the log has lost the events: %s", events)
	}
}
