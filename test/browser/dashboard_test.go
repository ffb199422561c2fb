//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// dashLimit is what a page may take to show something on a quiet machine.
const dashLimit = 30 * time.Second

// dashboard is a page with the dashboard of a node.
type dashboard struct {
	t      *testing.T
	bridge *bridge
	page   int
}

// openDashboard starts a browser for it: it needs other requests than the
// pages of the SDKs.
func openDashboard(t *testing.T, url string) *dashboard {
	t.Helper()
	return openOn(t, "chromium", nil, url)
}

// openOn is openDashboard with a browser by name, on another machine or on this one (nil).
func openOn(t *testing.T, browser string, host *testkit.Host, url string) *dashboard {
	t.Helper()
	if browser == firefox.browser && host == nil { // it takes seconds of CPU time to start
		return theBridge(t, browser, "dashboard.mjs").openURL(t, url, 1280, 900)
	}
	b := startBridge(t, browser, "dashboard.mjs", host)
	t.Cleanup(b.close)
	return b.openURL(t, url, 1280, 900)
}

// openURL opens a page that shares no storage with others. A test that fails shows its console.
func (b *bridge) openURL(t *testing.T, url string, width, height int) *dashboard {
	t.Helper()
	return b.openWith(t, map[string]any{"url": url, "width": width, "height": height})
}

// openWith takes the options of open in dashboard.mjs.
func (b *bridge) openWith(t *testing.T, options map[string]any) *dashboard {
	t.Helper()
	d, url := &dashboard{t: t, bridge: b}, fmt.Sprint(options["url"])
	d.do("open", options, &d.page)
	t.Cleanup(func() {
		b.checkRecoveries(t, d.page, url)
		if t.Failed() {
			b.logConsole(t, d.page, url)
		}
		if _, err := b.ask("close", map[string]any{"page": d.page}); err != nil {
			t.Errorf("%s: %v", url, err)
		}
	})
	return d
}

// do sends a request; result may be nil.
func (d *dashboard) do(op string, fields map[string]any, result any) {
	d.t.Helper()
	if d.page != 0 {
		fields["page"] = d.page
	}
	answer, err := d.bridge.ask(op, fields)
	if err == nil && result != nil {
		err = json.Unmarshal(answer, result)
	}
	if err != nil {
		d.t.Fatalf("dashboard: %s %v: %v", op, fields, err)
	}
}

// close closes the page before the test ends, so that it takes no more CPU time.
func (d *dashboard) close() { d.do("close", map[string]any{}, nil) }

func (d *dashboard) click(name string) { d.do("click", map[string]any{"name": name}, nil) }

// agree accepts the page's confirmation dialogs from now on, and lists their texts in its variable confirmations.
func (d *dashboard) agree() {
	d.t.Helper()
	d.do("evaluate", map[string]any{"code": `void (globalThis.confirmations = [], globalThis.confirm = (text) => confirmations.push(text) > 0)`}, nil)
}

