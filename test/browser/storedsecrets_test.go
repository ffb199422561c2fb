//go:build e2e

package browser

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// storesNone fails if the browser or the tab has one of these texts.
func (v *visitor) storesNone(secrets ...string) {
	v.t.Helper()
	stored := v.script("JSON.stringify([localStorage, sessionStorage, document.cookie])")
	for _, secret := range secrets {
		if strings.Contains(stored, secret) {
			v.t.Errorf("%q is still in %s", secret, stored)
		}
	}
}

// load opens an address in the same tab, also if only its fragment differs.
func (v *visitor) load(url string) {
	v.t.Helper()
	v.do("goto", map[string]any{"url": "about:blank"}, nil)
	v.do("goto", map[string]any{"url": url}, nil)
}

func invitationOf(link string) string {
	_, invitation, _ := strings.Cut(link, "#")
	return invitation
}

func TestDocsStoreNoToken(t *testing.T) {
	overlap(t, light)
	const token = "sesame-of-the-api"
	node := callNode(t, "FJ_SERVER_API_TOKEN", token, "FJ_SECRET_KEY_BASE", strings.Repeat("k", 64))
	v := &visitor{openDashboard(t, node.API+"/docs"), "the operator"}
	listRooms := func(status string) {
		const operation = `document.querySelector("#operations-room-get_all_rooms .opblock-summary-control")`
		v.until("the operations are shown", operation+" !== null")
		v.script(operation + ".click()")
		v.click("Try it out")
		v.click("Execute")
		v.says(".live-responses-table .response .response-col_status", status)
	}

	v.click("Authorize")
	v.do("fill", map[string]any{"selector": ".auth-container input >> nth=0", "text": token}, nil)
	v.click("Apply credentials")
	v.click("Close")
	listRooms("200")
	v.storesNone(token)

	for _, page := range []string{"/dashboard", "/docs"} {
		v.script(`localStorage.setItem("authorized", '{"authorization":{"value":"` + token + `"}}')`)
		v.load(node.API + page)
		v.storesNone(token)
	}
	listRooms("401")
}

func TestForgottenHostLink(t *testing.T) {
	overlap(t, light)
	_, hostLink := callLink(t, callNode(t), `{"roomId":"clinic"}`, `{"host":true}`)
	ana := (&visitor{openDashboard(t, hostLink), "Ana"}).knock()
	ana.click("Host tools")
	earlierLink := ana.script("location.href")
	ana.click("Revoke the links")
	ana.click("Revoke")
	ana.says("#status", "The earlier links no longer work")
	ana.click("Leave")

	ana.load(earlierLink)
	ana.says("#lobby", "You are a host")
	tab := ana.script("JSON.stringify(sessionStorage)")
	ana.forgetHostLink()
	ana.storesNone(invitationOf(hostLink), "renewed", "token")

	// A closed tab that the browser restores has its storage again.
	ana.script("void Object.assign(sessionStorage, " + tab + ")")
	ana.load(earlierLink)
	ana.says("#closed", "no longer valid")
	ana.storesNone(invitationOf(hostLink), "renewed", "token")
}

func (v *visitor) forgetHostLink() {
	v.t.Helper()
	v.script("void (globalThis.beforeReload = true)")
	v.click("Forget the host link in this browser")
	testkit.Within(v.t, dashLimit, "the page has reloaded", paced(func() bool {
		answer, err := v.bridge.ask("evaluate", map[string]any{"page": v.page, "code": "!globalThis.beforeReload"})
		return err == nil && string(answer) == "true"
	}))
	if lobby := v.says("#lobby", "Join the call"); strings.Contains(lobby, "You are a host") {
		v.t.Errorf("the lobby says %q", lobby)
	}
}

// Each sample makes its browser the host of two rooms, and has a revoked link too.
func TestStoredHostLinksOpen(t *testing.T) {
	overlap(t, light)
	node := callNode(t)
	_, first := callLink(t, node, `{"roomId":"first"}`, `{"host":true}`)
	_, second := callLink(t, node, `{"roomId":"second"}`, `{"host":true}`)
	links := strings.NewReplacer("FIRST_HOST", invitationOf(first), "SECOND_HOST", invitationOf(second))
	v := &visitor{openDashboard(t, node.API+"/call"), "Ana"}

	for _, format := range []string{"call-storage-0", "call-storage-1", "call-storage-2", "call-storage-3"} {
		sample, err := os.ReadFile("../../testdata/formats/" + format + "/localStorage.json")
		if err != nil {
			t.Fatal(err)
		}
		v.script(fmt.Sprintf("void (sessionStorage.clear(), localStorage.clear(), Object.assign(localStorage, %s))", links.Replace(string(sample))))

		v.load(node.API + "/call#guests-of-the-first-room")
		v.says("#lobby", "first · You are a host")
		v.storesNone("call host ", "call renewed ")
		v.forgetHostLink()
		v.storesNone(invitationOf(first), "revoked", "token")

		v.load(node.API + "/call#guests-of-the-second-room")
		v.says("#lobby", "second · You are a host")
	}
}
