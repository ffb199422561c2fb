//go:build e2e

package browser

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// linksOf makes a room, and returns its links for a host, a guest and a viewer.
func linksOf(t *testing.T, node *testkit.Fjord, room string) (host, guest, viewer string) {
	t.Helper()
	_, host = callLink(t, node, `{"roomId":"`+room+`"}`, `{"host":true}`)
	var guests, viewers struct{ Data struct{ URL string } }
	post(t, node, "/room/"+room+"/invitation", `{"chat":true}`, &guests)
	post(t, node, "/room/"+room+"/invitation", `{"viewer":true}`, &viewers)
	return host, guests.Data.URL, viewers.Data.URL
}

// listens joins without devices.
func (v *visitor) listens() *visitor {
	v.t.Helper()
	v.knock().isInCall()
	return v
}

func (v *visitor) reload() *visitor {
	v.t.Helper()
	v.do("reload", map[string]any{}, nil)
	return v
}

// Each step reloads, or lacks a track, so the page can know the host's decision only from the server's record.
func TestPageShowsTheHostsDecisions(t *testing.T) {
	overlap(t, heavy)
	eachBrowser(t, onlyChromium, func(t *testing.T, browser string) {
		hostLink, guestLink, viewerLink := linksOf(t, callNode(t), "class")
		ana := (&visitor{openOn(t, browser, nil, hostLink), "Ana"}).listens()
		ben := ana.visit("Ben", guestLink, 800, 600)
		mutesOutlastAReload(ana, ben, browser)

		ana.script(`document.querySelector("#host-joinMuted").click()`)
		ana.until("joining muted is on", `fjordPage.request("meeting").then((m) => m.joinMuted)`)
		cleo := ana.visit("Cleo", guestLink, 800, 600).listens()
		cleo.says("#status", "The host has muted you")
		cleo.close()

		promotionOutlastsAReload(ana, ana.visit("Vic", viewerLink, 800, 600).listens())
		revokedHostIsTold(ana, ana.visit("Dan", hostLink, 800, 600).listens(), ben)
	})
}

func mutesOutlastAReload(ana, ben *visitor, browser string) {
	ben.join("synthetic")
	ana.pressKey("Participants")
	ana.pressKey("Mute Ben")
	ana.pressKey("Stop video of Ben")
	ben.says("#camera", "Start video")

	ben.reload().says("#lobby-microphone", "Mute") // the host's decision has not become Ben's choice
	ben.listens().says("#status", "The host has muted you")
	ben.looks("muted-guest")
	ben.provideScreen(browser)
	ben.pressKey("Share screen")
	ana.pressKey("Hide screen of Ben")
	ben.says("#screen", "Share screen")
	ana.tabTo("Let Ben share a screen")
	ana.looks("muted-list")
	ana.accessible("participants")

	ana.pressKey("Let Ben start video")
	ben.says("#status", "You can start your video now")
	ana.pressKey("Host tools")
	ana.pressKey("Let everyone unmute")
	ben.says("#status", "You can unmute now")
	ben.pressKey("Unmute")
	ana.until("Ben is unmuted", tile("Ben")+`.querySelector(".muted").hidden`)
}

func promotionOutlastsAReload(ana, vic *visitor) {
	vic.pressKey("Raise hand")
	ana.says("#hands-list", "Vic")
	ana.pressKey("Promote Vic")
	vic.says("#hand", "Raise hand")

	vic.reload().says("#listen", "Join to listen")
	vic.until("the lobby is a participant's", `!document.querySelector("#lobby-room").textContent.includes("viewer")`)
	vic.close()
}

func revokedHostIsTold(ana, dan, ben *visitor) {
	ana.pressKey("Revoke the links")
	ana.pressKey("Revoke")
	ana.says("#status", "Save your own too")

	dan.pressKey("Host tools")
	dan.says("#host-links", "was revoked")
	dan.until("copying and revoking are off", `["copy", "viewer-link", "revoke-links"].every((id) => document.getElementById(id).ariaDisabled)`)
	dan.pressKey("Copy link")
	dan.says("#status", "was revoked")
	dan.looks("revoked-tools")

	dan.pressKey("Participants")
	dan.pressKey("Remove Ben")
	dan.says("#removal-note", "you cannot revoke")
	dan.looks("revoked-removal")
	dan.pressKey("Remove")
	ben.says("#trouble", "You were removed")
	ben.looks("removed")
	ben.reload().says("#closed-reason", "no longer valid")
}
