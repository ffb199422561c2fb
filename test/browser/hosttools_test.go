//go:build e2e

package browser

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

//fjord:soak a further test of the call page
func TestHostPanel(t *testing.T) {
	overlap(t, heavy)
	n := meetBehindPath(t)
	n.impairSlightly()
	_, url := callLink(t, n.node, `{"roomId":"townhall"}`, `{"host":true}`)
	ana := &visitor{openDashboard(t, url), "Ana"}
	ana.join("camera")
	ana.do("shoot", map[string]any{"width": 390, "height": 844}, nil)
	ana.click("Host tools")
	ana.do("evaluate", map[string]any{"code": `document.querySelector("#host-waitingRoom").click()`}, nil)
	testkit.Within(t, dashLimit, "the waiting room is on", func() (on bool) {
		ana.do("evaluate", map[string]any{"code": `fjordPage.request("meeting").then((m) => m.waitingRoom)`}, &on)
		return on
	})
	ana.do("evaluate", map[string]any{"code": `new URL("#" + fjordPage.info().viewerInvitation, location.href).href`}, &url)

	const name = "<b>Ben</b> with a name that is too long"
	ana.do("shoot", map[string]any{"width": landscape.width, "height": landscape.height}, nil)
	ana.do("evaluate", map[string]any{"code": `void document.querySelector("#host-locked").scrollIntoView()`}, nil)
	ben := ana.onPhone(name, url)
	ben.says("#lobby-room", "You are a viewer")
	ben.do("fill", map[string]any{"selector": "#name", "text": "Mistyped"}, nil)
	ben.click("Join")
	ana.says("#waiting-list", "Mistyped")
	ben.click("Stop waiting")
	ana.until("the guest who gave up is unlisted", `!document.querySelector("#waiting-list").textContent.includes("Mistyped")`)

	ben.do("fill", map[string]any{"selector": "#name", "text": name}, nil)
	ben.click("Join")
	ben.says("#trouble", "Waiting for the host")
	ben.says("#enter", "Waiting…")
	ben.accessible("waiting room")
	ben.shoot("call-waiting-phone", 390, 844, "light")
	ana.says("#waiting-list", name)
	for _, w := range []window{landscape, upright} {
		ana.do("shoot", map[string]any{"width": w.width, "height": w.height}, nil)
		ana.until("Admit is in view: "+w.name, `((button, { x, bottom } = button.getBoundingClientRect()) =>
			document.elementFromPoint(x + 9, bottom - 2) === button)(document.querySelector("#waiting-list button"))`)
		ana.shoot("call-admit-"+w.name, w.width, w.height, "light")
	}
	ana.do("shoot", map[string]any{"width": 390, "height": 844}, nil)
	ana.accessible("host tools")
	ana.shoot("call-host-tools-phone", 390, 844, "light")
	ana.until("nothing is clipped", `[...document.querySelectorAll("#host *, #views *")].every((e) => e.getBoundingClientRect().right <= 390)`)
	ana.click("Admit " + name)
	ben.sees("Ana")

	ben.click("Raise hand")
	ana.says("#hands-list", name)
	ana.accessible("hands and viewers")
	ana.click("Lower the hand of " + name)
	ben.says("#hand", "Raise hand")
	ana.click("Promote " + name)
	ben.says("#status", "made you a participant")
	ben.click("Unmute")
	ana.hears(name)
	ana.click("Mute everyone")
	ben.says("#microphone", "Unmute")
	ana.click("Let everyone unmute")
	ben.says("#status", "You can unmute now")
}

