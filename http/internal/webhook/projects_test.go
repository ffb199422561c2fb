package webhook

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/brand"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

type soleNode struct{ nodes.Cluster }

func (soleNode) Self() nodes.Run                                      { return nodes.Run{} }
func (soleNode) Others() []nodes.Run                                  { return nil }
func (soleNode) Expected() []nodes.Member                             { return nil }
func (soleNode) Silent() []string                                     { return nil }
func (soleNode) AskAll(context.Context, string, []byte) []nodes.Reply { return nil }

// withProjects makes one project for each webhook URL.
func withProjects(t *testing.T, urls ...string) (registry *projects.Registry, ids []project.ID) {
	t.Helper()
	registry, err := projects.Open(sharedrecord.Options{Nodes: soleNode{}, Logger: slog.New(slog.DiscardHandler)}, func() bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	for i, url := range urls {
		p, _, err := registry.Create(t.Context(), fmt.Sprint("clinic-", i), projects.Settings{WebhookURL: url}, brand.Logo{})
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, p.ID)
	}
	return registry, ids
}

func sendFor(t *testing.T, o Options) *Sender {
	t.Helper()
	o.JSON = new(false)
	w := New(t.Context(), o)
	t.Cleanup(func() { _ = w.Close(context.Background(), 0) })
	return w
}

func TestWebhookWaitsUntilItsProjectIsKnown(t *testing.T) {
	own, servers := startReceiver(t, nil), startReceiver(t, nil)
	registry, ids := withProjects(t, own.URL)
	var known atomic.Pointer[projects.Registry]
	w := sendFor(t, Options{DefaultURL: servers.URL, Backoff: time.Hour, Projects: known.Load})

	w.Notify(room.RoomCreated{ID: room.ID(ids[0].Room("talk"))})
	wait.For(t, "an attempt has failed", func() bool { return w.Counts().Retried.Load() == 1 })
	known.Store(registry)
	w.ProjectsChanged()

	wait.For(t, "the project has its event", func() bool { return len(own.got()) == 1 })
	if len(servers.got()) > 0 {
		t.Error("the server's URL has got it")
	}
}

func TestProjectReachesOnlyAllowedAddresses(t *testing.T) {
	loopback := AddressRule{Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}
	for want, rule := range map[int]AddressRule{0: {}, 2: loopback} {
		private := startReceiver(t, nil)
		operators := startReceiver(t, func(_ int, w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, private.URL, http.StatusPermanentRedirect)
		})
		registry, ids := withProjects(t, operators.URL)
		w := sendFor(t, Options{Allow: rule, Projects: func() *projects.Registry { return registry }})

		// This leaves an open connection, which a project must not get.
		w.Notify(room.RoomCreated{ID: "plain", WebhookURL: private.URL})
		wait.For(t, "a room without a project reaches the address", func() bool { return w.Counts().Delivered.Load() == 1 })

		w.Notify(room.RoomCreated{ID: room.ID(ids[0].Room("redirected"))})
		w.Notify(room.RoomCreated{ID: room.ID(ids[0].Room("own")), WebhookURL: private.URL})
		wait.For(t, "both have ended", func() bool { return w.Counts().Delivered.Load()+w.Counts().Failed.Load() == 3 })
		if got := len(private.got()) - 1; got != want || len(operators.got()) != 1 {
			t.Errorf("under %v the private address got %d, want %d, and the project's URL %d", rule, got, want, len(operators.got()))
		}
	}
}

func TestHangingReceiverDelaysNoOtherProject(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		registry, ids := withProjects(t, hookURL, hookURL)
		s.restart(Options{Projects: func() *projects.Registry { return registry }})
		s.decides(func(p posted) error {
			if project.Of(p.Data.RoomID) == ids[0] {
				return context.DeadlineExceeded
			}
			return nil
		})

		for i := range 4 * perHost {
			s.Notify(room.RoomCreated{ID: room.ID(ids[0].Room(fmt.Sprint(i))), WebhookURL: fmt.Sprint(hookURL, i%8)})
		}
		time.Sleep(time.Second)
		s.Notify(room.RoomCreated{ID: room.ID(ids[1].Room("talk")), WebhookURL: hookURL + "0"})
		time.Sleep(2 * rtt)
		s.expect(t, ids[1].Room("talk"), "room_created")
	})
}
