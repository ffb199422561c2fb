//go:build bench && linux

package bench

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit"
)

func liveHeap() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // the first only moves pooled buffers aside
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// TestBenchEventBacklog runs a node's sender, log and state file in this process, to read their heap.
func TestBenchEventBacklog(t *testing.T) {
	const events, rooms = 1_000_000, 1000
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	defer down.Close()
	store, err := statestore.Open(statestore.Options{Base: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close(t.Context())
	log, _ := eventlog.Open(eventlog.Options{Store: store, Limit: 256 << 20})
	defer log.Close(t.Context())
	hooks := httpapi.NewWebhooks(t.Context(), httpapi.WebhookOptions{Log: log})
	defer hooks.Close(t.Context(), 0)
	before, began := liveHeap(), time.Now()
	for i := range events {
		hooks.Deliver(down.URL, room.PeerDisconnected{ID: room.ID(fmt.Sprintf("%036d", i%rooms)), Peer: fmt.Sprintf("%036d", i), Reason: room.Left})
	}
	log.Flush()
	testkit.Within(t, time.Minute, "all events are on disk", func() bool { return store.Flush(t.Context()) == nil })
	row("events appended and stored", fmt.Sprintf("%.0f /s", events/time.Since(began).Seconds()), "≥ 5000")
	if waiting, _ := hooks.Waiting(); waiting != events {
		t.Fatalf("%d events wait", waiting)
	}
	row("heap of a backlog of a million", fmt.Sprintf("%.0f MB", (liveHeap()-before)/1e6), "≤ 50 MB")
	row("  in the log", fmt.Sprintf("%.0f MB", float64(log.Usage().Bytes)/1e6), "")
}

// TestBenchEventDelay measures from POST /room to the arrival of room_created, on two nodes in turn.
func TestBenchEventDelay(t *testing.T) {
	release := testkit.ReleaseBinary(t)
	const turns = 1000
	arrivals := make(chan time.Time, 2*turns) // with space for the ends of the rooms
	backend := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { arrivals <- time.Now() }))
	defer backend.Close()
	old, _ := startStoring(t, release, t.TempDir())
	current, _ := startStoring(t, "", t.TempDir())
	delays := map[*testkit.Fjord][]time.Duration{}
	for range turns {
		for _, f := range []*testkit.Fjord{old, current} {
			began := time.Now()
			f.MustPostRoom(t, fmt.Sprintf(`{"webhookUrl":%q}`, backend.URL))
			delays[f] = append(delays[f], (<-arrivals).Sub(began))
		}
	}
	row("webhook delay of the last release, median", millis(quantile(delays[old], 0.5)), "")
	row("webhook delay, median", millis(quantile(delays[current], 0.5)), "≤ 20 ms more")
}
