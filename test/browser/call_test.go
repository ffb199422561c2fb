//go:build e2e

package browser

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// callLink makes a room and a link to it.
func callLink(t *testing.T, n *testkit.Fjord, config, invitation string) (room, url string) {
	t.Helper()
	var created struct {
		Data struct{ Room struct{ ID string } }
	}
	var invited struct{ Data struct{ URL string } }
	post(t, n, "/room", config, &created)
	post(t, n, "/room/"+created.Data.Room.ID+"/invitation", invitation, &invited)
	return created.Data.Room.ID, invited.Data.URL
}

func post(t *testing.T, n *testkit.Fjord, path, request string, answer any) {
	t.Helper()
	status, body, err := n.Do(http.MethodPost, path, request)
	if err != nil || status != http.StatusCreated {
		t.Fatalf("%s: %d %s %v", path, status, body, err)
	}
	if err := json.Unmarshal([]byte(body), answer); err != nil {
		t.Fatal(err)
	}
}

// callNode is a node whose media are on loopback.
func callNode(t *testing.T, env ...string) *testkit.Fjord {
	t.Helper()
	c := testkit.NewCluster(t)
	c.Env["FJ_WEBRTC_TURN_IP"], c.Env["FJ_WEBRTC_TURN_LISTEN_IP"] = "127.0.0.1", "127.0.0.1"
	return c.Node(t, "a@localhost", env...).WaitUp(t)
}

// peers are the ids of a room's peers.
func peers(t *testing.T, n *testkit.Fjord, room string) (ids []string) {
	t.Helper()
	var r struct {
		Data struct{ Peers []struct{ ID string } }
	}
	if status, body, err := n.Do(http.MethodGet, "/room/"+room, ""); err != nil || status != http.StatusOK || json.Unmarshal([]byte(body), &r) != nil {
		t.Fatalf("%d %s %v", status, body, err)
	}
	for _, p := range r.Data.Peers {
		ids = append(ids, p.ID)
	}
	return ids
}

// TestCall: two people open the same link, see and hear each other, and do what
// people do in calls.
func TestCall(t *testing.T) { eachBrowser(t, onlyChromium, call) }

func call(t *testing.T, browser string) {
	node := callNode(t)
	room, url := callLink(t, node, "", "")
	about := openOn(t, browser, nil, strings.Split(url, "#")[0])
	about.says("#about", "requires an invitation", "dashboard")
	about.shoot("call-about", 390, 844, "dark")
	about.close()

	ana, ben := about.visit("Ana", url, 1280, 800), about.visit("Ben", url, 390, 844)
	ana.shoot("call-lobby", 1280, 800, "light")
	ana.do("evaluate", map[string]any{"code": `(() => { const Connection = RTCPeerConnection; globalThis.streams = [];
		globalThis.RTCPeerConnection = class extends Connection { constructor(options) {
			super(options); this.addEventListener("track", ({ streams }) => globalThis.streams.push(...streams)); } }; })()`}, nil)
	ana.join("camera")
	ana.says("#status", "No other participant is here")
	ana.shoot("call-alone", 1280, 800, "light")
	ben.shoot("call-lobby-phone", 390, 844, "light")
	if browser == firefox.browser {
		ben.join("camera") // the test picture's tone needs a sound device there
	} else {
		ben.join("synthetic")
	}
	ana.sees("Ben")
	ben.sees("Ana")
	ana.hears("Ben")
	ben.hears("Ana")
	ana.until("Ben speaks", tile("Ben")+`?.classList.contains("speaks") === true`)
	ana.until("the browser keeps Ben's lips and voice in step", `streams.some((s) => s.getAudioTracks().length === 1 && s.getVideoTracks().length === 1)`)
	for _, v := range []*visitor{ana, ben} {
		v.shoot("call-two-"+v.name+"-wide-light", 1280, 800, "light")
		v.shoot("call-two-"+v.name+"-phone-dark", 390, 844, "dark")
	}

	t.Run("mute", func(*testing.T) {
		ana.click("Mute")
		ben.until("Ana is shown as muted", tile("Ana")+`?.querySelector(".muted").hidden === false`)
		testkit.Within(t, dashLimit, "Ana is not heard", func() bool { return ben.level("Ana", levelPeriod) < 0.001 })
		ana.click("Unmute")
		ben.hears("Ana")
	})
	t.Run("camera", func(*testing.T) {
		for _, v := range []struct{ who, other *visitor }{{ana, ben}, {ben, ana}} {
			v.who.click("Stop video")
			v.other.until(v.who.name+" is not seen", tile(v.who.name)+`?.querySelector("video").hidden === true`)
			v.who.click("Start video")
			v.other.sees(v.who.name)
		}
	})
	t.Run("screen", func(*testing.T) {
		ana.provideScreen(browser)
		ana.click("Share screen")
		ben.sees("Ana’s screen")
		ben.shoot("call-screen-phone", 390, 844, "light")
		ben.shoot("call-screen-wide", 1280, 800, "dark")
		ana.do("evaluate", map[string]any{"code": tile("Your screen") + `.querySelector("video").srcObject.getTracks()[0].onended()`}, nil) // the browser's own button
		ben.until("the screen is gone", "!"+tile("Ana’s screen"))
		ana.click("Share screen")
		ben.sees("Ana’s screen")
		ana.click("Stop sharing")
		ben.until("the screen is gone", "!"+tile("Ana’s screen"))
		ben.sees("Ana")
	})
	t.Run("reload", func(*testing.T) {
		before := peers(t, node, room)
		ben.do("reload", map[string]any{}, nil)
		ben.until("the name is kept", `document.querySelector("#name").value === "Ben"`)
		ben.do("evaluate", map[string]any{"code": `(() => { const Socket = WebSocket;
			globalThis.WebSocket = class extends Socket { constructor(url) { super(url); globalThis.last = this; } }; })()`}, nil)
		ben.join("synthetic")
		ana.sees("Ben")
		if after := peers(t, node, room); !slices.Equal(after, before) {
			t.Errorf("peers %q became %q", before, after)
		}
		provokes(t, sessionLost)
		// The connection breaks. The page may reconnect between two polls, so it records its status.
		ben.do("evaluate", map[string]any{"code": `(() => { const status = document.querySelector("#status");
			globalThis.shown = "";
			new MutationObserver(() => { shown += status.innerText; }).observe(status, { childList: true, characterData: true, subtree: true });
			last.close(); })()`}, nil)
		ben.until("the loss is reported", `shown.includes("Connection lost")`)
		ben.until("all is well again", `document.querySelector("#status").textContent === ""`)
		ana.sees("Ben")
		ben.sees("Ana")
		if after := peers(t, node, room); !slices.Equal(after, before) {
			t.Errorf("peers %q became %q", before, after)
		}
	})
	ana.keyboard("Mute")
	ana.click("Chat")
	ana.says("#chat", "Your link does not allow sending messages")

	ben.click("Leave")
	ben.says("#lobby-title", "You have left the call")
	ana.says("#status", "No other participant is here")
	for _, peer := range peers(t, node, room) {
		if status, _, err := node.Do(http.MethodDelete, "/room/"+room+"/peer/"+peer+"?reason=Ana,+the+hour+is+over", ""); err != nil || status != http.StatusNoContent {
			t.Fatal(status, err)
		}
	}
	ana.says("#trouble", "You were removed from this call: Ana, the hour is over")
	ana.enter("")
	ana.until("she is back", `!document.querySelector("#call").hidden`)
	if status, _, err := node.Do(http.MethodDelete, "/room/"+room, ""); err != nil || status != http.StatusNoContent {
		t.Fatal(status, err)
	}
	ana.says("#trouble", "This call has ended")
	ben.knock()
	ben.says("#trouble", "This call has ended")
	ana.quiet("404") // the lobby asks about the room that has ended
	ben.quiet("404")
}

