//go:build e2e

package browser

import (
	"fmt"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// embeddingSite serves the frame and the script of the manual. It notes every message in `received`.
func embeddingSite(t *testing.T, link *string) string {
	guide, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/embed.md"))
	if err != nil {
		t.Fatal(err)
	}
	markup := regexp.MustCompile(`(?s)<iframe src.*?</iframe>|<script>.*?</script>`).FindAllString(string(guide), -1)

	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		origin, _, _ := strings.Cut(*link, "/call")
		fill := strings.NewReplacer("https://call.example.com/call#INVITATION", *link, "https://call.example.com", origin)
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = fmt.Fprint(w, `<!doctype html><link rel="icon" href="data:,"><body>
			<script>received = []; addEventListener("message", ({ data }) => received.push(data))</script>`, fill.Replace(strings.Join(markup, "")))
	}))
	t.Cleanup(site.Close)
	return strings.Replace(site.URL, "127.0.0.1", "shop.clinic.localhost", 1)
}

func (v *visitor) frame() *visitor {
	v.t.Helper()
	inner := &dashboard{t: v.t, bridge: v.bridge}
	v.do("frame", map[string]any{"selector": "iframe"}, &inner.page)
	return &visitor{inner, v.name}
}

func (v *visitor) hasReceived(messages ...string) {
	v.t.Helper()
	want := "[" + strings.ReplaceAll(strings.Join(messages, ","), `{`, `{"source":"fjord",`) + "]"
	v.until("the site has got "+want, fmt.Sprintf(`JSON.stringify(received) === %q`, want))
}

func TestSiteEmbedsABrandedCall(t *testing.T) {
	overlap(t, light)
	logo, err := os.Create(filepath.Join(t.TempDir(), "logo.png"))
	if err != nil || png.Encode(logo, image.NewGray(image.Rect(0, 0, 90, 30))) != nil || logo.Close() != nil {
		t.Fatal(err)
	}

	var link string
	site := embeddingSite(t, &link)
	node := callNode(t, "FJ_CALL_FRAME_ORIGINS", "http://*.clinic.localhost:*", "FJ_CALL_TITLE", "Clínica <Sol>", "FJ_CALL_ACCENT_COLOR", "#fc0", "FJ_CALL_LOGO_PATH", logo.Name())
	_, hostLink := callLink(t, node, `{"roomId":"visit-7"}`, `{"host":true}`)
	host := (&visitor{openDashboard(t, hostLink), "Host"}).knock()
	host.says("#room", "Clínica <Sol>")
	link = node.API + "/call?lang=es#" + host.script("fjordPage.info().guestInvitation")

	outer := host.visit("Ana", site, 800, 700)
	ana := outer.frame()
	ana.says("#lobby", "Clínica <Sol>", "Unirse a la llamada")
	ana.until("the page has the brand, and not the room's id", `document.title === "Clínica <Sol>" && !document.body.innerText.includes("visit-7") &&
		document.querySelector("#lobby-logo").naturalWidth === 90 && getComputedStyle(document.querySelector("#enter")).backgroundColor !== "rgb(11, 87, 164)"`)
	host.accessible("a branded call")

	const joined = `{"type":"joined","room":"visit-7"}`
	ana.knock()
	outer.hasReceived(joined)
	ana.script(`void postMessage({ type: "leave" }, "*")`) // only the site counts
	ana.click("Salir")
	outer.says("body", "Thank you")
	outer.hasReceived(joined, `{"type":"left","room":"visit-7","reason":"left"}`)

	outer.do("reload", map[string]any{}, nil)
	outer.frame().knock()
	outer.hasReceived(joined)
	outer.script(`void hangUp()`)
	outer.hasReceived(joined, `{"type":"left","room":"visit-7","reason":"left"}`)
	host.says("#status", "No other participant")

	outer.do("reload", map[string]any{}, nil)
	outer.frame().knock()
	outer.hasReceived(joined)
	host.click("Host tools")
	host.click("End for everyone")
	host.click("End the call")
	outer.hasReceived(joined, `{"type":"ended","room":"visit-7"}`, `{"type":"left","room":"visit-7","reason":"ended"}`)
}
