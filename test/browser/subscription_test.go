//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"testing"
)

// A hidden viewer chooses its tracks, within what the backend allows.
//
//fjord:soak TestRandomMeeting changes subscriptions; this adds a hidden viewer that starts with audio only
func TestSelectiveViewer(t *testing.T) {
	overlap(t, light)
	page := emptyPage(t)
	m, ana, ben := lossyCallers(t, anyBrowser(t, newest.browser, page), page)
	var added struct {
		Data struct {
			Token string
			Peer  struct{ ID string }
		}
	}
	post(t, m.node, "/room/"+m.room+"/peer", `{"type":"webrtc","hidden":true}`, &added)
	ana.run(`await call.join(url, token); call.camera.use(plain("#f00")); await call.microphone.start()`)
	ben.run(fmt.Sprintf(`globalThis.call = await sdk.join(url, %q, { autoSubscribe: "audio" }); call.show(document.body)
		globalThis.published = (source) => call.getParticipants()[0]?.publications.find((p) => p.source === source)
		globalThis.sees = () => colorOf(document.querySelector("video") ?? { readyState: 0 }) === "red"`, added.Data.Token))
	ben.until("he only hears", `call.hidden && published("camera")?.subscribed === false && audible(document.querySelector("audio") ?? {}) && !remote("camera")`)
	ben.run(`call.subscribe(published("camera"))`)
	ben.until("he sees her", `sees() && published("camera").subscribed`)
	ben.run(`call.unsubscribe(call.getParticipants()[0])`)
	ben.until("he gets nothing", `!remote("camera") && !remote("microphone")`)
	ana.run(`call.microphone.setMuted(true)`)
	ben.until("he knows that she is muted", `published("microphone").mutedBy === "peer"`)

	m.moderate(http.MethodPatch, "/peer/"+added.Data.Peer.ID, `{"permissions":{"subscribe":false}}`)
	ben.until("nothing is on offer", `call.getParticipants()[0]?.publications.length === 0`)
	ben.run(`call.subscribe(call.getParticipants()[0])`)
	m.moderate(http.MethodPatch, "/peer/"+added.Data.Peer.ID, `{"permissions":{"subscribe":true}}`)
	ben.until("his choice takes effect", `sees()`)
	ben.run(fmt.Sprintf(`await call.join(url, %q)`, added.Data.Token))
	ben.until("it outlasts the connection", `sees()`)
	ana.until("she is alone", `call.getParticipants().length === 0`)
	ben.quiet()
}

// useSubscription: a track arrives while any component wants it.
func (p *project) useSubscription(t *testing.T) {
	_, ana, ben := lossyCallers(t, anyBrowser(t, newest.browser, p.url), p.url)
	ana.run(`await call.join(url, token); call.camera.use(plain("#f00"))`)
	ben.run(`await import("./out/room.js"); globalThis.props = { url, token, options: { autoSubscribe: false } }; render(props)`)
	ben.until("her camera is on offer", `globalThis.peers?.[0]?.publications[0]?.kind === "video" && !peers[0].camera`)
	ben.run(`globalThis.wanted = (...keys) => render({ ...props, subscriptions: keys.map((key) => ({ key, id: peers[0].id })) }); wanted(1, 2)`)
	ben.until("he sees her", `colorOf(document.querySelector(".peer")) === "red"`)
	ben.run(`wanted(2)`)
	ana.run(`call.camera.use(plain("#00f"))`)
	ben.until("he still sees her", `colorOf(document.querySelector(".peer")) === "blue" && peers[0].publications[0].subscribed`)
	ben.run(`wanted()`)
	ben.until("the track is gone", `!peers[0].camera && !peers[0].publications[0].subscribed`)
	ben.quiet()
}
