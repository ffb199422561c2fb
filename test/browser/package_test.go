//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fjord-media/fjord/internal/testkit"
)

// project is an empty npm project into which our packages were installed as their READMEs say.
type project struct {
	t           *testing.T
	folder, url string
}

func newProject(t *testing.T) *project {
	p := &project{t: t, folder: t.TempDir()}
	p.write("package.json", `{"type":"module"}`)
	p.write("index.html", `<!doctype html><link rel="icon" href="data:,"><script src="node_modules/@fjord-media/client/dist/fjord.min.js"></script><body>`)
	p.sh(`"$ROOT/scripts/client.sh" && npm pack "$ROOT/client" "$ROOT/client/react"`)
	p.sh(testkit.Doc(t, "client/README.md", "Install", 1)[0])
	p.sh(testkit.Doc(t, "client/react/README.md", "Install", 1)[0])
	p.sh(`for name in react react-dom @fishjam-dev; do ln -s "$MODULES/node_modules/$name" node_modules/; done`)
	server := httptest.NewServer(http.FileServer(http.Dir(p.folder)))
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

func (p *project) write(name, text string) {
	p.t.Helper()
	if err := os.WriteFile(filepath.Join(p.folder, name), []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

func (p *project) sh(line string) {
	p.t.Helper()
	cmd := exec.Command("sh", "-c", `PATH="$ROOT/client/node_modules/.bin:$PATH"; `+line)
	cmd.Dir = p.folder
	cmd.Env = append(os.Environ(), "ROOT="+testkit.Root(p.t), "MODULES="+modules(p.t), "npm_config_legacy_peer_deps=true", "npm_config_audit=false")
	if out, err := cmd.CombinedOutput(); err != nil {
		p.t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// bundle makes out/<name>.js of a program.
func (p *project) bundle(name, text string) {
	p.t.Helper()
	p.write(name, text)
	p.sh("esbuild --bundle --format=esm --jsx=automatic --outdir=out " + name)
}

func testdata(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestPackages(t *testing.T) {
	overlap(t, heavy)
	p := newProject(t)
	original := testdata(t, "original.ts")
	p.bundle("original.ts", original)
	p.bundle("replaced.ts", strings.ReplaceAll(original, "@fishjam-dev/ts-client", "@fjord-media/client"))
	const check = "tsc --noEmit --strict --target es2022 --module preserve "
	p.sh(check + "--skipLibCheck original.ts && " + check + "replaced.ts")
	p.bundle("readme.js", testkit.Block(t, "client/README.md", "Join a call", "js")+"\nglobalThis.call = call;")
	p.bundle("hooks.jsx", testdata(t, "hooks.jsx"))
	p.bundle("room.jsx", testdata(t, "room.jsx"))
	const mount = `
		import { StrictMode } from "react";
		import { createRoot } from "react-dom/client";
		globalThis.root = createRoot(document.body.appendChild(document.createElement("div")));
		root.render(<StrictMode><App url={url} token={token} /></StrictMode>);`
	p.bundle("components.jsx", testkit.Block(t, "client/react/README.md", "Join a call", "js")+mount)
	p.bundle("react.jsx", testkit.Block(t, "client/react/README.md", "Hooks with Fishjam's names", "js")+mount)

	t.Run("import replaced", func(t *testing.T) { eachBrowser(t, onlyChromium, p.importReplaced) })
	t.Run("READMEs", p.readmes)
	t.Run("hooks", p.hooks)
	t.Run("devices of hooks", p.devicesOfHooks)
	t.Run("track ref", p.trackRef)
	t.Run("FjordRoom", p.fjordRoom)
	t.Run("useSubscription", p.useSubscription)
	t.Run("component tracks", p.componentTracks)
	t.Run("git install", p.gitInstall)
}

func (p *project) importReplaced(t *testing.T, browser string) {
	m, d := meet(t, newest, ""), openOn(t, browser, nil, p.url)
	var stories [2][]string
	for i, name := range []string{"original", "replaced"} {
		m.room = m.node.MustPostRoom(t, "").ID
		a, b := m.invite(), m.invite()
		d.do("evaluate", map[string]any{"code": fmt.Sprintf(`import("%s/out/%s.js").then((app) => app.run(%q, [%q, %q]))`, p.url, name, a.Host, a.Token, b.Token)}, &stories[i])
	}
	if diff := cmp.Diff(stories[0], stories[1]); diff != "" || len(stories[0]) < 30 {
		t.Errorf("%d events with the published SDK (-), and with ours (+):\n%s", len(stories[0]), diff)
	}
}

func (p *project) readmes(t *testing.T) {
	m, d := meet(t, newest, ""), openDashboard(t, p.url)
	ana, ben := m.caller(d, "Ana", p.url), m.caller(d, "Ben", p.url)
	ana.run(`await import("./out/readme.js")`)
	ben.run(`await import("./out/react.js")`)
	ben.says("main", "joined", "Camera off")
	for _, c := range []*caller{ana, ben} {
		c.moves("video:not([data-local])")
		c.until("sound plays", `document.querySelector("audio")?.currentTime > 0.2`)
	}
	ben.click("Camera off")
	ana.until("only her own picture is left", `document.querySelectorAll("video").length === 1`)
	ben.click("Camera on")
	ana.moves("video:not([data-local])")
	ben.run(`root.unmount()`)
	ana.until("Ben has left", `Object.keys(call.getRemotePeers()).length === 0`)
	ben.run(`await import("./out/components.js")`)
	ben.says("main", "Ana", "Stop video")
	ben.moves("figure video")
	ana.moves("video:not([data-local])")
	ana.quiet()
	ben.quiet()
}

func (p *project) hooks(t *testing.T) {
	m, d := meet(t, newest, ""), openDashboard(t, p.url)
	ana, ben := m.caller(d, "Ana", p.url), m.caller(d, "Ben", p.url)
	ana.run(`globalThis.call = await Fjord.join(url, token, { metadata: { name: "Ana" } })`) // the plain script
	ben.run(`await import("./out/hooks.js")`)
	ben.until("it is rendered", `globalThis.hooks?.status === null`)
	ben.run(`hooks.connect({ url, token: "wrong" })`)
	ben.until("it is refused", `hooks.status === "error" && hooks.connection.error.code === "bad-token"`)
	ben.run(`hooks.init(); hooks.connect({ signaling: { host: url }, token, peerMetadata: {} })`)
	ben.until("it has joined", `hooks.status === "joined" && hooks.reconnection.isIdle && hooks.names[0] === "Ana" && !!hooks.microphone.deviceInfo`)
	ben.run(`await hooks.microphone.addTrack(); hooks.microphone.start(hooks.microphone.devices.at(-1).deviceId)`)
	ben.until("the choice is kept", `localStorage.getItem("fjord last Audio device")?.includes(hooks.microphone.devices.at(-1).deviceId) === true`)
	ben.until("he speaks", `hooks.speakers.length === 1 && hooks.microphone.broadcast.metadata.by === "default"`)
	ben.run(`await hooks.microphone.muteTrack({ by: "hand" })`)
	ana.until("Ben is muted", `remote("microphone")?.mutedBy === "peer" && remote("microphone").metadata.by === "hand"`)
	ben.run(`hooks.microphone.stop(); hooks.screen.start()`)
	ana.until("there is only the screen", `!remote("microphone") && !!remote("screen")?.track`)
	m.moderate(http.MethodPatch, "/peer/"+ben.peer, `{"permissions":{"sendMessages":true}}`)
	m.moderate(http.MethodPost, "/message", `{"message":"hello"}`)
	ben.until("he is told", `hooks.permissions.sendMessages && messages.join() === "hello"`)
	ben.run(`hooks.disconnect()`)
	ben.until("he has left", `hooks.status === null && !hooks.names.length`)
	ben.quiet()
}
