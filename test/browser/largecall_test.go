//go:build e2e

package browser

import (
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The call page and the dashboard in a room that exceeds the first page of the roster.
//
//fjord:soak 41 peers
func TestLargeCall(t *testing.T) {
	overlap(t, heavy)
	m, page := meet(t, newest, ""), emptyPage(t)
	var invited struct{ Data struct{ URL string } }
	post(t, m.node, "/room/"+m.room+"/invitation", `{"host":true}`, &invited)
	others := m.caller(anyBrowser(t, newest.browser, page), "others", page)
	var names []string
	for i := range 40 {
		names = append(names, fmt.Sprint("Guest ", i))
	}
	others.crowd(m, names...)
	others.run(`peers[39].updatePeerMetadata({ name: "Zoë Last", connection: "bad" })`)
	ana := others.visit("Ana", invited.Data.URL, 1280, 800)
	ana.click("Join to listen")
	press := func(key string) { ana.do("press", map[string]any{"key": key}, nil) }
	fill := func(v *visitor, selector, text string) {
		v.do("fill", map[string]any{"selector": selector, "text": text}, nil)
	}
	ana.until("all are counted", `document.querySelector("#show-participants").dataset.count === "41"`)
	press("Alt+Shift+H")
	ana.says("#hand", "Lower hand")
	press("Alt+Shift+U")
	const list = `document.querySelector("#participant-list")`
	ana.until("only visible rows are drawn", list+`.children.length > 10 && `+list+`.children.length < 30`)
	ana.until("the last row is reached", `(`+list+`.scrollTop = 1e6, `+list+`.lastChild.ariaPosInSet === "41")`)
	fill(ana, "#participant-search", " last ZOE")
	ana.says("#participants", "1 found", "Zoë Last")
	fill(ana, "#participant-search", "")
	others.run(`for (const [i, peer] of peers.slice(0, 39).entries()) peer.updatePeerMetadata({ name: "Guest " + i, connection: "bad" })`)
	ana.until("a tile shows a poor connection", tile("Guest")+`.querySelector("[data-level=bad]")?.checkVisibility() === true`)
	ana.shoot("large-call", 1280, 800, "light")
	ana.accessible("participants")

	press("Alt+Shift+C")
	fill(ana, "#message", `<b>See</b> (https://a.example/x_(y)), HTTP://b.example/?q=1. javascript:void(0) https://c@d.example http://`)
	press("Enter")
	ana.says("#messages", "<b>See</b> (https://a.example/x_(y)), HTTP://b.example/?q=1. javascript")
	ana.until("only addresses are links",
		`[...document.querySelectorAll("#messages .text *")].map((a) => a.href).join() === "https://a.example/x_(y),http://b.example/?q=1"`)
	ana.shoot("large-call-phone", 390, 844, "dark")
	ana.says("#page-number", "Page 1 of 7")
	ana.until("no control is clipped, with the longest label", `(() => {
		const record = Object.assign(document.querySelector("#record"), { hidden: false });
		record.querySelector(".label").textContent = "Stop recording";
		return [...record.parentElement.children].every((b) => b.scrollWidth <= b.clientWidth && b.getBoundingClientRect().right <= 390);
	})()`)
	ana.accessible("chat")

	operator := others.visit("operator", m.node.API+"/dashboard#rooms", 1280, 900)
	operator.fill(testkit.Token)
	operator.says(".peer-table", "1 to 10 of 42") // with the unused peer of the page "others"
	operator.click("Next")
	operator.says(".peer-table", "11 to 20 of 42")
	operator.shoot("large-room", 1280, 900, "light")
	fill(operator, ".peer-table input", "zoe")
	operator.says(".peer-table", "1 to 1 of 1", "Zoë Last")
	operator.shoot("large-room-phone", 390, 844, "light")
	operator.accessible("table")
	others.run(`peers[39].updatePeerMetadata({ name: "Zoë First" })`)
	operator.says(".peer-table", "1 to 1 of 1", "Zoë First")
	operator.until("a refresh keeps the search field", `document.activeElement.value === "zoe"`)
}
