package webhook

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

// receiver is a webhook's other end. answer decides the status of the n-th
// request.
type receiver struct {
	*httptest.Server
	mu     sync.Mutex
	bodies []string
	answer func(n int, w http.ResponseWriter, r *http.Request)
}

func startReceiver(t *testing.T, answer func(n int, w http.ResponseWriter, r *http.Request)) *receiver {
	t.Helper()
	rc := &receiver{answer: answer}
	rc.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.Method != http.MethodPost || r.Header.Get("Content-Type") != "application/x-protobuf" {
			t.Errorf("%s %s", r.Method, r.Header.Get("Content-Type"))
		}
		rc.mu.Lock()
		rc.bodies = append(rc.bodies, string(body))
		n := len(rc.bodies)
		rc.mu.Unlock()
		if answer != nil {
			answer(n, w, r)
		}
	}))
	t.Cleanup(rc.Close)
	return rc
}

func (rc *receiver) got() []string {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	return slices.Clone(rc.bodies)
}

// followUntilDone calls done once the webhook is delivered, superseded, set aside or given up.
func (w *Sender) followUntilDone(ctx context.Context, hook room.Webhook, done func()) bool {
	var once sync.Once
	return w.Follow(ctx, hook, func(state room.WebhookState) {
		if state >= room.WebhookSetAside {
			once.Do(done)
		}
	})
}

func startWebhooks(t *testing.T, rule AddressRule) *Sender {
	t.Helper()
	w := New(context.Background(), Options{Allow: rule, Backoff: time.Millisecond})
	t.Cleanup(func() {
		if err := w.Close(context.Background(), 10*time.Second); err != nil {
			t.Error(err)
		}
	})
	return w
}

func TestWebhooksKeepTheOrder(t *testing.T) {
	good := startReceiver(t, nil)
	release := make(chan struct{})
	dead := startReceiver(t, func(int, http.ResponseWriter, *http.Request) { <-release })
	defer close(release)
	w := startWebhooks(t, AddressRule{})
	w.Notify(room.RoomCreated{ID: "b", WebhookURL: dead.URL + "/x"})
	w.Notify(room.RoomCreated{ID: "c"}) // without a webhook
	w.Notify(room.RoomCreated{ID: "a", WebhookURL: good.URL})
	for i := range 200 {
		w.Notify(room.PeerAdded{ID: "a", Peer: fmt.Sprint(i)})
		w.Notify(room.PeerAdded{ID: "c", Peer: fmt.Sprint(i)})
	}
	w.Notify(room.RoomDeleted{ID: "a"})
	w.Notify(room.PeerAdded{ID: "a", Peer: "late"})
	wait.For(t, "all deliveries", func() bool { return len(good.got()) == 202 })
	for i, body := range good.got() {
		var m pb.ServerMessage
		if err := proto.Unmarshal([]byte(body), &m); err != nil {
			t.Fatal(err)
		}
		if p := m.GetPeerAdded(); p != nil && p.GetPeerId() != fmt.Sprint(i-1) || i == 0 && m.GetRoomCreated() == nil || i == 201 && m.GetRoomDeleted() == nil {
			t.Fatalf("delivery %d is %v", i, &m)
		}
	}
	wait.For(t, "only the dead one's waits", func() bool { n, oldest := w.Waiting(); return n == 1 && oldest > 0 })
}

func TestWebhooksTryAgain(t *testing.T) {
	rc := startReceiver(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		if n < 4 {
			w.WriteHeader(http.StatusBadGateway)
		}
	})
	w := startWebhooks(t, AddressRule{})
	w.Deliver(rc.URL, room.RoomCreated{ID: "a"})
	w.Deliver(rc.URL, room.RoomDeleted{ID: "a"})
	wait.For(t, "delivered", func() bool { return w.Counts().Delivered.Load() == 2 })
	if got := rc.got(); len(got) != 5 || got[0] != got[3] || got[3] == got[4] || w.Counts().Retried.Load() != 3 {
		t.Errorf("%q", got)
	}
}

// A receiver that takes the body and does not answer is left after a while.
func TestWebhooksTimeOut(t *testing.T) {
	hung := make(chan struct{})
	defer close(hung)
	rc := startReceiver(t, func(n int, _ http.ResponseWriter, _ *http.Request) {
		if n == 1 {
			<-hung
		}
	})
	w := startWebhooks(t, AddressRule{})
	w.Timeout = 500 * time.Millisecond
	w.Deliver(rc.URL, room.RoomCreated{ID: "a"})
	wait.For(t, "delivered", func() bool { return w.Counts().Delivered.Load() == 1 })
	if w.Counts().Retried.Load() == 0 || len(rc.got()) < 2 {
		t.Errorf("%d attempts", len(rc.got()))
	}
}

