package httpapi

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/assets"
	"github.com/fjord-media/fjord/internal/base/lazy"
)

// page is a file that is served to anybody: what it shows is asked for with
// the API token, or an invitation.
type page struct{ path, file, kind string }

func pages() []page {
	const html, script, style = "text/html; charset=utf-8", "text/javascript; charset=utf-8", "text/css; charset=utf-8"
	list := []page{
		{"/openapi.json", "openapi.json", jsonType},
		{"/docs", "docs.html", html},
		{"/docs/start.js", "start.js", script},
		{"/docs/swagger-ui.css", "swagger/swagger-ui.css.gz", style},
		{"/docs/swagger-ui-bundle.js", "swagger/swagger-ui-bundle.js.gz", script},
		{"/dashboard", "dashboard/index.html", html},
		{"/dashboard/hls.js", "hls/hls.light.min.js.gz", script},
		{"/dashboard/uqr.js", "qr/uqr.js", script},
		{"/client.js", "client/fjord.js", script},
		{"/call", "call/index.html", html},
	}
	for _, sheet := range []string{"host", "style", "room", "stage"} {
		list = append(list, page{"/call/" + sheet + ".css", "call/" + sheet + ".css", style})
	}
	for _, module := range []string{
		"app", "attendees", "audio", "chat", "connection", "controls", "devices", "elements", "errors", "host", "invitation", "level", "lobby", "notices", "pages", "panels",
		"confirm", "links", "node", "outdated", "participants", "picker", "recordings", "rows", "session", "shortcuts", "stage", "tiles", "visits", "wakelock",
	} {
		list = append(list, page{"/call/" + module + ".js", "call/" + module + ".js", script})
	}
	for _, sheet := range []string{"style", "cluster", "rooms", "reports"} {
		list = append(list, page{"/dashboard/" + sheet + ".css", "dashboard/" + sheet + ".css", style})
	}
	for _, module := range []string{
		"app", "backlogs", "chart", "cluster", "components", "events", "format", "graphs", "history", "invite", "links", "localrecordings", "nodes",
		"pager", "paths", "peers", "peertable", "poll", "rates", "recordings", "reports", "roomcard", "rooms", "search", "session", "tabs", "testpeers", "trunks", "verdict", "view",
	} {
		list = append(list, page{"/dashboard/" + module + ".js", "dashboard/" + module + ".js", script})
	}
	for _, user := range []string{"/dashboard/", "/call/"} {
		list = append(list, page{user + "base.css", "client/base.css", style})
		for _, module := range []string{"api.js", "dom.js", "fjord.js", "media.js", "peer.js", "storage.js", "wire.js"} {
			list = append(list, page{user + module, "client/" + module, script})
		}
	}
	return list
}

// pagePolicy is that of pages that have the API token: requests go to this node only. The
// peers of the dashboard connect to the node that holds the room, whichever that is.
const pagePolicy = "default-src 'self'; connect-src 'self' ws: wss:; img-src 'self' data:; media-src 'self' blob:; style-src 'self' 'unsafe-inline'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"

// callPolicy is that of the call page, which shows what strangers say. Peers
// connect to the node that holds the room, whichever that is. With otherHosts, the page's
// requests follow its websocket to nodes that may not have existed when it was loaded.
func callPolicy(frameOrigins []string, otherHosts bool) string {
	connect := "'self' ws: wss:"
	if otherHosts {
		connect += " https:"
	}

	return "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src " + connect + "; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors " + cmp.Or(strings.Join(frameOrigins, " "), "'none'")
}

// pageRoutes serves the pages. All answers share a file's bytes: anybody may ask for
// a page any number of times, and take none of it.
func (a *api) pageRoutes(r gin.IRoutes) {
	r.GET("/", a.frontPage)
	for _, p := range pages() {
		packed := lazy.Values(func() ([]byte, error) { return assets.Read(p.file) })
		plain := packed
		if p.packed() {
			plain = lazy.Values(func() ([]byte, error) { return unzip(packed) })
		}
		if p.file == "openapi.json" {
			plain = lazy.Values(func() ([]byte, error) { return openAPI(a.Release) })
		}
		policy := pagePolicy
		if p.path == "/call" {
			policy = callPolicy(a.frameOrigins, a.Sockets != nil && a.Sockets.AnnouncesHosts)
		}
		r.GET(p.path, func(c *gin.Context) {
			if err := p.serve(c, policy, packed, plain); err != nil {
				a.errors.internalError(c, err)
			}
		})
	}
}

// frontPage shows browsers at / where to go. Other clients get Fishjam's 404.
func (a *api) frontPage(c *gin.Context) {
	a.pageOrNotFound(c, http.StatusOK, "index.html")
}

// noRoute explains a damaged invitation to browsers: mail programs and messengers escape its # or drop it.
func (a *api) noRoute(c *gin.Context) {
	if c.Request.Method == http.MethodGet && strings.HasPrefix(c.Request.URL.Path, "/call") {
		a.pageOrNotFound(c, http.StatusNotFound, "damaged.html")
		return
	}
	notFound(c)
}

// pageOrNotFound responds to a browser with a page, and to other clients with the API's 404.
func (a *api) pageOrNotFound(c *gin.Context, status int, file string) {
	c.Writer.Header().Add("Vary", "Accept")
	accept := strings.ToLower(strings.Join(c.Request.Header.Values("Accept"), ","))
	if !strings.Contains(accept, "text/html") || strings.Contains(accept, "application/json") {
		notFound(c)
		return
	}

	content, err := assets.Read(file)
	if err != nil {
		a.errors.internalError(c, err)
		return
	}
	writePage(c, status, "text/html; charset=utf-8", pagePolicy, content)
}

// openAPI is the OpenAPI document with this node's version in place of the file's 0.0.0.
func openAPI(release string) ([]byte, error) {
	document, err := assets.Read("openapi.json")
	if err != nil || release == "" {
		return document, err
	}
	version, err := json.Marshal(release)
	return bytes.Replace(document, []byte(`"0.0.0"`), version, 1), err
}

// packed says whether the file is compressed with gzip.
func (p page) packed() bool { return strings.HasSuffix(p.file, ".gz") }

func (p page) serve(c *gin.Context, policy string, packed, plain func() ([]byte, error)) error {
	if asked, query, _ := strings.Cut(c.Request.RequestURI, "?"); strings.HasSuffix(asked, "/") {
		// A page's addresses are relative, to work below any path of a proxy.
		to := url.URL{Path: ".." + p.path, RawQuery: query}
		c.Header("Location", to.String())
		c.Status(http.StatusFound)
		return nil
	}
	read := plain
	if p.packed() {
		c.Header("Vary", "Accept-Encoding")
		if strings.Contains(c.GetHeader("Accept-Encoding"), "gzip") {
			c.Header("Content-Encoding", "gzip")
			read = packed
		}
	}
	content, err := read()
	if err != nil {
		return fmt.Errorf("read page: %w", err)
	}
	if p.path == "/call" {
		c.Header("Referrer-Policy", "no-referrer")
	}
	writePage(c, http.StatusOK, p.kind, policy, content)
	return nil
}

func writePage(c *gin.Context, status int, kind, policy string, content []byte) {
	c.Header("Content-Security-Policy", policy)
	c.Header("X-Content-Type-Options", "nosniff")
	c.Header("Cache-Control", "no-cache")
	c.Data(status, kind, content)
}

func unzip(packed func() ([]byte, error)) ([]byte, error) {
	b, err := packed()
	if err != nil {
		return nil, err
	}
	r, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
