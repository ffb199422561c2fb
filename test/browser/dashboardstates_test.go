//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// look checks that a state fits a phone. With $FJORD_SHOTS it takes both sizes in both schemes.
func (v *visitor) look(state string) {
	v.t.Helper()
	schemes := []string{"light"}
	if os.Getenv("FJORD_SHOTS") != "" {
		schemes = []string{"dark", "light"}
	}
	for _, scheme := range schemes {
		v.shoot(state+"-phone-"+scheme, 390, 844, scheme)
		v.shoot(state+"-wide-"+scheme, 1280, 800, scheme)
	}
}

// activate goes to an element with the Tab key, and presses Enter.
func (v *visitor) activate(selector string) {
	v.t.Helper()
	v.until(selector+" is shown", fmt.Sprintf(`Boolean(document.querySelector(%q)?.checkVisibility())`, selector))
	v.script(`void (document.body.tabIndex = -1, document.body.focus(), document.body.removeAttribute("tabindex"))`)
	for range 40 {
		if v.script(fmt.Sprintf(`String(document.activeElement.matches(%q))`, selector)) == "true" {
			v.do("press", map[string]any{"key": "Enter"}, nil)
			return
		}
		v.do("press", map[string]any{"key": "Tab"}, nil)
	}
	v.t.Fatalf("the Tab key does not reach %s", selector)
}

func (v *visitor) enterText(selector, text string) {
	v.t.Helper()
	v.do("fill", map[string]any{"selector": selector, "text": text}, nil)
}

func TestDashboardShowsWhatItDoesNotKnow(t *testing.T) {
	eachBrowser(t, onlyChromium, func(t *testing.T, browser string) {
		c, resources := testkit.NewCluster(t), t.TempDir()
		c.Env["FJ_ROOM_ROUTING"] = "transparent"
		storeRecordings(t, resources, "Cafe-Q3-Q4")
		storeRecordings(t, resources, "other")
		a := c.Node(t, "a@localhost", "FJ_RESOURCES_BASE_PATH", playableRecording(t)).WaitUp(t)
		b := c.Node(t, "b@localhost", "FJ_DIST_NODES", "a@localhost", "FJ_RESOURCES_BASE_PATH", resources, "FJ_DRAIN_TIMEOUT", "1").WaitUp(t)
		testkit.WaitMesh(t, 10*time.Second, a, b)

		v := &visitor{openOn(t, browser, nil, a.API+"/call%23TOKEN"), "the operator"}
		v.says("main", "This link is damaged", "ask your host")
		v.look("damaged")
		v.load(a.API + "/Call#" + strings.Repeat("x", 40))
		v.until("a link leads to the call", `((a) => a.checkVisibility() && a.href === location.origin + "/call" + location.hash)(document.querySelector("#repaired"))`)
		v.signInAfterMistakes(a)
		v.searchRooms()
		v.turnPage(a)
		v.playRecording()
		v.searchReports()
		v.drainBoth(a, b)
		v.freeze(a, b)
		v.deleteWithout(b)
	})
}

func (v *visitor) signInAfterMistakes(node *testkit.Fjord) {
	proxy, failing := failOnce(v.t, node)
	failing.Store("/dashboard")
	v.load(proxy + "/dashboard")
	v.says("#loading", "a script has not loaded", "Try again")
	v.look("unloaded")
	v.activate("#loading a")
	testkit.Within(v.t, dashLimit, "the page loads again", paced(func() bool {
		shown, _ := v.bridge.ask("evaluate", map[string]any{"page": v.page, "code": `document.activeElement.id`}) // it fails during the navigation
		return string(shown) == `"token"`
	}))

	v.load(node.API + "/dashboard")
	v.enterText("#token", "devel’opment")
	v.activate("#login button")
	v.says("#fault", "curly quote", "’", "Copy the token again")
	v.look("token")
	v.enterText("#token", " “"+testkit.Token+"” ")
	v.activate("#login button")
	v.says("#verdict", "Both nodes are up.")
}

