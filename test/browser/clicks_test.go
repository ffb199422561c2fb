//go:build e2e

package browser

import (
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// noteRequests lists the requests that change something. While the promise held is pending, so are they.
const noteRequests = `void (globalThis.sent = [], globalThis.fetch = ((send) => async (url, options) => {
	const reads = (options?.method ?? "GET") === "GET" || /call.(info|meeting|away|recordings)$/.test(url);
	if (!reads) {
		sent.push(options.method + " " + url);
		await globalThis.held;
	}
	return send(url, options);
})(fetch))`

// script runs code in the page, and returns its text.
func (d *dashboard) script(code string) (text string) {
	d.t.Helper()
	d.do("evaluate", map[string]any{"code": code}, &text)
	return text
}

// doubleClick expects one request for each of the parts, which it contains, and no other.
func (v *visitor) doubleClick(button string, parts ...string) {
	v.t.Helper()
	v.script(`void (sent.length = 0)`)
	v.do("doubleClick", map[string]any{"name": button}, nil)
	v.until("the requests have ended", `!document.querySelector("button[aria-disabled=true]:not(#pages *)")`)

	var sent []string
	v.do("evaluate", map[string]any{"code": "sent"}, &sent)
	if !slices.EqualFunc(sent, parts, strings.Contains) {
		v.t.Fatalf("a double click on %q sent %q, want %q", button, sent, parts)
	}
}

// knock asks to join without devices.
func (v *visitor) knock() *visitor {
	v.t.Helper()
	v.until("the lobby is shown", `!document.querySelector("#lobby").hidden`)
	v.do("fill", map[string]any{"selector": "#name", "text": v.name}, nil)
	v.script(`(document.querySelector("#listen:not([hidden])") ?? document.querySelector("#enter")).click()`)
	return v
}

func TestDoubleClicksInTheDashboard(t *testing.T) {
	overlap(t, light)
	node := callNode(t)
	for _, room := range []string{"a", "b", "c"} {
		node.MustPostRoom(t, `{"roomId":"`+room+`"}`)
	}
	for range 2 {
		post(t, node, "/room/a/peer", `{"type":"webrtc"}`, &struct{}{})
	}

	v := &visitor{openDashboard(t, node.API+"/dashboard"), "the operator"}
	v.script(`void (globalThis.sockets = 0, globalThis.WebSocket = class extends WebSocket { constructor(url) { super(url); sockets++; } })`)
	v.script(noteRequests)
	v.do("fill", map[string]any{"selector": "#token", "text": testkit.Token}, nil)
	v.doubleClick("Open")
	v.says("#link", "live")
	v.until("the page listens once", "sockets === 1")

	v.part("rooms")
	v.doubleClick("End the room") // the driver dismisses the confirmation
	v.agree()
	v.script(`void (globalThis.prompt = () => "Hello")`)
	v.says("#rooms", "Permissions and messages")
	v.script(`void (document.querySelector("#rooms details").open = true)`)
	v.doubleClick("Forbid", "PATCH")
	v.doubleClick("Allow", "PATCH")
	v.doubleClick("Message to all", "/room/a/message")
	v.doubleClick("Remove", "/room/a/peer/")
	v.doubleClick("End the room", "/room/a")
	v.until("both dialogs name their target", `/^Remove the peer \w+.* from the room a\?,End the room a\?[^?]*$/.test(confirmations.join())`)
	v.doubleClick("Create a room", "/room")

	// A redraw does not free a button during its request, and the keyboard cannot press it.
	v.script(`void (sent.length = 0, globalThis.held = new Promise((done) => (globalThis.release = done)))`)
	v.script(`document.querySelector('[data-key="end b"]').click()`)
	node.MustPostRoom(t, `{"roomId":"a-first"}`)
	v.says("#rooms", "a-first")
	v.script(`document.querySelector('[data-key="end b"][aria-disabled=true]').click()`)
	v.until("one request is in flight", "sent.length === 1")
	v.script("release()")
	v.until("the room is gone", `!document.querySelector('[data-key="end b"]')`)

	v.until("a button that has just moved ignores a pointer", `(() => {
		const button = document.querySelector('[data-key="end c"]');
		button.style.translate = "0 100px";
		const { x, y } = button.getBoundingClientRect();
		button.dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true, detail: 1, clientX: x + 5, clientY: y + 5 }));
		return sent.length === 1;
	})()`)
}

func TestDoubleClicksOfAHost(t *testing.T) {
	overlap(t, heavy)
	_, link := callLink(t, callNode(t), `{"roomId":"clinic"}`, `{"host":true}`)
	ana := (&visitor{openDashboard(t, link), "Ana"}).knock()
	ana.click("Host tools")
	ana.script(`document.querySelector("#host-waitingRoom").click()`)
	ana.says("#restricted", "Waiting room")

	viewerLink := ana.script(`new URL("#" + fjordPage.info().viewerInvitation, location.href).href`)
	viewers := map[string]*visitor{}
	for _, name := range []string{"Ben", "Cleo", "Dan"} {
		viewers[name] = ana.visit(name, viewerLink, 800, 600).knock()
		ana.says("#waiting-list", name)
	}

	ana.script(noteRequests)
	ana.doubleClick("Admit Ben", "/admit")
	ana.doubleClick("Deny Cleo", "/deny")
	ana.doubleClick("Admit all", "/admit_all")
	for _, name := range []string{"Ben", "Dan"} {
		viewers[name].click("Raise hand")
		ana.says("#hands-list", name)
	}
	ana.doubleClick("Lower the hand of Ben", "/lower_hand")
	ana.doubleClick("Promote Ben", "/promote")

	viewers["Ben"].says("#status", "made you a participant")
	viewers["Ben"].click("Unmute")
	ana.click("Participants")
	ana.doubleClick("Mute Ben", "/mute")
	ana.doubleClick("Let Ben unmute", "/unmute")
	ana.click("Remove Ben")
	ana.doubleClick("Remove", "waitingRoom=true", "/remove")
}
