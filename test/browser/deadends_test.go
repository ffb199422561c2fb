//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// failOnce is a proxy that fails the next request for the path that it is given. A page ends inside its script.
func failOnce(t *testing.T, node *testkit.Fjord) (address string, path *atomic.Value) {
	api, err := url.Parse(node.API)
	if err != nil {
		t.Fatal(err)
	}

	path, forward := new(atomic.Value), httputil.NewSingleHostReverseProxy(api)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !path.CompareAndSwap(r.URL.Path, ""):
			forward.ServeHTTP(w, r)
		case r.Method == http.MethodGet:
			_, page, _ := node.Do(r.Method, r.URL.Path, "") // without it, the test misses its text
			fmt.Fprint(w, page[:len(page)/2])
		default:
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL, path
}

// tryAgain waits for the new document. An evaluation fails while the page navigates.
func (v *visitor) tryAgain() {
	v.t.Helper()
	v.script(`void (globalThis.isOld = true)`)
	v.pressKey("Try again")

	testkit.Within(v.t, dashLimit, "the page reloads", paced(func() bool {
		answer, err := v.bridge.ask("evaluate", map[string]any{"page": v.page, "code": "!globalThis.isOld"})
		return err == nil && string(answer) == "true"
	}))
}

func TestCallPageNamesTheNextStep(t *testing.T) {
	overlap(t, heavy)
	eachBrowser(t, onlyChromium, func(t *testing.T, browser string) {
		node := callNode(t, "FJ_CHECK_ORIGIN", "false", "FJ_RESOURCES_BASE_PATH", t.TempDir(), "FJ_MIN_FREE_DISK", "0")
		hostLink, guestLink, viewerLink := linksOf(t, node, "clinic")
		ana := (&visitor{openOn(t, browser, nil, hostLink), "Ana"}).listens()
		ana.reload().says("#lobby-microphone", "Unmute") // as "Join to listen" has left it
		ana.says("#lobby-camera", "Start video")
		ana.listens().pressKey("Host tools")

		vic := ana.visit("Vic", viewerLink, 800, 600).listens()
		ana.says("#status", "1 viewer is watching")
		vic.pressKey("Leave")
		vic.says("#lobby-title", "You have left the call")
		vic.looks("left")
		vic.close()

		proxy, failing := failOnce(t, node)
		failing.Store("/call")
		ben := ana.visit("Ben", proxy+guestLink[strings.Index(guestLink, "/call#"):], 800, 600)
		ben.says("#closed-reason", "has not loaded")
		ben.looks("not-loaded")
		failing.Store("/call/info")
		ben.tryAgain()
		ben.says("#closed-reason", "cannot be reached")
		ben.tryAgain()

		lockHasItsAdvice(ana, ben)
		waitingHasItsAdvice(ana, ben)
	})
}

func lockHasItsAdvice(ana, ben *visitor) {
	ana.script(`document.querySelector("#host-locked").click()`)
	ben.says("#lobby-restricted", "locked")
	ben.knock().says("#trouble", "Ask them to unlock it")
	ben.looks("locked")

	ana.script(`document.querySelector("#host-waitingRoom").click()`)
	ana.script(`document.querySelector("#host-locked").click()`)
	ben.says("#trouble", "no longer locked")
	ben.says("#lobby-restricted", "wait until a host admits")
}

func waitingHasItsAdvice(ana, ben *visitor) {
	ben.pressKey("Join")
	ben.says("#lobby-title", "waiting room")
	ben.until("a key stops the waiting", `document.activeElement.id === "stop-waiting"`)
	ben.looks("waiting")
	ana.says("#waiting-list", "Ben")
	ana.pressKey("Record") // its notice widens the header
	ana.says("#recorded", "being recorded")
	for _, width := range []int{820, 1000} {
		ana.shoot(fmt.Sprint("call-header-", width), width, 600, "light")
	}
	ben.reload()
	ana.until("a guest who has closed the page is unlisted", `document.querySelector("#host-waiting").hidden`)

	ben.knock()
	ana.says("#waiting-list", "Ben")
	ana.pressKey("End for everyone")
	ana.pressKey("End the call")
	ana.says("#trouble", "begin the next one")
	ana.listens()
	ana.script(`document.querySelector("#host").hidden && document.querySelector("#show-host").click()`)
	ana.says("#waiting-list", "Ben") // early for the next meeting
	ben.says("#lobby-title", "waiting room")
}