func (v *visitor) searchRooms() {
	v.activate(`#tabs [href="#rooms"]`)
	for _, said := range []string{"Room Cafe-Q3-Q4", "A room named Cafe-Q3-Q4 exists already. Search for it, or choose another name."} {
		v.enterText("#room-name", "Café Q3/Q4")
		v.activate("#create button")
		if text := v.says("#message", said); strings.Contains(text, "roomId") {
			v.t.Error(text)
		}
	}
	v.script(`document.querySelector("#message-close").click()`)

	v.enterText("#search", "Café Q3/Q4")
	v.says("#rooms-count", "1 found")
	v.look("search")

	v.activate(`[data-key^="invite "]`)
	v.says("#link-to-call", "/call#")
	v.look("invitation")
	v.until("Close is in view", `((button) => { const { x, y, width, height } = button.getBoundingClientRect();
		return document.elementFromPoint(x + width / 2, y + height - 2) === button; })(document.querySelector("#invitation button:not([id])"))`)
	v.activate("#invitation button:not([id])")
	v.agree()
	v.activate(`[data-key^="end "]`)
	v.until("the confirmation names the room", `confirmations.join().startsWith("End the room Cafe-Q3-Q4?")`)
	v.enterText("#search", "nowhere")
	v.says("#rooms", "No room matches")
	v.enterText("#search", "")
}

func (v *visitor) turnPage(node *testkit.Fjord) {
	for i := range 48 {
		node.MustPostRoom(v.t, fmt.Sprintf(`{"roomId":"team-weekly-%02d"}`, i))
	}
	node.MustPostRoom(v.t, `{"roomId":"weekly"}`)
	v.enterText("#search", "weekly")
	v.until("the exact match is first", `document.querySelector("#rooms h3")?.textContent === "weekly"`)

	v.click("Next")
	v.says("#rooms-pages", "25 to 48 of 49")
	v.until("the new page begins in view", `((top) => top > 0 && top < innerHeight / 2)(document.querySelector("#rooms").getBoundingClientRect().top)`)
}

// playableRecording is a data folder with a recording that lacks something.
func playableRecording(t *testing.T) (resources string) {
	resources = t.TempDir()
	for _, sample := range []string{"webm-1", "problem-1"} {
		files := os.DirFS(filepath.Join(testkit.Root(t), "testdata", "formats", sample))
		if err := os.CopyFS(filepath.Join(resources, "raw_recordings", "lesson", storedPart), files); err != nil {
			t.Fatal(err)
		}
	}
	return resources
}

func (v *visitor) playRecording() {
	v.activate(`#tabs [href="#recordings"]`)
	v.says("#local-recordings", "lesson", "15 Jun 2026", "finished, with a problem", "the recording was interrupted")
	v.says("#streams", "other", "until", "kB", "on b@localhost")
	v.look("recordings")
	v.accessible("recordings")

	v.enterText("#recordings-search", "Café Q3/Q4")
	v.until("the recordings of both kinds are filtered", `["#streams", "#local-recordings"].map((list) => document.querySelector(list).innerText)
		.every((text) => text.includes("Cafe-Q3-Q4") && !text.includes("other"))`)
	if title := v.says("#streams-title"); title != "Stored streams" {
		v.t.Errorf("another node's streams are under %q", title)
	}

	v.enterText("#recordings-search", "lesson")
	v.says("#streams", "No room matches")
	v.activate(`#local-recordings [data-key^="play /local-recording/lesson/"]`)
	v.until("the file plays", `((video) => video.currentTime > 0 && video.videoWidth > 0 && !video.muted)(document.querySelector("#player-video"))`)
	v.look("player")
	v.activate("#player button")
}

func (v *visitor) deleteWithout(node *testkit.Fjord) {
	node.Signal(v.t, syscall.SIGTERM)
	node.WaitExit(v.t, dashLimit)
	v.activate(`#tabs [href="#cluster"]`)
	v.says("#verdict", "1 of 2 nodes are up. b@localhost has stopped.")
	v.says("#problems", "its recordings and stored streams are unavailable")

	v.activate(`#tabs [href="#recordings"]`)
	v.activate(`#local-recordings [data-key^="delete "]`)
	v.says("#message.warn", "Deleted on a@localhost. b@localhost does not respond, and may still have a part")
	v.says("#local-recordings", "Nothing found on the remaining nodes.")
}

