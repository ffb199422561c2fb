//go:build e2e

package browser

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestPagesBelowAPath: the dashboard, the call page and the API's description work where a
// proxy has the node below a path of its own, with and without a slash at the end.
func TestPagesBelowAPath(t *testing.T) {
	overlap(t, heavy)
	_, proxy := testkit.StartBehindHAProxy(t, map[string]string{
		"FJ_CHECK_ORIGIN": ":conn", "FJ_WEBRTC_TURN_IP": "127.0.0.1", "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1",
	})
	url := "http://" + proxy.Plain + "/media"
	d := openDashboard(t, url+"/dashboard/")
	d.fill(testkit.Token)
	d.says("#link", "live")
	d.part("rooms")
	d.click("Create a room")
	d.says("#said", "Room ", " is on ")
	d.click("Add a peer here")
	d.says("#here", "joined")
	d.click("Invite")
	d.says("#link-to-call", url+"/call#")
	var link string
	d.do("evaluate", map[string]any{"code": `document.querySelector("#link-to-call").href`}, &link)

	ana := d.visit("Ana", strings.Replace(link, "/call#", "/call/#", 1), 1280, 800)
	ana.join("synthetic")

	docs := d.visit("a reader", url+"/docs", 1280, 900)
	const operation = `document.querySelector("#operations-room-get_all_rooms .opblock-summary-control")`
	docs.until("the operations are shown", operation+" !== null")
	docs.do("evaluate", map[string]any{"code": operation + ".click()"}, nil)
	docs.click("Try it out")
	docs.click("Execute")
	docs.says(".request-url", url+"/room")
	docs.says(".live-responses-table", "401", "token") // it is the node that answers
}
