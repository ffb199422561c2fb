//go:build e2e

package browser

import (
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
	const module = `import(new URL("call/invitation.js", location.href))`
	ana.do("evaluate", map[string]any{"code": `document.querySelector("#host-waitingRoom").click()`}, nil)
	testkit.Within(t, dashLimit, "the waiting room is on", func() (on bool) {
		ana.do("evaluate", map[string]any{"code": module + `.then((m) => m.request("meeting")).then((m) => m.waitingRoom)`}, &on)
		return on
	})
	ana.do("evaluate", map[string]any{"code": module + `.then((m) => new URL("#" + m.info.viewerInvitation, location.href).href)`}, &url)

	const name = "<b>Ben</b> with a name that is too long"
	ben := ana.onPhone(name, url)
	ben.says("#lobby-room", "You are a viewer")
	ben.do("fill", map[string]any{"selector": "#name", "text": name}, nil)
	ben.click("Join")
	ben.says("#trouble", "Waiting for the host")
	ben.accessible("waiting room")
	ben.shoot("call-waiting-phone", 390, 844, "light")
	ana.says("#waiting-list", name)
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