// poorCall gives the page the report of a call with losses, which loopback does not have.
const poorCall = `void (globalThis.fetch = ((send) => async (url, options) => {
	const at = new Date().toISOString();
	const quality = { timeToFirstMediaMs: 300, transport: "udp", uplink: { loss: 0.2 }, downlink: { loss: 0.01 }, roundTrip: { meanMs: 300, maxMs: 400 }, audio: null, video: null };
	quality.longestOutage = { at, durationMs: 10200, direction: "both" };
	quality.worstTenSeconds = { at, direction: "uplink", loss: 0.4 };
	quality.userAgent = "livekit-js/2.25.0 Mozilla/5.0 (Linux; Android 10) AppleWebKit/537.36 Chrome/140.0.0.0 Mobile Safari/537.36";
	const rating = { quality: "bad", figure: "jitter", value: 0.16, at };
	const qualityLimits = { loss: { fair: 0.03, bad: 0.1 }, roundTrip: { fair: 0.25, bad: 0.6 } };
	const participants = [{ identity: "Ana", quality, rating, connections: [{ peerId: "1", joinedAt: at, leftAt: at, reason: "left" }] }];
	if (/report.limit=20&search=(Les-son)?$/.test(url)) return Response.json({ data: { rooms: [{ roomId: "Les-son", roomName: "acme:<b>Maths</b>", endedAt: at, quality: "bad" }], missingNodes: [] } });
	if (url.endsWith("/Les-son/report")) return Response.json({ data: { calls: [{ startedAt: at, endedAt: at, participants }], qualityLimits } });
	return send(url, options);
})(fetch))`

func (v *visitor) searchReports() {
	v.script(poorCall)
	v.activate(`#tabs [href="#reports"]`)
	v.says("#reports-rooms", "a bad connection")
	v.activate("#reports-rooms button")
	v.until("the report has the focus", `document.activeElement.id === "report-title"`)
	v.says("#report", "20 %, bad", "300 ms, fair")
	v.says("#report li", "Ana", "had no connection for 10 s at ", " and lost 40 % of the sent packets in the 10 s from ",
		" and had 160 ms of jitter at ", ", using Chrome 140 on Android.")
	v.look("report")

	v.enterText("#reports-search", "nowhere")
	v.says("#reports-note", "No room matches")
	v.until("the other room's report is gone", `document.querySelector("#report-title").hidden && !document.querySelector("#report").innerText`)
	v.look("noreport")
	v.enterText("#reports-search", "Lés son")
	v.says("#report-title", "Calls in acme:<b>Maths</b>")
}

func (v *visitor) drainBoth(nodes ...*testkit.Fjord) {
	all := func(method, body string) {
		for _, n := range nodes {
			status, text, err := n.Do(method, "/drain", body)
			if err != nil || status >= http.StatusMultipleChoices {
				v.t.Fatalf("%s /drain: %d %s %v", method, status, text, err)
			}
		}
	}
	all(http.MethodPost, `{"stay":true}`)
	v.activate(`#tabs [href="#cluster"]`)
	v.says("#problems", "No node accepts new rooms", "fjord drain --undo --node=a@localhost --port=")
	v.activate(`[data-key="drain b@localhost"] summary`)
	v.says("#nodes [open]", "fjord drain --stay --wait --node=b@localhost --port="+nodes[1].API[strings.LastIndex(nodes[1].API, ":")+1:])
	v.activate("#nodes [open] button")
	v.says("#said", "Copied.")
	v.look("drained")
	v.script(`void (document.querySelector("#message-close").click(), document.querySelector("#nodes [open]").open = false)`)
	all(http.MethodDelete, "")
}

func (v *visitor) freeze(asked, frozen *testkit.Fjord) {
	frozen.Signal(v.t, syscall.SIGSTOP)
	defer frozen.Signal(v.t, syscall.SIGCONT)
	const problem = "b@localhost is connected, but does not respond."

	address, _ := url.Parse(asked.API) // the node has been reached there
	for flag, want := range map[string]string{"": "warning: ", "--peers": "error: "} {
		check := testkit.Start(v.t, testkit.Command{
			Path: testkit.Binary(v.t), Args: strings.Fields("check " + flag), Env: []string{"FJ_PORT=" + address.Port(), "FJ_SERVER_API_TOKEN=" + testkit.Token},
		})
		defer func() {
			status := check.WaitExit(v.t, dashLimit)
			if !strings.Contains(check.Log(), want+problem) || (status == 0) != (flag == "") {
				v.t.Errorf("fjord check %s: status %d: %s", flag, status, check.Log())
			}
		}()
	}

	v.says("#verdict", "1 of 2 nodes are up.")
	v.says("#problems", problem)
	v.says("#peers-missing", "Peers of b@localhost may be missing")
	v.says("#graphs-missing", "b@localhost")
	v.look("frozen")
	v.activate(`#tabs [href="#rooms"]`)
	v.says("#rooms-missing", "Rooms of b@localhost may be missing")
	v.look("frozenrooms")
	v.activate(`#tabs [href="#recordings"]`)
	v.says("#streams-section", "Streams of b@localhost may be missing")
	v.says("#local-recordings-section", "Recordings of b@localhost may be missing")
}
