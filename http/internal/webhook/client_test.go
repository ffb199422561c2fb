package webhook

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// A receiver that asks for a pause gets it: no room's event comes before its end,
// and none is lost, though the pause is longer than all attempts would take.
func TestWebhooksWaitAsAsked(t *testing.T) {
	const rooms = 40
	for name, pause := range map[string]func() string{
		"seconds": func() string { return "2" },
		"date":    func() string { return time.Now().Add(3 * time.Second).UTC().Format(http.TimeFormat) }, // cut to a second
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			var until time.Time
			early := 0
			rc := startReceiver(t, func(n int, w http.ResponseWriter, _ *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				switch now := time.Now(); {
				case n == 1:
					until = now.Add(1500 * time.Millisecond)
				case now.After(until):
					return
				default:
					early++
				}
				w.Header().Set("Retry-After", pause())
				w.WriteHeader(http.StatusTooManyRequests)
			})
			w := startWebhooks(t, AddressRule{}) // pauses of 1, 2, 4 and 8 ms of its own
			for i := range rooms {
				w.Deliver(rc.URL, room.RoomCreated{ID: room.ID(fmt.Sprint(i))})
			}
			delivered(t, w, rooms)
			mu.Lock()
			defer mu.Unlock()
			if early >= perURL || w.Counts().Failed.Load() != 0 { // those were on their way
				t.Errorf("%d came early, %d lost", early, w.Counts().Failed.Load())
			}
		})
	}
}

func delivered(t *testing.T, w *Sender, n int64) {
	t.Helper()
	wait.For(t, fmt.Sprintf("%d delivered", n), func() bool { return w.Counts().Delivered.Load() == n })
}

func TestRetryAfter(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"": 0, "20": 20 * time.Second, "86400": maxRetryAfter, "-1": 0, "soon": 0, "99999999999999999999": 0,
		"Mon, 02 Jan 2006 15:04:05 GMT": 0, "Fri, 31 Dec 9999 23:59:59 GMT": maxRetryAfter,
	} {
		if got := retryAfter(http.Header{"Retry-After": {text}}); got != want {
			t.Errorf("%q: %s", text, got)
		}
	}
}

func TestWebhooksTryAgainAfter(t *testing.T) {
	for _, code := range []int{302, 400, 401, 404, 408, 425, 429, 500, 503} {
		rc := startReceiver(t, func(n int, w http.ResponseWriter, _ *http.Request) {
			if n == 1 {
				w.WriteHeader(code)
			}
		})
		w := startWebhooks(t, AddressRule{})
		w.Deliver(rc.URL, room.RoomCreated{ID: "a"})
		wait.For(t, fmt.Sprint(code), func() bool { return w.Counts().Delivered.Load()+w.Counts().Failed.Load() == 1 })
		if len(rc.got()) != 2 {
			t.Errorf("%d: %d attempts", code, len(rc.got()))
		}
	}
}

// startProxy is a proxy that HTTP_PROXY and HTTPS_PROXY name. It plays all hosts
// itself, and refuses tunnels. asked is what it was asked for.
func startProxy(t *testing.T) (asked func() []string) {
	t.Helper()
	var mu sync.Mutex
	var list []string
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		list = append(list, r.Method+" "+r.RequestURI)
		if r.Method == http.MethodConnect {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(proxy.Close)
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"} {
		t.Setenv(name, proxy.URL)
	}
	t.Setenv("NO_PROXY", "direct.test")
	t.Setenv("no_proxy", "direct.test")
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(list)
	}
}

// Sender use the proxy of the environment, whose own address needs no permission.
func TestWebhooksUseTheProxy(t *testing.T) {
	asked := startProxy(t)
	for name, rule := range map[string]AddressRule{"any": {}, "host": {Hosts: []string{"hooks.test"}}} {
		w := startWebhooks(t, rule)
		w.Deliver("http://hooks.test/"+name, room.RoomCreated{ID: "a"})
		delivered(t, w, 1)
		if got := asked(); !slices.Contains(got, "POST http://hooks.test/"+name) {
			t.Errorf("%s: %q", name, got)
		}
	}
	w := startWebhooks(t, AddressRule{})
	w.RetryFor = time.Nanosecond
	w.Deliver("https://hooks.test/", room.RoomCreated{ID: "a"})
	wait.For(t, "given up", func() bool { return w.Counts().Failed.Load() == 1 })
	if got := asked(); !slices.Contains(got, "CONNECT hooks.test:443") {
		t.Errorf("%q", got)
	}
}

// A proxy is no way round FJ_WEBHOOK_ALLOW: it is asked for hosts only that are
// allowed without a look at what their names resolve to.
func TestProxyKeepsTheAddressRule(t *testing.T) {
	startProxy(t)
	rule := AddressRule{Public: true, Prefixes: []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}, Hosts: []string{"hooks.test"}}
	for text, want := range map[string]bool{
		"http://hooks.test/": true, "https://hooks.test/": true, "http://93.184.216.34/": true, "http://10.1.2.3/": true,
		"http://other.test/": false, "http://10.2.2.3/": false, "http://[fd00::1]/": false, "http://0x0a020203/": false, "http://167903747/": false,
	} {
		to, err := url.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := newClient(rule, machine.System{}).usesProxy(to); got != want {
			t.Errorf("%s: %v", text, got)
		}
		if got := newClient(AddressRule{}, machine.System{}).usesProxy(to); !got {
			t.Errorf("%s: not by proxy where any address is allowed", text)
		}
	}
	to := &url.URL{Scheme: "http", Host: "direct.test"}
	if newClient(AddressRule{}, machine.System{}).usesProxy(to) {
		t.Error("NO_PROXY is not heeded")
	}
}
