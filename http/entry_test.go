package httpapi_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
)

// TestHealthChecksByOptions: HAProxy asks so by default. A browser's question for CORS
// stays one.
func TestHealthChecksByOptions(t *testing.T) {
	var ready error
	api := newTestAPI(func(o *httpapi.Options) { o.Ready = func() error { return ready } })
	ask := func(method, path, cors string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(method, path, nil)
		if cors != "" {
			r.Header.Set("Access-Control-Request-Method", cors)
		}
		w := httptest.NewRecorder()
		api.ServeHTTP(w, r)
		return w
	}
	for _, ready = range []error{nil, errors.New("draining")} {
		for path, as := range map[string]string{"/livez": "/livez", "/readyz": "/readyz", "/readyz/": "/readyz", "/": "/readyz"} {
			got, want := ask(http.MethodOptions, path, ""), ask(http.MethodGet, as, "")
			if got.Code != want.Code || got.Body.String() != want.Body.String() {
				t.Errorf("OPTIONS %s: %d %s, GET %s: %d %s", path, got.Code, got.Body, as, want.Code, want.Body)
			}
		}
	}
	if got := ask(http.MethodOptions, "/readyz", ""); got.Code != http.StatusServiceUnavailable {
		t.Errorf("OPTIONS of a node that is not ready: %d", got.Code)
	}
	for path, want := range map[string]int{"/readyz": http.StatusNoContent, "/": http.StatusNoContent} {
		if got := ask(http.MethodOptions, path, "GET"); got.Code != want || got.Header().Get("Access-Control-Allow-Methods") == "" {
			t.Errorf("preflight of %s: %d %v", path, got.Code, got.Header())
		}
	}
	for _, path := range []string{"/room", "/health", "/unknown"} {
		if got := ask(http.MethodOptions, path, ""); got.Code != http.StatusNotFound {
			t.Errorf("OPTIONS %s: %d", path, got.Code)
		}
	}
}

// TestPercentEncodedPaths: proxies and clients may encode any letter (RFC 3986 §6.2.2.2).
func TestPercentEncodedPaths(t *testing.T) {
	rooms := newFakeRooms()
	for _, id := range []room.ID{"abc", "a/b", "a+b/c d"} {
		rooms.rooms[id] = room.Room{ID: id}
	}
	api := newTestAPI(func(o *httpapi.Options) { o.Rooms = rooms })
	for path, want := range map[string]int{
		"/room/%61bc": 200, "/r%6Fom/abc": 200, "/%72%6f%6f%6d/%61%62%63/": 200, "/l%69vez": 200, "/d%6Fcs": 200,
		"/room/a%2Fb": 200, "/r%6Fom/%61%2fb": 200, "/room/a+b%2Fc%20d": 200, "//room//a%2Bb%2fc%20d/": 200,
		"/room%2Fabc": 404, "/room/a/b": 404, "/room/a%252Fb": 404,
	} {
		r := httptest.NewRequest(http.MethodGet, path, nil)
		r.Header.Set("Authorization", "Bearer token")
		w := httptest.NewRecorder()
		api.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}
