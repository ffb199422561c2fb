//go:build e2e

package browser

import (
	"fmt"
	"testing"
)

// client/test/visit.test.mjs has the rules. This test shows that the page follows them, with several guests at one browser.
func TestVisitEndsWithItsVisitor(t *testing.T) {
	overlap(t, light)
	hostLink, guestLink, _ := linksOf(t, callNode(t), "clinic")
	host := (&visitor{openOn(t, "chromium", nil, hostLink), "Dr Roy"}).listens()
	host.switchWaitingRoom(true)
	device := host.visit("Ana", guestLink, 390, 664)

	closedTabIsOnlyOffered(host, device)
	removedGuestLeavesNothing(host, device)
	mistakenLeaveKeepsTheDevices(host, device)
	muteStaysWithTheBrowser(host, device)
	unnoticedEndDropsTheChat(host, device)
}

func (v *visitor) isInCall() {
	v.t.Helper()
	v.until("the call is shown", `!document.querySelector("#call").hidden`)
}

// showPanel leaves an open panel open.
func (v *visitor) showPanel(id string) {
	v.t.Helper()
	v.script(fmt.Sprintf(`void (document.querySelector("#%s").hidden && document.querySelector("#show-%[1]s").click())`, id))
}

func (v *visitor) switchWaitingRoom(on bool) {
	v.t.Helper()
	v.until("the box is switched", fmt.Sprintf(`((box) => box.checked !== %t && !box.click())(document.querySelector("#host-waitingRoom"))`, on))
	v.until("the room has the setting", fmt.Sprintf(`fjordPage.request("meeting").then((m) => m.waitingRoom === %t)`, on))
}

// admits fails unless the guest waits under its own name. The guest's chat then has only the first message.
func (v *visitor) admits(guest *visitor) {
	v.t.Helper()
	guest.says("#trouble", "Waiting for the host")
	v.showPanel("host")
	v.click("Admit " + guest.name)
	guest.isInCall()
	v.greets(guest)
}

func (v *visitor) greets(guest *visitor) {
	v.t.Helper()
	v.showPanel("chat")
	v.write("for " + guest.name)
	guest.hasChat("for " + guest.name)
}

func (v *visitor) reopen() *visitor {
	v.t.Helper()
	v.do("reopen", map[string]any{}, nil)
	return v
}

func closedTabIsOnlyOffered(host, device *visitor) {
	host.admits(device.knock())
	device.reopen().says("#offer", "Continue as Ana")
	device.nameIs("")
	device.hasChat()
	device.looks("offer")
	device.accessible("the offer of a visit")
	device.click("Join")
	device.says("#trouble", "Enter your name")

	device.click("Continue as Ana")
	device.isInCall()
	device.hasChat("for Ana")

	device.reopen().says("#offer", "Continue as Ana")
	device.name = "Ben"
	host.admits(device.knock())
	device.storesNone("Ana")
}

func removedGuestLeavesNothing(host, device *visitor) {
	host.showPanel("participants")
	host.click("Remove Ben")
	host.click("Remove")
	device.says("#trouble", "You were removed")
	device.nameIs("")
	device.hasChat()
	device.storesNone("Ben")

	device.name = "Cleo"
	host.admits(device.knock())
}

func mistakenLeaveKeepsTheDevices(host, device *visitor) {
	const microphone = pageCall + ".microphone"
	host.switchWaitingRoom(false)
	device.click("Unmute")
	device.until("the microphone runs", "!!"+microphone+".stream")

	device.click("Leave")
	device.says("#trouble", "enter your name")
	device.until("the microphone is closed, and its button on", "!"+microphone+`.stream && document.querySelector("#lobby-microphone").innerText === "Mute"`)
	device.click("Join")
	device.says("#trouble", "Enter your name")

	device.join("")
	device.until("only the microphone runs", "!!"+microphone+".stream && !"+pageCall+".camera.stream")
}

func muteStaysWithTheBrowser(host, device *visitor) {
	host.showPanel("participants")
	host.click("Mute Cleo")
	device.says("#status", "has muted you")
	host.greets(device)

	device.reopen().says("#offer", "Continue as Cleo")
	device.name = "Dan"
	device.listens().says("#status", "has muted you")
	host.greets(device)

	// The page does not know of the waiting room yet, so it tries the muted token first.
	host.switchWaitingRoom(true)
	device.reopen().says("#offer", "Continue as Dan")
	device.name = "Eve"
	device.run(`const send = fetch;
		globalThis.fetch = (url, options) => (url.endsWith("/call/info") ? new Promise(() => {}) : ((globalThis.fetch = send), send(url, options)));
		fjordPage.info().waitingRoom = false;
		document.querySelector("#name").value = "Eve";
		document.querySelector("#listen").click();`)
	host.admits(device)
	device.says("#status", "has muted you")
}

// A tab in the background asks nothing, so it learns of the end only after its next join.
func unnoticedEndDropsTheChat(host, device *visitor) {
	host.switchWaitingRoom(false)
	device.reload().nameIs("Eve")
	device.run(`Object.defineProperty(document, "hidden", { value: true })`)

	host.showPanel("host")
	host.click("End for everyone")
	host.click("End the call")
	host.nameIs("Dr Roy")
	host.click("Join")
	host.isInCall()
	host.hasChat()

	device.run(`const [send, held] = [fetch, new Promise((done) => (globalThis.release = done))];
		globalThis.fetch = async (url, options) => (url.endsWith("/call/info") && (await held), send(url, options));`)
	device.listens().showPanel("chat")
	device.until("the kept chat is not shown", `((log) => log.textContent.includes("for Eve") && !log.checkVisibility())(document.querySelector("#messages"))`)

	device.run("release()")
	device.says("#chat-form", "Send")
	device.lacks("#messages", "for Eve")
	device.says("#stage", "Dr Roy")
}
