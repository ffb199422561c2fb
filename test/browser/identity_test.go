//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestSignedVideocall runs the variant of examples/videocall that only signs tokens. A published
// SDK joins with a token of the same backend.
//
//fjord:soak a variant of TestVideocall
func TestSignedVideocall(t *testing.T) {
	overlap(t, heavy)
	free := testkit.FreePorts(t, 2)
	node := testkit.StartFjord(t, testkit.FjordOptions{Bare: true, Env: map[string]string{ // development mode, as in the README
		"FJ_JOIN_KEY": testkit.JoinKey, "FJ_PORT": strconv.Itoa(free[0]), "FJ_METRICS_PORT": strconv.Itoa(free[1]),
	}}).WaitUp(t)
	url := startSignedVideocall(t, node.API)

	ana := openDashboard(t, url)
	impostor := ana.another(url)
	ana.enterCall("ana")
	impostor.enterCall("Teacher")
	for _, d := range []*dashboard{ana, impostor} {
		d.seesAndHears(1)
		if names := d.says("main", "Ana Silva", "guest-"); strings.Contains(names, "Teacher") {
			t.Errorf("the page shows a name that a client chose: %q", names)
		}
	}
	impostor.close()
	(&visitor{ana, "Ana"}).until("the guest has left", `document.querySelectorAll("figure").length === 1`)

	var token string
	ana.do("evaluate", map[string]any{"code": `fetch("/?name=ben", { method: "POST" }).then((r) => r.json()).then((r) => r.token)`}, &token)
	ben := open(t, newest, "Teacher")
	invitation{Token: token, Host: strings.TrimPrefix(node.API, "http://")}.try(ben, nil)
	var ofAna []string
	ben.until(dashLimit, "has Ana's tracks", func(v view) bool {
		ofAna = nil
		for id := range v.Tracks {
			ofAna = append(ofAna, id)
		}
		return len(ofAna) == 2
	})
	ben.both()
	ben.progress(ofAna...)
	ana.seesAndHears(1)
	ana.says("main", "Ben Okafor")

	m := &meeting{t: t, node: node, room: "call-"}
	m.moderate(http.MethodPatch, "/peer/"+ben.id(), `{"attributes":{"name":"<b>Benjamin</b>"}}`)
	ana.says("main", "<b>Benjamin</b>")
	ben.progress(ofAna...) // the published SDK has got an endpointUpdated about itself
	ana.quiet()
}

// startSignedVideocall runs the README's backend in a copy of the example, and returns its URL.
func startSignedVideocall(t *testing.T, api string) string {
	t.Helper()
	want := []string{"export FJ_JOIN_KEY=$(openssl rand -hex 32)", "fjord &", "npm install", "npm run signed"}
	if commands := testkit.Doc(t, "examples/videocall/README.md", "With join tokens", 4); !slices.Equal(commands, want) {
		t.Fatalf("the README's commands are %q; this test runs others", commands)
	}
	folder := t.TempDir()
	for _, name := range []string{"package.json", "page.html", "page.js", "signed.js"} {
		text, err := os.ReadFile(filepath.Join(testkit.Root(t), "examples", "videocall", name))
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, name), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	// make deps has installed the packages, so that the test needs no registry.
	if err := os.Symlink(filepath.Join(testkit.Cache(t), "backends", "node_modules"), filepath.Join(folder, "node_modules")); err != nil {
		t.Fatal(err)
	}
	var manifest struct{ Scripts struct{ Signed string } }
	readJSON(t, filepath.Join(folder, "package.json"), &manifest)
	port := strconv.Itoa(testkit.FreePorts(t, 1)[0])
	testkit.Start(t, testkit.Command{
		Name: "npm run signed", Path: "sh", Args: []string{"-c", "exec " + manifest.Scripts.Signed}, Dir: folder,
		Env: []string{"FJORD_URL=" + api, "PORT=" + port, "FJ_JOIN_KEY=" + testkit.JoinKey},
	}).WaitLog(t, dashLimit, "Open http://localhost:"+port)
	return "http://localhost:" + port + "/"
}

// signedCaller is a page with the globals sdk, url and call, which has not joined.
func signedCaller(d *dashboard, node *testkit.Fjord, name, page string) *caller {
	d.t.Helper()
	c := &caller{visitor: d.visit(name, page, 1280, 800)}
	c.run(fmt.Sprintf(`globalThis.url = %q; globalThis.sdk = await import(url + "/client.js"); globalThis.events = [];
		globalThis.call = new sdk.Call({ reconnect: { renewToken: async () => { events.push("renewToken"); return null; } } })
			.on("socketOpen", () => events.push("socketOpen"))
			.on("authError", (reason) => events.push(reason))
			.on("localIdentityChanged", (own) => events.push("own " + own.identity + " " + own.attributes?.role))
			.on("peerUpdated", (peer) => events.push("other " + peer.identity + " " + peer.attributes?.role))`, node.API))
	return c
}

