//go:build e2e

package browser

import (
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// Both SDKs lose their websockets after their tokens have expired. Ours resumes, and the published one joins again.
//
//fjord:soak waits for tokens to expire
func TestCallOutlastsItsTokens(t *testing.T) {
	provokes(t, unreported)
	overlap(t, light)
	node := startNode(t, map[string]string{"FJ_JOIN_KEY": testkit.JoinKey})
	link := throughLink(t, node.API)
	ours, published := open(t, own, "ours"), open(t, newest, "published")
	until := time.Now().Add(8 * time.Second)
	for _, p := range []*page{ours, published} {
		token := testkit.JoinToken(testkit.JoinKey, "visit", p.name, map[string]any{"create": true, "exp": until.Unix()})
		invitation{Token: token, Host: link.address()}.try(p, map[string]any{"reconnect": true})
		p.until(joinLimit, "has joined", func(v view) bool { return v.emitted("joined", "") == 1 })
	}
	microphone := ours.microphone()
	published.progress(microphone)
	time.Sleep(time.Until(until))
	link.cut()
	published.until(joinLimit, "has joined again", func(v view) bool { return v.emitted("joined", "") == 2 })
	published.progress(microphone, ours.camera(nil))
	v := ours.look()
	if v.emitted("joined", "") != 1 {
		t.Errorf("our client has not resumed: %v", v.Events)
	}
}

// The call page joins with the token in its link, yields to a newer device, and ends with its room.
//
//fjord:soak a further test of the call page
func TestCallPageWithJoinTokens(t *testing.T) {
	overlap(t, heavy)
	node := callNode(t, "FJ_JOIN_KEY", testkit.JoinKey)
	board := openDashboard(t, emptyPage(t))
	link := func(name string) string {
		claims := map[string]any{"create": true, "replace": true, "attributes": map[string]any{"name": name}}
		return node.API + "/call#" + testkit.JoinToken(testkit.JoinKey, "visit", "id of "+name, claims) + "." // as at the end of a sentence
	}
	enter := func(name, button string) *visitor {
		v := board.visit(name, link(name), 800, 600)
		v.until("the lobby has the name and a preview",
			`document.querySelector("#name:read-only")?.value === "`+name+`" && document.querySelector("#preview").videoWidth > 0`)
		v.do("evaluate", map[string]any{"code": `document.querySelector("` + button + `").click()`}, nil)
		v.until("the call is shown without a link to copy", "!!"+tile("You")+` && !document.querySelector("#copy").offsetParent`)
		return v
	}
	ben, laptop := enter("Ben", "#listen"), enter("Ana", "#enter")
	ben.sees("Ana")
	phone := enter("Ana", "#enter")
	laptop.says("#trouble", "joined on another device")
	laptop.close()
	ben.sees("Ana")

	unused := link("Cleo")
	(&meeting{t: t, node: node, room: "visit"}).moderate(http.MethodDelete, "", "")
	phone.says("#trouble", "This call has ended.")
	board.visit("Cleo", unused, 1280, 800).says("#closed-reason", "This call has ended.")
}
