//go:build e2e

package endurance

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

type event struct {
	ID, Type string
	Data     struct{ RoomID string }
}

// ledger has the types of events by room and by id.
type ledger map[string]map[string]string

func (l ledger) add(room, id, kind string) {
	if l[room] == nil {
		l[room] = map[string]string{}
	}
	l[room][id] = kind
}

func (l ledger) counts(room string) map[string]int {
	counts := map[string]int{}
	for _, kind := range l[room] {
		counts[kind]++
	}
	return counts
}

// backend receives webhooks in both formats, and polls the event log.
type backend struct {
	t   *testing.T
	url string

	mu                     sync.Mutex
	webhooks, log, liveKit ledger
}

func newBackend(t *testing.T, host *testkit.Host) *backend {
	t.Helper()
	b := &backend{t: t, webhooks: ledger{}, log: ledger{}, liveKit: ledger{}}
	listener, err := host.Listen("tcp", host.Addr()+":0")
	check(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: b}}
	server.Start()
	t.Cleanup(server.Close)
	b.url = server.URL
	return b
}

func (b *backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var e struct {
		event
		Event string
		Room  struct{ Name string }
	}
	if json.NewDecoder(r.Body).Decode(&e) != nil {
		w.WriteHeader(http.StatusServiceUnavailable) // the node retries, or the event is found missing
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if r.URL.Path == "/livekit" {
		b.liveKit.add(e.Room.Name, e.ID, e.Event)
	} else {
		b.webhooks.add(e.Data.RoomID, e.ID, e.Type)
	}
}

// poll reads the log at each node in turn, with one cursor, until the test ends.
func (b *backend) poll(c *spanlab.Cluster) {
	var polling sync.WaitGroup
	b.t.Cleanup(polling.Wait)
	polling.Go(func() {
		for i, cursor := 0, ""; b.t.Context().Err() == nil; i++ {
			cursor = b.readPage(testkit.ReachFrom(c.Clients, "http://"+c.Nodes[i%len(c.Nodes)].Address, nil), cursor)
			time.Sleep(time.Second)
		}
	})
}

func (b *backend) readPage(node *testkit.Fjord, cursor string) string {
	var page struct {
		Data struct {
			Events       []event
			Cursor       string
			EvictedUntil *string
		}
	}
	status, text, err := node.Do(http.MethodGet, "/events?limit=1000&after="+cursor, "")
	if err != nil || status == http.StatusServiceUnavailable {
		return cursor // the node is restarting
	}
	if status != http.StatusOK || json.Unmarshal([]byte(text), &page) != nil || page.Data.EvictedUntil != nil {
		b.t.Errorf("the event log at %s: %d %s", node.API, status, text)
		return cursor
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range page.Data.Events {
		b.log.add(e.Data.RoomID, e.ID, e.Type)
	}
	return page.Data.Cursor
}

// history is what the test has done in a room that it has since deleted.
type history struct{ connections, tracks int }

// compare returns how the events of a room differ from its history.
func (b *backend) compare(room string, h history) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	got, liveKit := b.webhooks.counts(room), b.liveKit.counts(room)
	want := map[string]int{
		"room_created": 1, "room_deleted": 1, "recording_finished": 1, "peer_deleted": got["peer_added"],
		"peer_connected": h.connections, "peer_disconnected": h.connections, "track_added": h.tracks, "track_removed": h.tracks,
		"room_crashed": 0, "peer_crashed": 0, "component_crashed": 0, "recording_failed": 0,
	}
	wantLiveKit := map[string]int{"room_started": 1, "room_finished": 1, "participant_joined": h.connections, "participant_left": h.connections}
	has := func(got, want map[string]int) bool {
		return !slices.ContainsFunc(slices.Collect(maps.Keys(want)), func(kind string) bool { return got[kind] != want[kind] })
	}
	switch {
	case !has(got, want):
		return fmt.Errorf("the webhooks are %v, want %v", got, want)
	case got["peer_report"] < h.connections: // a move adds one
		return fmt.Errorf("%d connections have %d reports", h.connections, got["peer_report"])
	case !has(liveKit, wantLiveKit):
		return fmt.Errorf("LiveKit's webhooks are %v, want %v", liveKit, wantLiveKit)
	case !maps.Equal(b.log[room], b.webhooks[room]):
		return fmt.Errorf("the log and the webhooks have different ids: %v and %v", b.log.counts(room), got)
	}
	return nil
}

// eventually waits until a check passes, and otherwise fails with its last error.
func eventually(t testing.TB, what string, try func() error) {
	t.Helper()
	var err error
	_, ok := wait.PollFor(wait.Timeout, 200*time.Millisecond, func() bool {
		err = try()
		return err == nil
	})
	if !ok {
		t.Fatalf("%s: %v", what, err)
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
