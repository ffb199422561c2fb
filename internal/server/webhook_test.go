package server

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

// backend receives webhooks; each takes a while.
type backend struct {
	*httptest.Server
	mu               sync.Mutex
	created, crashed map[string]bool
}

func startBackend(t *testing.T, while func()) *backend {
	t.Helper()
	b := &backend{created: map[string]bool{}, crashed: map[string]bool{}}
	b.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var m pb.ServerMessage
		if err := proto.Unmarshal(body, &m); err != nil {
			t.Error(err)
		}
		while()
		b.mu.Lock()
		defer b.mu.Unlock()
		if x := m.GetRoomCreated(); x != nil {
			b.created[x.GetRoomId()] = true
		}
		if x := m.GetRoomCrashed(); x != nil {
			b.crashed[x.GetRoomId()] = true
		}
	}))
	t.Cleanup(b.Close)
	return b
}

func (b *backend) counts() (created, crashed int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.created), len(b.crashed)
}

// If the disk does not return, a signal ends the rooms, and their backend is notified of each, though it takes its time.
func TestSignalTellsWebhooks(t *testing.T) {
	const rooms = 160 // 16 at once, 100 ms each: a second
	b := startBackend(t, func() { time.Sleep(100 * time.Millisecond) })
	r := startServer(t, map[string]string{"FJ_RESTART_IN_PLACE": "false"})
	for i := range rooms {
		if _, err := r.rooms.Create(t.Context(), room.Config{RoomID: room.ID(fmt.Sprint(i)), WebhookURL: &b.URL}); err != nil {
			t.Fatal(err)
		}
	}
	wait.For(t, "told of all rooms", func() bool { created, _ := b.counts(); return created == rooms })
	r.stop()
	r.over(t)
	if _, crashed := b.counts(); crashed != rooms {
		t.Errorf("told of the end of %d rooms of %d", crashed, rooms)
	}
}

// A node that stops leaves the webhook of a dead node's room to the others.
func TestOrphanSaysWhenItIsNotTaken(t *testing.T) {
	b := startBackend(t, func() {})
	r := startServer(t, nil)
	dead := room.RoomCrashed{ID: "dead"}
	if !r.delivery.SendLostRoom(b.URL, dead) {
		t.Error("not taken by a running node")
	}
	wait.For(t, "told", func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.crashed["dead"]
	})
	r.stop()
	r.over(t)
	if r.delivery.SendLostRoom(b.URL, dead) {
		t.Error("taken by a node that has stopped")
	}
}

// Fishjam's SDKs decode what a room's own URL gets, and the default URL gets JSON.
func TestDefaultWebhookURL(t *testing.T) {
	bodies := make(chan string, 100)
	fallback := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- r.Header.Get("Content-Type") + " " + string(body)
	}))
	t.Cleanup(fallback.Close)
	own := startBackend(t, func() {})

	r := startServer(t, map[string]string{"FJ_JOIN_KEY": testkit.JoinKey, "FJ_WEBHOOK_URL": fallback.URL, "FJ_WEBRTC_USED": "true"})
	for id, create := range map[string]any{"a": true, "b": map[string]any{"webhookUrl": own.URL}} {
		_, err := r.frontend.admission.Admit(t.Context(), testkit.JoinToken(testkit.JoinKey, id, "ana", map[string]any{"create": create}))
		if err != nil {
			t.Fatal(err)
		}
	}

	wait.For(t, "each backend is notified of one room", func() bool {
		created, _ := own.counts()
		return created == 1 && len(bodies) > 0
	})
	if first := <-bodies; !regexp.MustCompile(`^application/json .*"type":"room_created".*"roomId":"a"`).MatchString(first) {
		t.Errorf("the default URL gets %s", first)
	}
}

func TestWebhookFormatAppliesToBothKindsOfURL(t *testing.T) {
	for format, want := range map[string]string{"json": "application/json", "protobuf": "application/x-protobuf"} {
		types := make(chan string, 100)
		receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { types <- r.Header.Get("Content-Type") }))
		t.Cleanup(receiver.Close)
		r := startServer(t, map[string]string{"FJ_WEBHOOK_URL": receiver.URL + "/default", "FJ_WEBHOOK_FORMAT": format})

		for _, body := range []string{`{}`, `{"webhookUrl":"` + receiver.URL + `/own"}`} {
			r.send(t, http.MethodPost, "/room", body, http.StatusCreated)
			wait.For(t, "a webhook", func() bool { return len(types) > 0 })
			if got := <-types; got != want {
				t.Errorf("%s, room %s: the content type is %s", format, body, got)
			}
		}

		r.stop()
		r.over(t)
	}
}
