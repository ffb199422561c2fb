//go:build e2e

package compat_test

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	pb "github.com/fjord-media/fjord/proto"
)

// event is a webhook.
type event struct{ kind, room, peer string }

// habits are how a receiver responds. The zero value handles every event and responds with 200.
type habits struct {
	refuse   func(event) (status int) // 0: the event is handled
	delay    time.Duration            // between handling an event and the response
	redirect bool                     // respond with 302 to a result page
}

// receiver is the webhook side of a backend, with one URL per room. It believes each event, in
// the order of arrival. Its only precaution is to drop duplicates by webhook-id.
type receiver struct {
	habits
	t   *testing.T
	url string

	mu       sync.Mutex
	handled  map[string]bool // by webhook-id
	meetings map[string]meeting
}

// meeting is what a receiver believes about a room.
type meeting struct {
	running bool
	present map[string]bool // by peer id
	endings int             // room_deleted and room_crashed
	crashes int
	joins   int
}

func newReceiver(t *testing.T, h habits) *receiver {
	r := &receiver{habits: h, t: t, handled: map[string]bool{}, meetings: map[string]meeting{}}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /meetings/{id}", r.serve)
	mux.HandleFunc("/result", func(http.ResponseWriter, *http.Request) {})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	r.url = s.URL
	return r
}

// roomOptions directs the webhooks of a room to the receiver.
func (r *receiver) roomOptions(room string) map[string]any {
	return map[string]any{"webhookUrl": r.url + "/meetings/" + room}
}

func (r *receiver) serve(w http.ResponseWriter, request *http.Request) {
	e, err := readEvent(request.Body)
	if err != nil { // the sender was killed
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if r.refuse != nil {
		if status := r.refuse(e); status != 0 {
			w.WriteHeader(status)
			return
		}
	}
	r.handle(request.Header.Get("Webhook-Id"), e)
	select {
	case <-time.After(r.delay):
	case <-r.t.Context().Done():
	}
	if r.redirect {
		http.Redirect(w, request, "/result", http.StatusFound)
	}
}

func readEvent(body io.Reader) (e event, err error) {
	data, err := io.ReadAll(body)
	if err != nil {
		return e, err
	}
	var m pb.ServerMessage
	if err := proto.Unmarshal(data, &m); err != nil {
		return e, err
	}
	m.ProtoReflect().Range(func(kind protoreflect.FieldDescriptor, content protoreflect.Value) bool {
		e.kind = string(kind.Name())
		if c, ok := content.Message().Interface().(interface{ GetRoomId() string }); ok {
			e.room = c.GetRoomId()
		}
		if c, ok := content.Message().Interface().(interface{ GetPeerId() string }); ok {
			e.peer = c.GetPeerId()
		}
		return false
	})
	return e, nil
}

func (r *receiver) handle(id string, e event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if id != "" && r.handled[id] {
		return
	}
	r.handled[id] = true
	r.t.Log(strings.Join([]string{time.Now().Format("15:04:05.000"), "webhook", e.kind, e.room, e.peer}, " "))
	m := r.meetings[e.room]
	if m.present == nil {
		m.present = map[string]bool{}
	}
	switch e.kind {
	case "room_created":
		m.running = true
	case "room_crashed":
		m.crashes++
		fallthrough
	case "room_deleted":
		m.running = false
		m.endings++
		clear(m.present)
	case "peer_connected":
		m.present[e.peer] = true
		m.joins++
	case "peer_disconnected", "peer_crashed", "peer_deleted":
		delete(m.present, e.peer)
	}
	r.meetings[e.room] = m
}

// meeting returns a copy.
func (r *receiver) meeting(room string) meeting {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.meetings[room]
	m.present = maps.Clone(m.present)
	return m
}

func (r *receiver) presentPeers(room string) []string {
	return slices.Collect(maps.Keys(r.meeting(room).present))
}

// knowsParticipants returns a condition: a room has connected participants, and the receiver lists all of them.
func (r *receiver) knowsParticipants(b *backend) func(room string) bool {
	return func(room string) bool {
		connected := b.connectedPeers(room)
		return len(connected) > 0 && len(without(connected, r.presentPeers(room))) == 0
	}
}

// knowsDepartures returns a condition: the receiver has seen every participant join, and lists none
// whose websocket is closed. Without the first part, a receiver that gets no events would be right.
func (r *receiver) knowsDepartures(b *backend) func(room string) bool {
	return func(room string) bool {
		return r.meeting(room).joins >= b.joins(room) && len(without(r.presentPeers(room), b.connectedPeers(room))) == 0
	}
}
