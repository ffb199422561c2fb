package httpapi_test

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
)

func hashOf(content string) string {
	sum := sha256.Sum256([]byte(content))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}

// A second file may come from a node of another release. So a page has none, or names it with its hash.
func TestPagesAreWhole(t *testing.T) {
	api := newTestAPI(nil)
	linked := regexp.MustCompile(`<(?:link rel="stylesheet" href|script[^>]* src)="(.+?)"`)

	for path, want := range map[string][]string{
		"/": nil, "/call": nil, "/dashboard": {"dashboard/hls.js"}, "/docs": {"docs/swagger-ui.css", "docs/swagger-ui-bundle.js"},
	} {
		page := fetch(api, path, "Accept", "text/html").Body.String()
		for _, found := range linked.FindAllStringSubmatch(page, -1) {
			if !slices.Contains(want, found[1]) {
				t.Errorf("%s loads %s", path, found[1])
			}
		}

		for _, file := range want {
			if !strings.Contains(page, hashOf(fetch(api, "/"+file).Body.String())) {
				t.Errorf("%s lacks the hash of %s", path, file)
			}
		}
	}
}

func TestPoliciesAllowOnlyOwnCode(t *testing.T) {
	api := newTestAPI(nil)
	const hashes = `( 'sha256-[\w+/]+=')+;`
	tokenRules := []string{"script-src 'self'" + hashes, "connect-src 'self' ws: wss:;"}

	for path, rules := range map[string][]string{
		"/call":      {"default-src 'none';", "script-src 'self'" + hashes, "style-src 'self'" + hashes},
		"/dashboard": tokenRules,
		"/docs":      tokenRules,
	} {
		page := fetch(api, path)
		policy := page.Header().Get("Content-Security-Policy")
		for _, rule := range rules {
			if !regexp.MustCompile(rule).MatchString(policy) {
				t.Errorf("%s: %s is not in %s", path, rule, policy)
			}
		}

		lastScript, _, _ := strings.Cut(page.Body.String()[strings.LastIndex(page.Body.String(), "\n<script"):], "</script>")
		_, code, _ := strings.Cut(lastScript, ">")
		if !strings.Contains(policy, hashOf(code)) {
			t.Errorf("%s may not run its script: %s", path, policy)
		}
	}
}

func TestPagesAreCompressedAndCached(t *testing.T) {
	api := newTestAPI(nil)
	for _, path := range []string{"/", "/call", "/dashboard", "/dashboard/hls.js", "/client.js", "/docs", "/docs/swagger-ui.css", "/openapi.json"} {
		get := func(encoding, cached string) *httptest.ResponseRecorder {
			w := fetch(api, path, "Accept", "text/html", "Accept-Encoding", encoding, "If-None-Match", cached)
			if h := w.Header(); !slices.Contains(h.Values("Vary"), "Accept-Encoding") || !strings.Contains(h.Get("Cache-Control"), "no-cache") {
				t.Errorf("%s: a cache may serve the wrong file: %v", path, h)
			}
			return w
		}

		plain, packed := get("gzip;q=0", ""), get("br, gzip", "")
		r, err := gzip.NewReader(packed.Body)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		unpacked, err := io.ReadAll(r)
		if err != nil || !bytes.Equal(unpacked, plain.Body.Bytes()) || packed.Header().Get("Content-Encoding") != "gzip" {
			t.Errorf("%s differs with gzip: %v, %v", path, err, packed.Header())
		}

		etag := packed.Header().Get("ETag")
		for _, cached := range []string{etag, "W/" + etag, `"older", ` + etag} {
			if w := get("gzip", cached); w.Code != http.StatusNotModified || w.Body.Len() > 0 {
				t.Errorf("%s, cached as %s: status %d", path, cached, w.Code)
			}
		}
		for _, cached := range []string{`"older"`, plain.Header().Get("ETag")} {
			if w := get("gzip", cached); w.Code != http.StatusOK {
				t.Errorf("%s, cached as %s: status %d", path, cached, w.Code)
			}
		}
	}
}

func TestCachedPageGetsANewPolicy(t *testing.T) {
	etag := fetch(newTestAPI(nil), "/call").Header().Get("ETag")
	framed := newTestAPI(func(o *httpapi.Options) { o.CallFrameOrigins = []string{"https://a.example"} })

	if w := fetch(newTestAPI(nil), "/call", "If-None-Match", etag); w.Code != http.StatusNotModified {
		t.Errorf("a node with the same policy: status %d", w.Code)
	}
	if w := fetch(framed, "/call", "If-None-Match", etag); w.Code != http.StatusOK {
		t.Errorf("a node with another policy: status %d", w.Code)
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
	if page.Code != http.StatusOK || len(links) != 2 {
		t.Fatalf("status %d: %s", page.Code, page.Body)
	}
	for _, link := range links {
		if w := get("/"+link[1], browser); w.Code != http.StatusOK {
			t.Errorf("%s: status %d", link[1], w.Code)
		}
	}
	unknown := get("/nothing", "application/json")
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

func TestUnknownPathsHaveANextStep(t *testing.T) {
	api := newTestAPI(nil)
	ask := func(method, path, accept string) *httptest.ResponseRecorder {
		w, request := httptest.NewRecorder(), httptest.NewRequest(method, path, nil)
		request.Header.Set("Accept", accept)
		api.ServeHTTP(w, request)
		return w
	}
	unknown := ask(http.MethodGet, "/nothing", "application/json").Body.String()

	const damaged, missing = "link is damaged", "no page at this address"
	for path, title := range map[string]string{
		"/call%23SECRET": damaged, "/callSECRET": damaged, "/call/SECRET": damaged, "/call%2523SECRET/": damaged,
		"/cal": missing, "/Call": missing, "/Call/SECRET": missing, "/dashboard/rooms": missing,
	} {
		page := ask(http.MethodGet, path, "text/html,*/*;q=0.8")
		if text := page.Body.String(); page.Code != http.StatusNotFound || !strings.Contains(text, title) || !strings.Contains(text, "ask your host") || strings.Contains(text, "SECRET") {
			t.Errorf("%s: %d %s", path, page.Code, text)
		}
		for _, w := range []*httptest.ResponseRecorder{ask(http.MethodGet, path, "*/*"), ask(http.MethodPost, path, "text/html")} {
			if w.Code != http.StatusNotFound || strings.Replace(w.Body.String(), `,"code":"bad-request"`, "", 1) != unknown {
				t.Errorf("%s, not from a browser: %d %s", path, w.Code, w.Body)
			}
		}
	}
}