// No retry can make such a URL work.
func TestWebhooksGiveUp(t *testing.T) {
	w := startWebhooks(t, AddressRule{})
	w.Deliver("ftp://x/y", room.RoomCreated{ID: "a"})
	w.Deliver("http://a b/", room.RoomCreated{ID: "a"})
	w.Deliver("http:///a", room.RoomCreated{ID: "a"})
	wait.For(t, "all given up", func() bool { n, _ := w.Waiting(); return n == 0 && w.Counts().Failed.Load() == 3 })
	if n := w.Counts().Retried.Load(); n != 0 {
		t.Errorf("%d retries", n)
	}
}

// TestWebhooksKeepSecrets: a receiver's token in the URL stays out of the log,
// whatever fails.
func TestWebhooksKeepSecrets(t *testing.T) {
	address := "127.0.0.1:" + testkit.FreePortText(t) // reserved, without a listener
	away := "http://" + address
	lost := startReceiver(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "http://u:sesame/@x")
		w.WriteHeader(http.StatusFound)
	})
	var lines strings.Builder // read after Close only
	w := New(context.Background(), Options{
		Backoff: time.Millisecond, RetryFor: 50 * time.Millisecond, Logger: slog.New(slog.NewTextHandler(&lines, nil)),
	})
	urls := []string{
		away + "/services/sesame", away + "/hook?k=sesame", "http://u:sesame@" + address, "http://sesame@" + address,
		"http://[::/?k=sesame", "http://u:sesame/@x", "mailto:sesame@x", lost.URL + "/sesame",
	}
	for _, url := range urls {
		w.Deliver(url, room.RoomCreated{ID: "a"})
	}
	wait.For(t, "failed", func() bool { return w.Counts().Failed.Load() == int64(len(urls)) })
	if err := w.Close(context.Background(), 10*time.Second); err != nil {
		t.Error(err)
	}
	if text := lines.String(); strings.Contains(text, "sesame") || strings.Count(text, "giving up") != len(urls) ||
		!strings.Contains(text, "connection refused") || !strings.Contains(text, "url="+away+" ") {
		t.Error(text)
	}
}

// TestWebhooksSendCredentials: those of the URL go to its host, not on to another.
func TestWebhooksSendCredentials(t *testing.T) {
	users := make(chan string, 2)
	note := func(_ int, _ http.ResponseWriter, r *http.Request) {
		name, password, _ := r.BasicAuth()
		users <- name + ":" + password
	}
	final := startReceiver(t, note)
	first := startReceiver(t, func(n int, w http.ResponseWriter, r *http.Request) {
		note(n, w, r)
		http.Redirect(w, r, final.URL, http.StatusTemporaryRedirect)
	})
	w := startWebhooks(t, AddressRule{})
	w.Deliver("http://u:sesame@"+first.Listener.Addr().String(), room.RoomCreated{ID: "a"})
	wait.For(t, "delivered", func() bool { return w.Counts().Delivered.Load() == 1 })
	if one, two := <-users, <-users; one != "u:sesame" || two != ":" {
		t.Errorf("%q, then %q", one, two)
	}
}

func TestWebhooksFollowRedirects(t *testing.T) {
	final := startReceiver(t, nil)
	for _, code := range []int{301, 302, 303, 307, 308} {
		rc := startReceiver(t, func(_ int, w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, final.URL, code) })
		w := startWebhooks(t, AddressRule{})
		w.Deliver(rc.URL, room.RoomCreated{ID: "a"})
		wait.For(t, fmt.Sprint(code), func() bool { return w.Counts().Delivered.Load() == 1 })
	}
	circle := startReceiver(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/", http.StatusTemporaryRedirect)
	})
	w := startWebhooks(t, AddressRule{})
	w.RetryFor = time.Nanosecond
	w.Deliver(circle.URL, room.RoomCreated{ID: "a"})
	wait.For(t, "given up", func() bool { return w.Counts().Failed.Load() == 1 })
	if len(final.got()) != 5 || len(circle.got()) != maxRedirects {
		t.Errorf("%d, %d", len(final.got()), len(circle.got()))
	}
}