// studio gives a page a loud microphone and a busy one. It counts the chimes, and lists the tracks of devices.
const studio = `() => {
	Object.assign(globalThis, { chimes: 0, captured: [] });
	const { start } = OscillatorNode.prototype;
	OscillatorNode.prototype.start = function () {
		chimes++;
		start.call(this);
	};

	const { clone } = MediaStreamTrack.prototype;
	MediaStreamTrack.prototype.clone = function () {
		return captured[captured.push(clone.call(this)) - 1];
	};

	const { getUserMedia } = MediaDevices.prototype;
	MediaDevices.prototype.getUserMedia = async function (constraints) {
		if (constraints.audio?.deviceId?.exact === "busy") throw new DOMException("in use", "NotReadableError");
		const stream = constraints.video ? await getUserMedia.call(this, { video: constraints.video }) : new MediaStream();
		if (constraints.audio) {
			const context = new AudioContext();
			const [tone, output] = [context.createOscillator(), context.createMediaStreamDestination()];
			tone.connect(output);
			start.call(tone);
			stream.addTrack(Object.assign(output.stream.getTracks()[0], { getSettings: () => ({ deviceId: "loud" }) }));
		}
		captured.push(...stream.getTracks());
		return stream;
	};
}`

func TestCallPageAssistsItsParticipants(t *testing.T) {
	overlap(t, heavy)
	eachBrowser(t, onlyChromium, func(t *testing.T, browser string) {
		hostLink, guestLink, _ := linksOf(t, callNode(t), "standup")
		ana := &visitor{openOn(t, browser, nil, hostLink), "Ana"}
		ben := &visitor{ana.bridge.openWith(t, map[string]any{"url": guestLink, "width": 800, "height": 600, "script": studio}), "Ben"}
		ben.join("camera")
		ana.join("synthetic")

		ben.says("#arrival", "Ana has joined")
		ben.until("one chime has played", "chimes === 1")
		ben.looks("arrival")
		ana.until("those who were here are not announced", `!document.querySelector("#arrival").textContent`)

		ben.pressKey("Participants")
		ben.until("only Ana is a host", `[...document.querySelectorAll(".role:not([hidden])")].map((e) => e.parentNode.textContent).join() === "Ana (you)Host"`)
		ben.looks("volume")
		ben.tabTo("Volume of Ana")
		ben.do("press", map[string]any{"key": "Home"}, nil)
		ben.until("Ana is silent for Ben", `document.querySelector("#audio [data-peer='" + `+tile("Ana")+`.dataset.peer + "']").volume === 0`)
		ben.pressKey("Close the panel")

		ana.provideScreen(browser)
		screenStaysLarge(ana, ben)
		chatFitsAboveAKeyboard(ben)
		devicesReportTheirTrouble(ben, browser)
	})
}

func screenStaysLarge(ana, ben *visitor) {
	ana.pressKey("Share screen")
	ben.says("#focus", "Ana’s screen")
	ben.pressKey("Grid view")
	ben.pressKey("Speaker view")
	ben.says("#focus", "Ana’s screen")
	ana.pressKey("Stop sharing")
}

func chatFitsAboveAKeyboard(ben *visitor) {
	ben.pressKey("Chat")
	ben.until("the field has the focus", `document.activeElement.id === "message"`)
	ben.shoot("state-keyboard-phone-light", 390, 380, "light")
	ben.until("the chat has the space", `document.querySelector("#chat").clientHeight > 230 && !document.querySelector("#stage li").checkVisibility()`)
	ben.looks("chat")
	ben.pressKey("Close the panel")
}

func devicesReportTheirTrouble(ben *visitor, browser string) {
	ben.until("the working microphone stays", `(async () => {
		const { microphone } = `+pageCall+`;
		return microphone.start("busy").catch(({ code }) => code === "device-busy" && microphone.track.readyState === "live");
	})()`)

	ben.script(`captured.findLast(({ kind }) => kind === "video").onended()`)
	ben.says("#status", "The camera was disconnected")

	ben.pressKey("Mute")
	if browser != firefox.browser { // its AudioContext does not run without an audio device
		ben.says("#status", "You are muted")
		ben.looks("muted-hint")
	}

	ben.pressKey("Leave")
	ben.until("no clone keeps a device open", `captured.every(({ readyState }) => readyState === "ended")`)
}