// says polls the text of an element until it has all of these.
func (d *dashboard) says(selector string, parts ...string) string {
	d.t.Helper()
	var text string
	ok := func() bool {
		d.do("evaluate", map[string]any{"code": `((e) => e?.checkVisibility() ? e.innerText : "")(document.querySelector("` + selector + `"))`}, &text)
		for _, p := range parts {
			if !strings.Contains(text, p) {
				return false
			}
		}
		return true
	}
	start := time.Now()
	for !ok() {
		if time.Since(start) > testkit.Slack*dashLimit {
			d.t.Fatalf("%s says %q, want %q in it", selector, text, parts)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return text
}

// shoot checks that nothing is wider than a window of that size, and takes a screenshot
// if $FJORD_SHOTS names a folder for them.
func (d *dashboard) shoot(name string, width, height int, scheme string) {
	d.t.Helper()
	request := map[string]any{"width": width, "height": height, "scheme": scheme}
	if folder := os.Getenv("FJORD_SHOTS"); folder != "" {
		request["path"] = filepath.Join(folder, name+".png")
	}
	d.do("shoot", request, nil)
	var wide int
	d.do("evaluate", map[string]any{"code": "document.documentElement.scrollWidth - document.documentElement.clientWidth"}, &wide)
	if wide > 0 {
		d.t.Errorf("%s: the page is %d pixels wider than the window of %d", name, wide, width)
	}
}

// TestDashboard: the token is asked for, nodes and rooms are shown, a room is
// made and says where it landed, and two peers of the page see each other.
func TestDashboard(t *testing.T) { eachBrowser(t, onlyChromium, useDashboard) }

func useDashboard(t *testing.T, browser string) {
	c := testkit.NewCluster(t)
	c.Env["FJ_WEBRTC_TURN_IP"], c.Env["FJ_WEBRTC_TURN_LISTEN_IP"] = "127.0.0.1", "127.0.0.1"
	a := c.Node(t, "a@localhost").WaitUp(t)
	b := c.Node(t, "b@localhost", "FJ_DIST_NODES", "a@localhost").WaitUp(t)
	testkit.WaitMesh(t, 10*time.Second, a, b)

	d := openOn(t, browser, nil, a.API+"/dashboard")
	d.fill("wrong")
	d.says("#fault", "Invalid token")
	d.shoot("token", 1280, 900, "light")
	d.fill(testkit.Token)
	d.says("#verdict", "Both nodes are up.")
	d.says("#nodes", "a@localhost (this node)", "b@localhost", "up")
	d.click("Cordon b@localhost")
	d.says("#nodes", "cordoned")
	d.click("Cordon a@localhost")
	d.says("#said", "no other node accepts new rooms")
	d.click("Undo cordon b@localhost")
	d.says("#said", "b@localhost gets new rooms again.")
	d.says("#paths", "a@localhost → b@localhost: RTT ")
	d.says("#link", "live")
	d.says("#peers-none", "No peers.")

	d.part("rooms")
	d.says("#rooms", "No rooms yet")
	d.do("fill", map[string]any{"selector": "#room-name", "text": " Téam / standup "}, nil)
	d.click("Create a room")
	landed := d.says("#said", "Room Team-standup is on ")
	if !strings.Contains(landed, strings.TrimPrefix(a.API, "http://")) && !strings.Contains(landed, strings.TrimPrefix(b.API, "http://")) {
		t.Errorf("landed nowhere: %s", landed)
	}
	d.shoot("room", 390, 844, "light")
	d.keyboard("Create a room")
	d.click("Add a peer here") // which opens the part with the peers of this page
	d.says("#here", "joined")
	d.click("Add a peer here")
	d.decodes(2)
	d.says("#here", "kbit/s up", "kbit/s down")
	d.shoot("test-peers", 1280, 900, "light")
	d.part("rooms")
	d.says("#rooms", "connected", "video", "audio")
	testkit.Within(t, dashLimit, "the bitrates of four tracks are shown", func() bool {
		return strings.Count(d.says("#rooms"), "kbit/s") == 4
	})
	d.shoot("rooms", 1280, 900, "dark")

	d.part("cluster")
	d.says("#peers", "good", "peer ", "1 large", "UDP", "kbit/s")
	d.says("#graphs", "Peers", "Mbit/s", "Packet loss", "CPU")
	d.shoot("wide-light", 1280, 900, "light")
	d.shoot("wide-dark", 1280, 900, "dark")
	d.shoot("phone-light", 390, 844, "light")
	d.shoot("phone-dark", 390, 844, "dark")

	d.part("rooms")
	d.says("#rooms", "Worst connection: good")
	d.moderate()
	d.click("Invite")
	d.says("#link-to-call", "/call#")
	var scanned, link string
	d.do("evaluate", map[string]any{"code": `document.querySelector("#link-to-call").href`}, &link)
	d.do("scan", map[string]any{"selector": "#qr"}, &scanned)
	if !strings.Contains(link, "/call#") || scanned != link {
		t.Errorf("the link is %q, its QR code %q", link, scanned)
	}
	d.shoot("invite", 390, 844, "light")
	d.click("Close")
	guest := d.visit("guest", link, 390, 844)
	if strings.Contains(guest.says("#lobby", "Join the call", "Team-standup"), "host") {
		t.Error("the guests' link is a host's")
	}
	guest.close()
	d.do("evaluate", map[string]any{"code": `document.querySelector("#link-for-host").href`}, &link)
	host := d.visit("host", link, 390, 844)
	host.says("#lobby", "You are a host")
	host.close()

	d.part("test-peers")
	d.click("Leave")
	d.part("notifications")
	d.says("#events", "room created", "peer disconnected")
	d.part("rooms")
	d.agree()
	d.click("End the room")
	d.says("#rooms", "No rooms yet")
	if status, rooms, err := a.Do(http.MethodGet, "/room", ""); err != nil || status != http.StatusOK || rooms != `{"data":[]}` {
		t.Errorf("%d %s %v", status, rooms, err)
	}
	d.retryWebhooks(b)
	// 409 is the refused cordon. This comes before the page starts again: Firefox complains of a websocket that is being opened then.
	d.quiet("409")
	d.click("Sign out")
	d.says("#login", "API token")
}

// retryWebhooks clicks while the receiver still fails, so that no automatic retry can remove the button.
func (d *dashboard) retryWebhooks(node *testkit.Fjord) {
	d.t.Helper()
	var attempts atomic.Int32
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		attempts.Add(1)
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	d.t.Cleanup(receiver.Close)
	node.MustPostRoom(d.t, `{"roomId":"hooked","webhookUrl":"`+receiver.URL+`/hook"}`)
	d.part("cluster")
	d.says("#backlogs", receiver.URL, "1 webhook waiting on ", "Last error", "503", "Room hooked")
	before := attempts.Load()
	d.click("Retry now: " + receiver.URL)
	d.says("#said", "Retrying 1 webhook to "+receiver.URL)
	testkit.Within(d.t, dashLimit, "the receiver gets another attempt", func() bool { return attempts.Load() > before })
	d.shoot("backlog", 390, 844, "light")
	d.click("Give up: the webhooks of the room hooked that wait for " + receiver.URL)
	d.says("#said", "Gave up 1 webhook to "+receiver.URL)
}

// moderate presses the buttons at a peer that sends the test picture.
func (d *dashboard) moderate() {
	d.t.Helper()
	d.click("Mute audio")
	d.says("#rooms", "muted by the host", "Unmute audio")
	d.do("evaluate", map[string]any{"code": `(() => {
		globalThis.prompt = () => "Quiet, <b>please</b>";
		document.querySelector("#rooms details").open = true;
		document.querySelector("[data-key^=publishVideo]").click();
	})()`}, nil)
	d.says("#rooms", "may speak", "may not use a camera", "may not share a screen")
	d.shoot("moderation", 390, 844, "light")
	d.click("Send a message")
	d.part("test-peers")
	d.says("#here", `got a message: "Quiet, <b>please</b>"`)
	d.part("rooms")
}

func (d *dashboard) fill(token string) {
	d.do("fill", map[string]any{"selector": "#token", "text": token}, nil)
	d.click("Open")
}

// part opens a part of the dashboard by its name in the address.
func (d *dashboard) part(name string) {
	d.t.Helper()
	d.do("evaluate", map[string]any{"code": `location.hash = "` + name + `"`}, nil)
}

// decodes waits until n pictures of other peers move.
func (d *dashboard) decodes(n int) {
	d.t.Helper()
	const frames = `[...document.querySelectorAll("#here video:not([data-local])")].map(` + framesOf + `)`
	var counts []int
	start := time.Now()
	for moving := 0; moving < n; {
		if time.Since(start) > testkit.Slack*dashLimit {
			d.t.Fatalf("frames of the pictures: %v, want %d that move", counts, n)
		}
		time.Sleep(200 * time.Millisecond)
		d.do("evaluate", map[string]any{"code": frames}, &counts)
		moving = 0
		for _, frames := range counts {
			if frames >= 10 {
				moving++
			}
		}
	}
}

// keyboard walks through the page from its top with the Tab key: a button is
// reached and shows it, and pictures, which do nothing, are left out.
func (d *dashboard) keyboard(button string) {
	d.t.Helper()
	d.do("evaluate", map[string]any{"code": `(() => { document.body.tabIndex = -1; document.body.focus(); document.body.removeAttribute("tabindex"); })()`}, nil)
	var seen []string
	for range 14 {
		d.do("press", map[string]any{"key": "Tab"}, nil)
		var at string
		d.do("evaluate", map[string]any{"code": `(() => { const e = document.activeElement;
			return e.tagName + " " + (e.tagName === "BUTTON" ? e.textContent : e.id) + " " + getComputedStyle(e).outlineStyle; })()`}, &at)
		seen = append(seen, at)
	}
	if all := strings.Join(seen, "\n"); !strings.Contains(all, "BUTTON "+button+" solid") || strings.Contains(all, "VIDEO") {
		d.t.Errorf("the Tab key goes to\n%s", all)
	}
}

// quiet checks that the console has no errors but that of the wrong token, and of the other expected statuses.
func (d *dashboard) quiet(statuses ...string) {
	d.t.Helper()
	var lines []string
	d.do("console", map[string]any{}, &lines)
	for _, line := range lines {
		expected := slices.ContainsFunc(append(statuses, "401"), func(status string) bool { return strings.Contains(line, status) })
		if !expected && (strings.HasPrefix(line, "error") || strings.HasPrefix(line, "uncaught")) {
			d.t.Error(line)
		}
	}
}
