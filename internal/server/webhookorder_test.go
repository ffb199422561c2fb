package server

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// deployingBackend responds with 404 until it is deployed. It keeps events by component, or else by type.
type deployingBackend struct {
	*httptest.Server
	mu                sync.Mutex
	deployed          bool
	refused, accepted []string
}

func startDeployingBackend(t *testing.T) *deployingBackend {
	b := &deployingBackend{}
	b.Server = testkit.HTTPServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var e struct {
			Type string
			Data struct{ ComponentID string }
		}
		if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
			t.Error(err)
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		if name := cmp.Or(e.Data.ComponentID, e.Type); b.deployed {
			b.accepted = append(b.accepted, name)
		} else {
			b.refused = append(b.refused, name)
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(b.Close)
	return b
}

func (b *deployingBackend) await(t *testing.T, list *[]string, name string) []string {
	t.Helper()
	var got []string
	wait.For(t, "the backend has seen "+name, func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		got = slices.Clone(*list)
		return slices.Contains(got, name)
	})
	return got
}

func TestDeployKeepsTheOrderBetweenSpanningNodes(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		b := startDeployingBackend(t)
		pair := startPairWith(t, config.RoutingSpanning, map[string]string{"FJ_WEBHOOK_URL": b.URL, "FJ_WEBHOOK_FORMAT": "json"})
		if _, err := pair[0].cluster.Hosted().Create(t.Context(), room.Config{RoomID: "r"}); err != nil {
			t.Fatal(err)
		}
		wait.For(t, "the other node has the room", func() bool {
			rooms, err := pair[1].cluster.Service().List(t.Context())
			return err == nil && len(rooms) == 1
		})
		want := []string{"room_created"}
		for i := range 4 {
			want = append(want, fmt.Sprint(i))
			pair[(i+1)%2].bus.Publish(room.HLSPlayable{ID: "r", Component: fmt.Sprint(i)})
			b.await(t, &b.refused, fmt.Sprint(i))
		}
		b.mu.Lock()
		b.deployed = true
		b.mu.Unlock()
		if got := b.await(t, &b.accepted, "3"); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		for _, r := range pair {
			wait.For(t, "nothing waits", func() bool { n, _ := r.delivery.Hooks.Waiting(); return n == 0 })
		}
	})
}