//fjord:soak TestPackages checks identities in the client; this adds changes of attributes, and refusals
func TestIdentityInTheClient(t *testing.T) {
	overlap(t, light)
	node, page := startNode(t, map[string]string{"FJ_JOIN_KEY": testkit.JoinKey}), emptyPage(t)
	m := &meeting{t: t, node: node, room: node.MustPostRoom(t, `{"maxPeers":2}`).ID}
	join := func(identity string, claims map[string]any) string {
		return fmt.Sprintf(`call.join(url, %q, { identity: "forged" })`, testkit.JoinToken(testkit.JoinKey, m.room, identity, claims))
	}
	d := openDashboard(t, page)
	ana, ben, late := signedCaller(d, node, "Ana", page), signedCaller(d, node, "Ben", page), signedCaller(d, node, "Late", page)
	ana.run("await " + join("ana", map[string]any{"attributes": map[string]any{"role": "teacher"}}))
	ben.run("await " + join("ben", nil))
	ana.until("she knows herself", `events.includes("own ana teacher") && call.getLocalEndpoint().attributes.role === "teacher"`)
	ana.until("Ben has no attributes", `call.getParticipants().some((p) => p.identity === "ben" && p.attributes === undefined)`)
	ben.until("Ana was there", `call.getParticipants().some((p) => p.identity === "ana" && p.attributes.role === "teacher")`)

	ben.do("evaluate", map[string]any{"code": `call.getLocalEndpoint().id`}, &ben.peer)
	m.moderate(http.MethodPatch, "/peer/"+ben.peer, `{"attributes":{"role":"speaker"}}`)
	ben.until("he is told", `events.includes("own ben speaker")`)
	ana.until("she is told", `events.includes("other ben speaker")`)
	ben.run(`call.updatePeerMetadata({ n: 1, attributes: { role: "teacher" } })`)
	ana.until("metadata change no attribute", `call.getParticipants().some((p) => p.metadata.n === 1 && p.attributes.role === "speaker")`)
	m.moderate(http.MethodPatch, "/peer/"+ben.peer, `{"attributes":{"role":null}}`)
	ana.until("the last attribute is gone", `events.includes("other ben undefined")`)
	ben.until("the last attribute is gone", `call.getLocalEndpoint().attributes === undefined`)

	late.fails(join("late", nil), "room-full: This call is full.")
	late.fails(join("late", map[string]any{"permissions": map[string]any{"fly": true}}),
		"bad-join-token: The server does not let us in: invalid token: permissions: ")
	late.until("neither is retried", `events.join() === "socketOpen,socketOpen,invalid token" && call.state.status === "disconnected"`)

	ana.run(`call.leave(); events.length = 0; await ` + join("ana", nil))
	ana.until("the next join reports the identity again", `events.includes("own ana teacher")`)
}

// TestVerifiedNames: a guest who takes a verified name looks different on the call page and in the dashboard.
//
//fjord:soak a further test of the call page
func TestVerifiedNames(t *testing.T) {
	overlap(t, light)
	const name = "Teacher <img src=x>"
	node, page := callNode(t, "FJ_JOIN_KEY", testkit.JoinKey, "FJ_CHECK_ORIGIN", "false"), emptyPage(t)
	room, link := callLink(t, node, "", `{"chat":true}`)
	board := openDashboard(t, node.API+"/dashboard")
	guest := board.visit(name, link, 1280, 800)
	guest.until("the lobby is shown", `!document.querySelector("#lobby").hidden`)
	guest.do("fill", map[string]any{"selector": "#name", "text": name}, nil)
	guest.click("Join to listen")
	guest.until("the call is shown", "!!"+tile("You"))
	teacher := signedCaller(board, node, "teacher", page)
	teacher.run(fmt.Sprintf(`await call.join(url, %q, { name: "chosen" }); await call.microphone.start(); await call.sendMessage({ chat: "hello" })`,
		testkit.JoinToken(testkit.JoinKey, room, "user-1", map[string]any{
			"attributes": map[string]any{"name": name}, "permissions": map[string]any{"sendMessages": true},
		})))
	// shown lists the names in some elements, with "verified" before those that have the badge.
	shown := func(v *visitor, selector string, want ...string) {
		t.Helper()
		v.until(fmt.Sprintf("%s shows %q", selector, want), fmt.Sprintf(`[...document.querySelectorAll(%q)].filter((e) => e.querySelector("bdi")).map((e) =>
			(e.querySelector(".verified:not([hidden])") ? "verified " : "") + e.querySelector("bdi").textContent).sort().join() === %q`,
			selector, strings.Join(want, ",")))
	}
	shown(guest, "#stage li", "You", "verified "+name)
	shown(guest, "#messages p", "verified "+name)
	guest.click("Participants")
	shown(guest, "#participant-list li", "Guest: "+name, "verified "+name)
	guest.shoot("verified-call", 1280, 800, "light")
	guest.accessible("verified names")

	board.fill(testkit.Token)
	operator := &visitor{board, "the operator"}
	testkit.Within(t, time.Minute, "both peers are measured", paced(func() bool { return strings.Count(board.says("#peers"), name) == 2 }))
	shown(operator, "#peers tr", name, "verified "+name)
	board.shoot("verified-peers", 1280, 900, "light")
	board.part("rooms")
	shown(operator, "#rooms .peers > li", name, "verified "+name)

	ids := peers(t, node, room)
	teacher.do("evaluate", map[string]any{"code": `call.getLocalEndpoint().id`}, &teacher.peer)
	m := &meeting{t: t, node: node, room: room}
	m.moderate(http.MethodPatch, "/peer/"+teacher.peer, `{"attributes":{"name":null}}`)
	shown(guest, "#stage li", "You", "verified user-1")
	m.moderate(http.MethodPatch, "/peer/"+slices.DeleteFunc(ids, func(id string) bool { return id == teacher.peer })[0], `{"identity":"user-2"}`)
	shown(guest, "#participant-list li", "verified user-1", "verified user-2")
	shown(operator, "#rooms .peers > li", "verified user-1", "verified user-2")
}