// TestCallTrouble: the page says what is wrong, in words.
//
//fjord:soak a further test of the call page
func TestCallTrouble(t *testing.T) {
	overlap(t, heavy)
	node := callNode(t, "FJ_CHECK_ORIGIN", "false")
	_, url := callLink(t, node, `{"maxPeers":1}`, "")
	first := openDashboard(t, url)
	first.close() // only its browser is needed

	// Without HTTPS there is no camera, but a call; and names are text.
	elsewhere := strings.NewReplacer("127.0.0.1", "plain.test", "localhost", "plain.test")
	plain := first.visit("<img src=x>", elsewhere.Replace(url), 390, 844)
	plain.says("#device-trouble", "only on secure (HTTPS) pages")
	plain.shoot("call-http", 390, 844, "light")
	plain.join("synthetic")
	plain.click("Copy link")
	plain.says("#status", "The link is copied")

	full := first.visit("Ben", url+").", 390, 844)
	full.enter("synthetic")
	full.says("#trouble", "This call is full")
	full.shoot("call-full", 390, 844, "dark")
	full.close()
	plain.close()

	address, _, _ := strings.Cut(url, "#")
	broken := first.visit("Ben", address+"#AAAA", 390, 844)
	broken.says("#closed", "This link is not complete")
	broken.close()
	_, short := callLink(t, node, "", `{"validSeconds":1}`)
	time.Sleep(1100 * time.Millisecond)
	expired := first.visit("Ben", short, 390, 844)
	expired.says("#closed", "This invitation has expired")
	expired.close()

	_, url = callLink(t, callNode(t, "FJ_CHECK_ORIGIN", "https://app.example", "FJ_SERVER_API_TOKEN", "a-token-of-our-own"), "", "") // with the known one this page is let in
	refused := first.visit("Ben", elsewhere.Replace(url), 1280, 800)
	refused.enter("synthetic")
	refused.explains("#trouble", "The call cannot be reached", "FJ_CHECK_ORIGIN")
	refused.close()

	_, url = callLink(t, callNode(t, "FJ_WEBRTC_TURN_IP", "127.0.0.9"), "", "")
	deaf := first.visit("Ben", url, 390, 844)
	deaf.join("synthetic")
	deaf.explains("#status", "Audio and video cannot get through", "of 127.0.0.9 open?")
	deaf.shoot("call-no-media", 390, 844, "light")
}

// explains checks that the page has a text for the guest, and the console the cause for the operator.
func (v *visitor) explains(selector, text, cause string) {
	v.t.Helper()
	shown := v.says(selector, text)
	var lines []string
	v.do("console", map[string]any{}, &lines)
	if strings.Contains(shown, "FJ_") || !strings.Contains(strings.Join(lines, "\n"), cause) {
		v.t.Errorf("the page says %q, and the console %q; want %q only there", shown, lines, cause)
	}
}
