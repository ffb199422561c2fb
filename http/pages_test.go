package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
)

// linked finds the files of ours that a page, or a module, needs.
var linked = regexp.MustCompile(`(?:<link rel="stylesheet" href=|<script type="module" src=|from )"((?:\./)?[\w./-]+)"`)

// TestPagesAreWhole: whatever a page loads is served, by a policy that lets it in.
func TestPagesAreWhole(t *testing.T) {
	api := newTestAPI(nil)
	get := func(name string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest(http.MethodGet, name, nil))
		if w.Code != http.StatusOK {
			t.Errorf("%s: status %d", name, w.Code)
		}
		return w
	}
	seen := map[string]bool{}
	var load func(name string)
	load = func(name string) {
		if seen[name] {
			return
		}
		seen[name] = true
		for _, found := range linked.FindAllStringSubmatch(get(name).Body.String(), -1) {
			load(path.Join(path.Dir(name), found[1]))
		}
	}
	for page, script := range map[string]string{"/dashboard": "/dashboard/app.js", "/call": "/call/app.js"} {
		load(page)
		if !seen[script] {
			t.Errorf("%s loads %v", page, seen)
		}
	}
	for _, module := range []string{"api", "app", "media", "peer", "view", "wire"} {
		get("/dashboard/" + module + ".js") // where earlier versions had them
	}
	// They have the API token.
	for _, page := range []string{"/dashboard", "/docs"} {
		if policy := get(page).Header().Get("Content-Security-Policy"); !strings.Contains(policy, "connect-src 'self' ws: wss:;") {
			t.Errorf("%s may connect to others: %s", page, policy)
		}
	}
	policy := get("/call").Header().Get("Content-Security-Policy")
	for _, rule := range []string{"default-src 'none'", "script-src 'self'", "style-src 'self'", "frame-ancestors 'none'"} {
		if !strings.Contains(policy+";", rule+";") {
			t.Errorf("%s is not in %s", rule, policy)
		}
	}
}

// Only the call page's requests follow its websocket, and only where nodes announce each other.
func TestPagesThatMayAskOtherHosts(t *testing.T) {
	for _, announces := range []bool{false, true} {
		sockets := httpapi.NewSockets(t.Context(), httpapi.SocketOptions{AnnouncesHosts: announces})
		api := newTestAPI(func(o *httpapi.Options) { o.Sockets = sockets })

		for page, want := range map[string]bool{"/call": announces, "/dashboard": false} {
			w := httptest.NewRecorder()
			api.ServeHTTP(w, httptest.NewRequest(http.MethodGet, page, nil))
			policy := w.Header().Get("Content-Security-Policy")
			if w.Code != http.StatusOK || strings.Contains(policy, " https:") != want {
				t.Errorf("%s, with AnnouncesHosts %v: %d, %s", page, announces, w.Code, policy)
			}
		}
	}
}

// TestPagesWithSlash: a page's addresses are relative to the path without a slash at its
// end, and so is the way there, for a proxy may have the node below another path.
func TestPagesWithSlash(t *testing.T) {
	api := newTestAPI(nil)
	for path, want := range map[string]string{"/dashboard/": "../dashboard", "/call/?a=b": "../call?a=b", "/docs/": "../docs"} {
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if got := w.Header().Get("Location"); w.Code != http.StatusFound || got != want {
			t.Errorf("%s: %d, to %q", path, w.Code, got)
		}
	}
}

func TestFrontPage(t *testing.T) {
	api := newTestAPI(nil)
	get := func(path, accept string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(http.MethodGet, path, nil)
		r.Header.Set("Accept", accept)
		w := httptest.NewRecorder()
		api.ServeHTTP(w, r)
		return w
	}
	const browser = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"
	page := get("/", browser)
	links := regexp.MustCompile(`href="([\w./]+)"`).FindAllStringSubmatch(page.Body.String(), -1)
	if page.Code != http.StatusOK || len(links) != 3 {
		t.Fatalf("status %d: %s", page.Code, page.Body)
	}
	for _, link := range links {
		if w := get("/"+link[1], browser); w.Code != http.StatusOK {
			t.Errorf("%s: status %d", link[1], w.Code)
		}
	}
	unknown := get("/nothing", browser)
	for _, accept := range []string{"", "*/*", "application/json", "application/json, text/html"} {
		if w := get("/", accept); w.Code != http.StatusNotFound || w.Body.String() != unknown.Body.String() {
			t.Errorf("Accept %q: %d %s", accept, w.Code, w.Body)
		}
	}
}

func TestOnlyTheCallPageCanBeFramed(t *testing.T) {
	api := newTestAPI(func(o *httpapi.Options) { o.CallFrameOrigins = []string{"https://a.example", "https://*.b.example"} })
	for path, want := range map[string]string{"/call": "https://a.example https://*.b.example", "/dashboard": "'none'", "/docs": "'none'", "/": "'none'"} {
		w, request := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
		request.Header.Set("Accept", "text/html")
		api.ServeHTTP(w, request)
		if policy := w.Header().Get("Content-Security-Policy"); !strings.HasSuffix(policy, "; frame-ancestors "+want) {
			t.Errorf("%s has the policy %q, want frame-ancestors %s", path, policy, want)
		}
	}
}

func TestDamagedLink(t *testing.T) {
	api := newTestAPI(nil)
	ask := func(method, path, accept string) *httptest.ResponseRecorder {
		w, request := httptest.NewRecorder(), httptest.NewRequest(method, path, nil)
		request.Header.Set("Accept", accept)
		api.ServeHTTP(w, request)
		return w
	}
	unknown := ask(http.MethodGet, "/nothing", "text/html").Body.String()

	for _, path := range []string{"/call%23SECRET", "/callSECRET", "/call/SECRET", "/call%2523SECRET/"} {
		page := ask(http.MethodGet, path, "text/html,*/*;q=0.8")
		if text := page.Body.String(); page.Code != http.StatusNotFound || !strings.Contains(text, "link is damaged") || strings.Contains(text, "SECRET") {
			t.Errorf("%s: %d %s", path, page.Code, text)
		}
		for _, w := range []*httptest.ResponseRecorder{ask(http.MethodGet, path, "*/*"), ask(http.MethodPost, path, "text/html")} {
			if w.Code != http.StatusNotFound || w.Body.String() != unknown {
				t.Errorf("%s, not from a browser: %d %s", path, w.Code, w.Body)
			}
		}
	}
}
