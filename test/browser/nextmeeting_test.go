//go:build e2e

package browser

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// unplugged lets a test cut a page's requests and websockets with setOffline, as a lost network does.
const unplugged = `() => {
	const [sockets, send] = [[], fetch];
	let offline = false;
	globalThis.fetch = (...request) => (offline ? Promise.reject(new TypeError("offline")) : send(...request));
	globalThis.WebSocket = class extends WebSocket {
		constructor(url) {
			super(offline ? new URL("/nowhere", url) : url);
			sockets.push(this);
		}
	};
	globalThis.setOffline = (value) => {
		offline = value;
		for (const socket of offline ? sockets : []) socket.close(4000);
		if (!offline) dispatchEvent(new Event("online"));
	};
}`

// Lena's peer and token have expired at the end, so her page could get new ones. Otto's peer is removed by the end.
// The session of the host Dan outlasts it.
func TestNothingOfOneMeetingReachesTheNext(t *testing.T) {
	overlap(t, light)
	eachBrowser(t, onlyChromium, twoMeetings)
}

func twoMeetings(t *testing.T, browser string) {
	provokes(t, unreported, offerLost, sessionLost, mediaFailed, networkLost)
	node := callNode(t)
	room, hostLink := callLink(t, node, `{"peerDisconnectedTimeout":20}`, `{"host":true}`)
	var guests struct{ Data struct{ URL string } }
	post(t, node, "/room/"+room+"/invitation", `{"chat":true}`, &guests)

	ana := (&visitor{openOn(t, browser, nil, hostLink), "Ana"}).listens()
	arrive := func(name, link string) *visitor {
		v := &visitor{ana.bridge.openWith(t, map[string]any{"url": link, "width": 800, "height": 600, "script": unplugged}), name}
		v.listens().click("Chat")
		return v
	}
	lena, otto, dan := arrive("Lena", guests.Data.URL), arrive("Otto", guests.Data.URL), arrive("Dan", hostLink)
	otto.write("my result")
	lena.hasChat("my result")

	cutOff := func(v *visitor) {
		v.script("setOffline(true)")
		v.write("unsent, of " + v.name)
	}
	cutOff(lena)
	cutOff(dan)
	testkit.Within(t, time.Minute, "their peers expire", paced(func() bool { return len(peers(t, node, room)) == 2 }))
	cutOff(otto)

	ana.click("Host tools")
	ana.click("End for everyone")
	ana.click("End the call")
	ana.says("#trouble", "begin the next one")
	ana.looks("ended-host")
	ana.nameIs("Ana")
	ana.listens().click("Chat")
	ana.hasChat()

	for _, v := range []*visitor{lena, otto, dan} {
		v.script("setOffline(false)")
	}
	for _, v := range []*visitor{lena, otto, dan} {
		v.says("#trouble", "This call has ended") // they have missed who ended it
	}
	lena.nameIs("")
	otto.nameIs("")
	dan.nameIs("Dan")
	if added := len(node.Matches(`Added peer`)); added > 6 { // four, and the next peers of the two hosts
		t.Errorf("%d peers were added, so a guest has entered the next meeting", added)
	}

	lena.listens().click("Chat")
	otto.reload().listens().click("Chat")
	dan.listens().click("Chat")
	for _, v := range []*visitor{lena, otto, dan} {
		v.write("hello from " + v.name)
		ana.says("#messages", "hello from "+v.name)
	}
	for _, v := range []*visitor{ana, lena, otto, dan} {
		v.hasChat("hello from Lena", "hello from Otto", "hello from Dan")
	}
}

// The host does not end the first appointment, and its guest only closes the tab.
func TestLastGuestWaitsOnceTheNextIsAdmitted(t *testing.T) {
	overlap(t, light)
	node := callNode(t)
	hostLink, guestLink, _ := linksOf(t, node, "clinic")
	ana := (&visitor{openOn(t, "chromium", nil, hostLink), "Ana"}).listens()
	clara := ana.visit("Clara", guestLink, 800, 600).listens()
	ana.click("Host tools")
	ana.script(`document.querySelector("#host-waitingRoom").click()`)
	ana.says("#restricted", "Waiting room")

	dmitri := ana.visit("Dmitri", guestLink, 800, 600).knock()
	ana.says("#waiting-list", "Dmitri")
	clara.reload()
	ana.says("#away-list", "Clara")
	ana.click("Admit Dmitri")
	ana.says("#confirm-question", "Clara may still return")
	ana.script(`document.querySelector("#confirm-action").click()`)
	dmitri.until("the call is shown", `!document.querySelector("#call").hidden`)

	ana.click("Chat")
	ana.write("for Dmitri")
	clara.knock().says("#trouble", "Waiting for the host")
	ana.click("Host tools")
	ana.click("Admit Clara")
	clara.until("the call is shown", `!document.querySelector("#call").hidden`)

	ana.click("Chat")
	ana.write("for both")
	clara.click("Chat")
	clara.hasChat("Some messages may be missing here.", "for both")
}
