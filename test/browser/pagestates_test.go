//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"testing"
)

// A user's own script clicks once, and at once.
func (v *visitor) clickOnce(button string) {
	v.t.Helper()
	v.do("clickOnce", map[string]any{"name": button}, nil)
}

func (v *visitor) nameIs(name string) {
	v.t.Helper()
	v.until("the name field has "+name, fmt.Sprintf(`!document.querySelector("#lobby").hidden && document.querySelector("#name").value === %q`, name))
}

func (v *visitor) lacks(selector, text string) {
	v.t.Helper()
	v.until(selector+" lacks "+text, fmt.Sprintf(`!document.querySelector(%q).innerText.includes(%q)`, selector, text))
}

func TestPageKnowsEachStateOnEveryPath(t *testing.T) {
	overlap(t, heavy)
	node := callNode(t)
	room, hostLink := callLink(t, node, "", `{"host":true}`)
	host := &visitor{openDashboard(t, hostLink), "Host"}
	host.do("fill", map[string]any{"selector": "#name", "text": host.name}, nil)
	for _, button := range []string{"Join to listen", "Host tools", "Copy a link for viewers"} {
		host.clickOnce(button)
	}
	host.says("#status", "The link is copied")

	link := node.API + "/call#" + host.script("fjordPage.info().guestInvitation")
	ana := host.visit("You", link, 1100, 700)
	noticesFollowTheDevices(host, ana)
	chatKeepsWhatWasTyped(host, ana)
	nextGuestUsesTheDevice(host, ana)

	viewer := host.visit("Vera", node.API+"/call#"+host.script("fjordPage.info().viewerInvitation"), 800, 600).knock()
	host.says("#waiting-list", "Vera", "Viewer")
	host.click("Admit Vera")
	viewer.click("Raise hand")
	viewer.until("no button would only refuse", `!["microphone", "camera", "screen"].some((id) => document.getElementById(id).checkVisibility())`)
	host.says("#hands-list", "Vera", "Promote")

	// The page learns of the revocation only by this press.
	viewer.run(`const { write } = navigator.clipboard;
		navigator.clipboard.write = (items) => (globalThis.written = write.call(navigator.clipboard, items).then(() => "written", () => "untouched"));`)
	host.click("Revoke the links")
	host.click("Revoke")
	host.says("#status", "no longer work")
	viewer.click("Copy link")
	viewer.says("#status", "was revoked")
	viewer.until("the clipboard is untouched", `written.then((result) => result === "untouched")`)

	host.click("Unmute")
	host.until("the microphone is published", pageCall+`.microphone.trackId !== undefined && `+pageCall+`.microphone.trackId !== null`)
	(&meeting{t: t, node: node, room: room}).moderate(http.MethodPost, "/mute_all", `{}`)
	host.says("#status", "You can undo that")
}

func noticesFollowTheDevices(host, ana *visitor) {
	ana.click("Mute")
	ana.click("Stop video")
	ana.do("reload", map[string]any{}, nil)
	ana.enter("")
	ana.says("#status", "You have joined muted")
	ana.until("the microphone stays closed", "!"+pageCall+".microphone.stream")
	host.says("#stage", "Guest: You")

	ana.run(`navigator.mediaDevices.getUserMedia = async () => { throw new DOMException("Permission denied", "NotAllowedError"); }`)
	ana.click("Start video")
	ana.says("#status", "does not let this page use the camera")
	ana.run(`delete navigator.mediaDevices.getUserMedia; await ` + pageCall + `.camera.start()`)
	if notice := ana.script(`document.querySelector("#status").textContent`); notice != "" {
		ana.t.Errorf("the camera runs under the notice %q", notice)
	}
	ana.click("Stop video")
}

func chatKeepsWhatWasTyped(host, ana *visitor) {
	host.click("Chat")
	ana.click("Chat")
	ana.run(`const call = ` + pageCall + `, held = new Promise((done) => (globalThis.release = done));
		call.sendMessage = async (message) => (delete call.sendMessage, await held, call.sendMessage(message))`)
	ana.write("typed first")
	ana.until("the field keeps the focus", `document.activeElement.id === "message"`)
	host.write("sent first")
	ana.says("#messages", "sent first")
	ana.run("release()")
	host.hasChat("sent first", "typed first")
	ana.hasChat("sent first", "typed first")

	ana.fits("chat-sideways", window{"keyboard", 720, 170})
	ana.until("a message is visible", `document.querySelector("#messages").clientHeight > 50`)
	ana.do("shoot", map[string]any{"width": 1100, "height": 700}, nil)

	ana.do("fill", map[string]any{"selector": "#message", "text": "a draft"}, nil)
	ana.do("reload", map[string]any{}, nil)
	ana.nameIs("You")
	ana.joinChat()
	ana.until("the draft is back", `document.querySelector("#message").value === "a draft"`)

	ana.run(pageCall + `.sendMessage = () => new Promise(() => {})`)
	ana.click("Send")
	host.click("Host tools")
	host.click("Mute everyone")
	ana.says("#status", "has muted you")
	ana.click("Leave")
	ana.says("#trouble", "may not have been sent")
}

func nextGuestUsesTheDevice(host, device *visitor) {
	device.nameIs("")
	host.script(`document.querySelector("#host-waitingRoom").click()`)
	host.says("#restricted", "Waiting room")

	device.name = "Cleo"
	device.knock()
	host.click("Admit Cleo")
	device.click("Chat")
	host.click("Chat")
	host.write("welcome")
	device.hasChat("welcome") // nothing of the last guest's, and no gap
	device.click("Leave")
	host.click("Host tools")

	device.name = "Ben"
	device.knock()
	host.click("Deny Ben")
	device.says("#trouble", "has not let you in")
	device.until("another tab would take over the denied token", `navigator.locks.query().then(({ held }) => !held.length)`)
	device.do("reopen", map[string]any{}, nil)
	device.nameIs("")
	device.name = "Benjamin"
	device.knock()
	device.says("#trouble", "has not let you in")
	host.lacks("#host", "Benjamin")

	device.nameIs("")
	device.do("fill", map[string]any{"selector": "#name", "text": device.name}, nil)
	device.script(`document.querySelector("#keep-name").click()`)
	device.do("reopen", map[string]any{}, nil)
	device.nameIs("Benjamin")
	device.close()
}