// A host whose link expires during the meeting admits a guest, records, ends the call and downloads the recording.
//
//fjord:soak a further test of the call page
func TestHostsWholeMeeting(t *testing.T) {
	overlap(t, heavy)
	node := callNode(t, "FJ_COMPONENTS_USED", "recording", "FJ_RESOURCES_BASE_PATH", t.TempDir())
	board := openDashboard(t, node.API+"/dashboard")
	board.fill(testkit.Token)
	node.MustPostRoom(t, `{"roomId":"standup"}`)
	board.part("rooms")
	board.click("Invite")
	board.says("#host-invitation", "record the room")
	board.do("evaluate", map[string]any{"code": `Object.assign(document.querySelector("#lifetime"), { value: "" }).dispatchEvent(new Event("change"))`}, nil)
	board.says("#until", "you end the room")
	board.shoot("invite-lifetime", 390, 844, "light")
	var guestLink string
	board.do("evaluate", map[string]any{"code": `document.querySelector("#link-to-call").href`}, &guestLink)
	board.click("Close")

	var short struct{ Data struct{ URL string } }
	post(t, node, "/room/standup/invitation", `{"host":true,"validSeconds":20}`, &short)
	ana := board.visit("Ana", short.Data.URL, 1280, 800)
	ana.join("camera")
	ana.click("Host tools")
	toggle := func(setting string) {
		ana.do("evaluate", map[string]any{"code": `document.querySelector("#host-` + setting + `").click()`}, nil)
	}
	toggle("waitingRoom")
	ana.says("#restricted", "Waiting room")
	ana.click("Record")
	ana.until("the link has expired", `fjordPage.request("info").then((info) => info.expired === true)`)
	ana.do("evaluate", map[string]any{"code": `(() => { const { start } = OscillatorNode.prototype;
		OscillatorNode.prototype.start = function () { globalThis.chimed = true; start.call(this); }; })()`}, nil)
	ben := board.visit("Ben", guestLink, 390, 844)
	ben.enter("camera")
	ana.until("a sound and the title report the guest", `globalThis.chimed === true && document.title === "(1 waiting) standup"`)
	ana.click("Admit Ben")
	ben.sees("Ana")
	toggle("locked")
	ana.says("#restricted", "Locked")
	board.says("#rooms", "locked")
	board.shoot("rooms-locked", 1280, 800, "light")
	board.close()

	ben.click("Chat")
	ben.do("fill", map[string]any{"selector": "#message", "text": "The agenda"}, nil)
	ben.click("Send")
	ben.says("#messages", "The agenda")
	ben.do("reload", map[string]any{}, nil)
	ben.join("")
	ben.click("Chat")
	ben.says("#messages", "You", "The agenda")
	ben.do("reopen", map[string]any{}, nil)
	ben.join("camera")
	ana.do("reopen", map[string]any{}, nil)
	ana.says("#lobby", "You are a host", "This call is locked")
	ana.join("camera")
	ana.sees("Ben")

	var shown struct {
		Data struct{ Components []struct{ ID string } }
	}
	_, body, _ := node.Do(http.MethodGet, "/room/standup", "")
	if err := json.Unmarshal([]byte(body), &shown); err != nil || len(shown.Data.Components) != 1 {
		t.Fatalf("the recording has not outlasted the reloads: %s", body)
	}
	_, _, _ = node.Do(http.MethodDelete, "/room/standup/component/"+shown.Data.Components[0].ID, "")
	ana.says("#recording-alert", "at the request of the operator")
	ana.click("Host tools")
	ana.says("#recordings", "Download meeting.mp4")
	ana.accessible("a recording in the host tools")
	ana.shoot("call-recordings-desktop", 1280, 800, "light")
	ana.click("Dismiss")
	ana.click("Record")
	ana.says("#recordings", "is running")
	ana.shoot("call-recordings-phone", 390, 844, "dark")
	ben.hears("Ana")

	ana.click("End for everyone")
	ana.click("End the call")
	for _, v := range []*visitor{ana, ben} {
		v.says("#trouble", "The host has ended the call for everyone")
	}
	ben.until("a guest has no recordings", `document.querySelector("#recordings").hidden`)
	ana.do("reload", map[string]any{}, nil)
	ana.until("both recordings have finished", `document.querySelectorAll("#recording-list :is(.primary, li > div > button)").length === 2`)
	ana.says("#lobby #recordings", "Download meeting.mp4")
	ana.accessible("recordings in the lobby")
	ana.shoot("call-ended-phone", 390, 844, "light")
	ana.do("evaluate", map[string]any{"code": `document.querySelector("#recordings details").open = true`}, nil)
	ana.says("#recordings details", "Ana", "Ben")
	ana.shoot("call-ended-desktop", 1280, 800, "dark")
	var file struct{ Name, Text string }
	if ana.do("download", map[string]any{"name": "Download meeting.mp4"}, &file); file.Name != "meeting.mp4" || !strings.Contains(file.Text, "moov") {
		t.Errorf("the download is %q, with %d bytes", file.Name, len(file.Text))
	}
	ben.knock()
	ben.says("#trouble", "The host has locked this call")
	ana.quiet("410") // with her expired link, a request for the host's lists that crosses the end is refused
	ben.quiet("423")
}
