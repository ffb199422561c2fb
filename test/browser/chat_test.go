//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
)

const pageCall = `fjordPage.call`

func (v *visitor) run(code string) {
	v.t.Helper()
	v.do("evaluate", map[string]any{"code": "(async () => {" + code + "})()"}, nil)
}

func (v *visitor) joinChat() {
	v.t.Helper()
	v.enter("")
	v.until("the call is shown", `!document.querySelector("#call").hidden`)
	v.click("Chat")
}

func (v *visitor) write(text string) {
	v.t.Helper()
	v.do("fill", map[string]any{"selector": "#message", "text": text}, nil)
	v.click("Send")
}

// hasChat waits until the log has exactly these texts, and none is pending.
func (v *visitor) hasChat(texts ...string) {
	v.t.Helper()
	v.until(fmt.Sprintf("the chat has %.40q", texts), fmt.Sprintf(`!document.querySelector("#messages").innerText.includes("sending…") &&
		[...document.querySelectorAll("#messages .text")].map((e) => e.textContent).join("|") === %q`, strings.Join(texts, "|")))
}

//fjord:soak a further test of the call page
func TestChatOfTheCallPage(t *testing.T) {
	overlap(t, light)
	node := callNode(t)
	room, link := callLink(t, node, "", `{"host":true}`)
	ana := &visitor{openDashboard(t, link), "Ana"}
	ana.joinChat()

	var invited struct{ Data struct{ URL string } }
	post(t, node, "/room/"+room+"/invitation", `{"chat":true,"viewer":true}`, &invited)
	ben := ana.visit("Ben", invited.Data.URL, 1280, 800)
	ben.joinChat()

	// The first confirmation is lost, so the page repeats a message that has arrived.
	ben.run(`const call = ` + pageCall + `, { FjordError } = fjordPage;
		call.sendMessage = async (message) => {
			delete call.sendMessage;
			await call.sendMessage(message);
			throw new FjordError("not-connected", "The confirmation is lost.");
		};`)
	long := strings.Repeat("a line of a long text\n", 150) + "end"
	ben.write("once")
	ben.write(long)
	ben.hasChat("once", long)
	ana.hasChat("once", long)
	ana.says("#messages", "Ben")
	ana.until("no message looks like her own", `!document.querySelector("#messages .own")`)
	ben.until("both look like his own", `document.querySelectorAll("#messages .own").length === 2`)
	ben.accessible("own messages")

	ben.write(strings.Repeat("x", 17000))
	ben.says("#chat-note", "too long")
	ben.looks("chat-refused")
	ben.until("the text stays", `document.querySelector("#message").value.length === 17000`)

	ana.do("shoot", map[string]any{"width": 390, "height": 400}, nil)
	ben.write("last")
	ana.hasChat("once", long, "last")
	ana.until("the log follows", `((log) => log.scrollHeight - log.scrollTop - log.clientHeight < 2)(document.querySelector("#messages"))`)

	ana.do("shoot", map[string]any{"width": 1280, "height": 800}, nil)
	ana.click("Host tools")
	ana.click("Remove Ben")
	ana.says("#confirm-question", "Ben")
	ana.run(`document.querySelector("#confirm-action").click()`)
	ben.says("#trouble", "removed")
}

//fjord:soak a further test of the call page
func TestChatThroughAReload(t *testing.T) {
	overlap(t, light)
	eachBrowser(t, onlyChromium, chatThroughAReload)
}

func chatThroughAReload(t *testing.T, browser string) {
	node := callNode(t)
	room, link := callLink(t, node, "", `{"chat":true}`)
	ana := &visitor{openOn(t, browser, nil, link), "Ana"}
	ana.joinChat()
	ana.write("earlier")
	ana.hasChat("earlier")

	ben := ana.visit("Ben", link, 1280, 800)
	ben.joinChat()
	ana.write("seen")
	ben.hasChat("seen")
	(&meeting{t: t, node: node, room: room}).moderate(http.MethodPost, "/message", `{"message":"without an id"}`)
	ben.hasChat("seen", "without an id")

	ben.do("reload", map[string]any{}, nil)
	ana.until("Ben has left", "!"+tile("Ben"))
	ana.write("missed")
	ana.hasChat("earlier", "seen", "without an id", "missed")
	ben.joinChat()
	ana.write("later")
	ben.hasChat("seen", "without an id", "missed", "later")

	ben.reopenTab()
	ben.hasChat("seen", "without an id", "missed", "later")
	ana.reopenTab() // the server returns no message to its writer
	ana.hasChat(gapLine, "without an id")

	ana.run(`(` + pageCall + `).sendMessage = () => new Promise(() => {})`)
	ana.do("fill", map[string]any{"selector": "#message", "text": "unconfirmed"}, nil)
	ana.pressKey("Send")
	ana.says("#messages", "sending…")
	ana.looks("chat-gap")
}

const gapLine = "Some messages may be missing here."

// reopenTab joins again with what the browser has stored, but without what the tab has.
func (v *visitor) reopenTab() {
	v.t.Helper()
	v.run(`addEventListener("pagehide", () => sessionStorage.clear())`)
	v.do("reload", map[string]any{}, nil)
	v.joinChat()
}

func TestStoredChatOpens(t *testing.T) {
	overlap(t, light)
	node := callNode(t)
	v := &visitor{openDashboard(t, node.API+"/call"), "Ana"}

	for format, gap := range map[string][]string{"call-chat-0": nil, "call-chat-1": {gapLine}, "call-chat-2": {gapLine}} {
		sample, err := os.ReadFile("../../testdata/formats/" + format + "/sessionStorage.json")
		if err != nil {
			t.Fatal(err)
		}

		_, link := callLink(t, node, "", `{"chat":true}`)
		invitation := invitationOf(link)
		keys := strings.NewReplacer("INVITATION", invitation, "LINK_END", invitation[len(invitation)-8:])
		v.script(fmt.Sprintf("void Object.assign(sessionStorage, %s)", keys.Replace(string(sample))))

		v.load(link)
		v.joinChat()
		v.hasChat(append([]string{"Hello", "Hello, Ben", "We begin"}, gap...)...) // its cursor is older than its new peer
		v.says("#messages", "only to you")
		v.says("#messages .announcement", "Announcement", "We begin")
		if draft := v.script(`document.querySelector("#message").value`); (draft == "See you") != (format == "call-chat-2") {
			t.Errorf("%s has the draft %q", format, draft)
		}
	}
}