// A login page responds with 200 to anything.
func TestRedirectToAnotherPageIsAFailure(t *testing.T) {
	for code, want := range map[int]int64{301: 1, 302: 0, 303: 0, 307: 0, 308: 1} {
		rc := startReceiver(t, func(_ int, w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/hook" {
				http.Redirect(w, r, "/other", code)
			}
		})
		w := startWebhooks(t, AddressRule{})
		w.RetryFor = time.Nanosecond
		w.Deliver(rc.URL+"/hook", room.RoomCreated{ID: "a"})
		wait.For(t, "the end of its attempts", func() bool { return w.dispatcher.left() == 0 })
		if got := w.Counts().Delivered.Load(); got != want {
			t.Errorf("%d: %d delivered", code, got)
		}
	}
}

func TestAddressRule(t *testing.T) {
	rule := AddressRule{Public: true, Prefixes: []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}, Hosts: []string{"hooks.test", "*.in.test"}}
	for _, c := range []struct {
		host, addr string
		want       bool
	}{
		{"x", "93.184.216.34", true}, {"x", "2606:2800:220:1::1", true}, {"x", "127.0.0.1", false}, {"x", "::1", false},
		{"x", "169.254.169.254", false}, {"x", "192.168.1.1", false}, {"x", "10.1.2.3", true}, {"x", "10.2.2.3", false},
		{"x", "::ffff:10.1.2.3", true}, {"x", "::ffff:127.0.0.1", false}, {"x", "fe80::1%eth0", false}, {"x", "fd00::1", false},
		{"x", "0.0.0.0", false}, {"x", "100.64.0.1", false}, {"x", "64:ff9b::7f00:1", false}, {"x", "224.0.0.1", false},
		{"hooks.test", "127.0.0.1", true}, {"HOOKS.test.", "127.0.0.1", true}, {"a.in.test", "10.9.9.9", true}, {"in.test", "10.9.9.9", false},
	} {
		if got := rule.Allows(c.host, netip.MustParseAddr(c.addr)); got != c.want {
			t.Errorf("%s %s: %v", c.host, c.addr, got)
		}
	}
	rc := startReceiver(t, nil)
	w := startWebhooks(t, AddressRule{Public: true})
	if err := w.post(context.Background(), room.Webhook{URL: rc.URL}); !errors.Is(err, addressrule.ErrForbidden) || !errors.Is(err, errPermanent) {
		t.Error(err)
	}
	w.Deliver(rc.URL, room.RoomCreated{ID: "a"})
	wait.For(t, "given up", func() bool { return w.Counts().Failed.Load() == 1 })
	if len(rc.got()) != 0 {
		t.Error("a forbidden address was reached")
	}
}

// When its context ends, a request on its way is finished and reported; the rest is left to others.
func TestSendUntilWithdrawn(t *testing.T) {
	ctx, withdraw := context.WithCancel(t.Context())
	defer withdraw()
	got, done := make(chan string, 3), make(chan string, 3)
	rc := startReceiver(t, func(_ int, _ http.ResponseWriter, r *http.Request) {
		got <- r.Header.Get(headerID)
		withdraw()
	})
	w := startWebhooks(t, AddressRule{})
	for range 3 {
		hook, _ := w.Prepare(rc.URL, room.PeerAdded{ID: "r", Peer: "p"})
		w.followUntilDone(ctx, hook, func() { done <- hook.ID })
	}
	wait.For(t, "nothing waits", func() bool { return w.dispatcher.left() == 0 && len(done) > 0 })
	if sent, reported := <-got, <-done; sent == "" || sent != reported || len(got)+len(done) > 0 {
		t.Errorf("sent %q and %d more, reported %q and %d more", sent, len(got), reported, len(done))
	}
}

func TestReceiverHasThirtySeconds(t *testing.T) {
	if w := startWebhooks(t, AddressRule{}); w.Timeout != 30*time.Second {
		t.Errorf("the timeout is %v", w.Timeout)
	}
}

// Only a request that had a connection can have run a handler.
func TestNetworkErrorsAreClassified(t *testing.T) {
	crashing := startReceiver(t, func(int, http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	w := startWebhooks(t, AddressRule{})
	for url, want := range map[string]verdict{crashing.URL: ambiguous, "http://127.0.0.1:" + testkit.FreePortText(t): unavailable} {
		err := w.post(t.Context(), room.Webhook{URL: url})
		if got, _ := judge(err); got != want {
			t.Errorf("%v: verdict %d, want %d", err, got, want)
		}
	}
}
