package webhook

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/seed"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

// A receiver that answers none of a URL's requests before four have come gets
// them from four rooms; each room's events come in order.
func TestWebhooksSendSeveralRoomsAtOnce(t *testing.T) {
	const rooms, events = 20, 30
	random := seed.Rand(t)
	together := make(chan struct{})
	next := map[string]int{}
	rc := startReceiver(t, func(n int, _ http.ResponseWriter, _ *http.Request) {
		if n == 4 {
			close(together)
		}
		select {
		case <-together:
		case <-time.After(8 * time.Second): // below that of an attempt: the events arrive, and the test says why it fails
			t.Error("requests come one after the other")
		}
		time.Sleep(time.Duration(random.IntN(1000)) * time.Microsecond)
	})
	w := startWebhooks(t, AddressRule{})
	for i := range events {
		for id := range rooms {
			w.Deliver(rc.URL, room.PeerAdded{ID: room.ID(fmt.Sprint(id)), Peer: fmt.Sprint(i)})
		}
	}
	wait.For(t, "delivered", func() bool { return w.Counts().Delivered.Load() == rooms*events })
	for _, body := range rc.got() {
		var m pb.ServerMessage
		if err := proto.Unmarshal([]byte(body), &m); err != nil {
			t.Fatal(err)
		}
		id := m.GetPeerAdded().GetRoomId()
		if got := m.GetPeerAdded().GetPeerId(); got != fmt.Sprint(next[id]) {
			t.Fatalf("room %s: event %s comes where %d is due", id, got, next[id])
		}
		next[id]++
	}
}

// At the end, what waits is sent as long as the receiver takes it, though that is
// longer than it may be silent. The log has how many were left.
func TestWebhooksFlush(t *testing.T) {
	t.Parallel()
	var lines bytes.Buffer // read after Close only
	release := make(chan struct{})
	silent := startReceiver(t, func(int, http.ResponseWriter, *http.Request) { <-release })
	defer close(release)
	slow := startReceiver(t, func(int, http.ResponseWriter, *http.Request) { time.Sleep(50 * time.Millisecond) })
	w := New(context.Background(), Options{
		Logger: slog.New(slog.NewTextHandler(&lines, nil)),
	})
	const events, quiet = 40, time.Second
	for i := range events { // one after the other: 2 s
		w.Deliver(slow.URL, room.PeerAdded{ID: "a", Peer: fmt.Sprint(i)})
	}
	for range 3 {
		w.Deliver(silent.URL, room.RoomCreated{ID: "b"})
	}
	began := time.Now()
	w.Flush(t.Context(), quiet)
	if took := time.Since(began); w.Counts().Delivered.Load() != events || took > 20*time.Second {
		t.Errorf("%d delivered after %s", w.Counts().Delivered.Load(), took)
	}
	if err := w.Close(t.Context(), 0); err != nil {
		t.Error(err)
	}
	if w.Offer(slow.URL, room.RoomCreated{ID: "c"}) {
		t.Error("takes events after its end")
	}
	if text := lines.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "count=3\n") {
		t.Error(text)
	}
}

// Rooms with URLs of their own at a silent host take a limited number of
// connections, and other hosts hear of theirs meanwhile.
func TestWebhooksLimitRequestsOfAHost(t *testing.T) {
	release := make(chan struct{})
	var now atomic.Int64
	var tooMany atomic.Bool
	silent := startReceiver(t, func(int, http.ResponseWriter, *http.Request) {
		if now.Add(1) > perHost {
			tooMany.Store(true)
		}
		<-release
		now.Add(-1)
	})
	good := startReceiver(t, nil)
	w := startWebhooks(t, AddressRule{})
	const rooms = 5 * perHost
	for i := range rooms {
		w.Deliver(fmt.Sprintf("%s/%d", silent.URL, i), room.RoomCreated{ID: room.ID(fmt.Sprint(i))})
	}
	wait.For(t, "as many requests as allowed", func() bool { return now.Load() == perHost })
	for i := range rooms {
		w.Deliver(good.URL, room.RoomCreated{ID: room.ID(fmt.Sprint(i))})
	}
	wait.For(t, "the others delivered", func() bool { return len(good.got()) == rooms })
	close(release)
	wait.For(t, "all delivered", func() bool { return len(silent.got()) == rooms && w.Counts().Delivered.Load() == 2*rooms })
	if tooMany.Load() {
		t.Errorf("more than %d requests at once", perHost)
	}
	assertEmpty(t, w)
}
