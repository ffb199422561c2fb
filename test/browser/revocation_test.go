//go:build e2e

package browser

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

//fjord:soak a further test of the call page
func TestRevokedLinksKeepRemovedParticipantsOut(t *testing.T) {
	overlap(t, heavy)
	node := callNode(t)
	board := openDashboard(t, node.API+"/dashboard")
	board.fill(testkit.Token)
	node.MustPostRoom(t, `{"roomId":"standup"}`)
	board.part("rooms")
	board.click("Invite")
	board.says("#host-invitation", "host link")
	read := func(d *dashboard, code string) (text string) {
		d.do("evaluate", map[string]any{"code": code}, &text)
		return text
	}
	guestLink, hostLink := read(board, `document.querySelector("#link-to-call").href`), read(board, `document.querySelector("#link-for-host").href`)
	// Media is not the subject, and five publishing pages would need much CPU time.
	listen := func(v *visitor) {
		v.until("the lobby is shown", `!document.querySelector("#lobby").hidden`)
		v.do("fill", map[string]any{"selector": "#name", "text": v.name}, nil)
		read(v.dashboard, `(document.querySelector("#listen:not([hidden])") ?? document.querySelector("#enter")).click(), ""`)
		v.until("the call is shown", `!document.querySelector("#call").hidden`)
	}
	arrive := func(name, link string) *visitor {
		v := board.visit(name, link, 800, 600)
		listen(v)
		return v
	}
	ana, ben, guest, cohost := arrive("Ana", hostLink), arrive("Ben", guestLink), arrive("Gus", guestLink), arrive("Cleo", hostLink)

	ana.click("Participants")
	ana.click("Remove Cleo")
	read(ana.dashboard, `document.querySelector("#removal-revoke").click(), ""`)
	read(ana.dashboard, `document.querySelector("#removal-waiting").click(), ""`) // only the revocation keeps them out
	ana.accessible("removal")
	ana.shoot("call-removal", 390, 844, "light")
	ana.click("Remove")
	cohost.says("#trouble", "You were removed from this call")
	ana.click("Remove Gus")
	read(ana.dashboard, `document.querySelector("#removal-waiting").click(), ""`)
	ana.click("Remove")
	for _, removed := range []*visitor{guest, cohost} {
		removed.says("#trouble", "You were removed from this call")
		removed.knock()
		removed.says("#trouble", "This link is no longer valid")
		removed.close()
	}
	for _, stays := range []*visitor{ben, ana} {
		stays.do("reload", map[string]any{}, nil)
		listen(stays)
	}
	ana.click("Host tools")
	ana.says("#host", "Copy the new host link")

	dan := arrive("Dan", read(ana.dashboard, "location.href"))
	ana.click("Participants")
	ana.click("Remove Dan")
	ana.click("Remove")
	dan.says("#trouble", "You were removed from this call")
	dan.knock()
	dan.says("#trouble", "Waiting for the host")

	read(board, `window.confirm = () => true, ""`)
	board.click("Revoke earlier links")
	board.says("#copied", "The earlier links are revoked")
	dan.says("#trouble", "This link is no longer valid")
	arrive("Eve", read(board, `document.querySelector("#link-for-host").href`))
}
