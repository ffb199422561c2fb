//go:build e2e

package browser

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// A listed site embeds a call with the manual's iframe. Other sites cannot, and no site can embed the dashboard.
//
//fjord:soak a further test of the call page
func TestEmbeddedCall(t *testing.T) {
	overlap(t, heavy)
	guide, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/embed.md"))
	if err != nil {
		t.Fatal(err)
	}
	iframe := string(regexp.MustCompile(`(?s)<iframe src.*?</iframe>`).Find(guide))
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`<!doctype html><link rel="icon" href="data:,"><body>`))
	}))
	t.Cleanup(site.Close)
	listed := strings.Replace(site.URL, "127.0.0.1", "shop.localhost", 1)
	_, link := callLink(t, callNode(t, "FJ_CALL_FRAME_ORIGINS", strings.TrimPrefix(listed, "http://")+"/"), "", "")
	ben := &visitor{openDashboard(t, link), "Ben"}
	embed := func(page, markup, src string) *visitor {
		outer := ben.visit("Ana", page, 800, 700)
		outer.do("evaluate", map[string]any{"code": "document.body.innerHTML = `" + strings.Replace(markup, "https://call.example.com/call#INVITATION", src, 1) + "`"}, nil)
		inner := &dashboard{t: t, bridge: outer.bridge}
		outer.do("frame", map[string]any{"selector": "iframe"}, &inner.page)
		return &visitor{inner, "Ana"}
	}

	address, _, _ := strings.Cut(link, "/call#")
	for page, src := range map[string]string{site.URL: link, listed: address + "/dashboard"} {
		refused := embed(page, iframe, src)
		testkit.Within(t, dashLimit, page+" cannot embed "+src, paced(func() bool {
			var lines []string
			refused.do("console", map[string]any{}, &lines)
			return slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, "frame-ancestors") })
		}))
	}
	embed(listed, strings.Replace(iframe, "allow=", "data-allow=", 1), link).says("#device-trouble", "The site that embeds this call", "microphone or camera")

	ana := embed(listed, iframe, link)
	ana.join("camera")
	ben.join("camera")
	ben.sees("Ana")
	ben.hears("Ana")
	ana.sees("Ben")
	ana.hears("Ben")
	ana.click("Copy link")
	ana.says("#status", "The link is copied")
	ana.click("Share screen")
	ben.sees("Ana’s screen")
	ana.quiet()
}
