//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// fjordRoom: the components preview, join, change rooms and leave, in strict mode.
func (p *project) fjordRoom(t *testing.T) {
	m, ana, ben := lossyCallers(t, anyBrowser(t, newest.browser, p.url), p.url)
	ana.run(`await call.join(url, token, { name: "Ana" }); call.camera.use(plain("#f00")); await call.microphone.start(); call.show(document.body)`)
	ben.run(`await import("./out/room.js"); globalThis.props = { url, camera: true, microphone: true, metadata: { name: "Ben" } }; render(props)`)
	ben.until("there is a preview before the join", `colorOf(document.querySelector("#own") ?? { readyState: 0 }) === "green" && devices.microphones.length > 1`)
	ben.run(`render({ ...props, token })`)
	ben.until("Ana is seen and heard", `peers[0]?.metadata.name === "Ana" && colorOf(document.querySelector(".peer")) === "red" && audible(document.querySelector("audio") ?? {})`)
	ana.until("Ben's camera has layers", `remote("camera")?.simulcastConfig.enabled === true && !!remote("microphone")`)
	ben.run(`call.microphone.setMuted(true); render({ ...props, token, metadata: { name: "Benjamin" } })`)
	ana.until("his metadata follow the prop", `call.getParticipants()[0]?.metadata.name === "Benjamin"`)
	m.moderate(http.MethodPatch, "/peer/"+ana.peer, `{"identity":"user-1","attributes":{"role":"host"}}`)
	m.moderate(http.MethodPatch, "/peer/"+ben.peer, `{"identity":"user-2"}`)
	ben.until("the hooks have the identities", `peers[0]?.identity === "user-1" && peers[0].attributes.role === "host" && call.getLocalEndpoint().identity === "user-2"`)

	m.room = m.node.MustPostRoom(t, "").ID
	ana.run(fmt.Sprintf(`await call.join(url, %q)`, m.invite().Token))
	ben.run(fmt.Sprintf(`globalThis.captured = call.camera.track; render({ ...props, token: %q })`, m.invite().Token))
	ana.until("his devices are as they were", `colorOf(document.querySelector("video") ?? { readyState: 0 }) === "green" && remote("microphone")?.mutedBy === "peer"`)
	ben.run(`render(null)`)
	ben.until("unmounting closes the devices", `captured.readyState === "ended" && errors.length === 0`)
	ana.until("Ben has left", `call.getParticipants().length === 0`)
	ben.run(`render({ ...props, token: "wrong" })`)
	ben.until("a failure is reported once", `errors.join() === "bad-token" && !!call.camera.stream`)
	ben.run(fmt.Sprintf(`render({ ...props, token: %q })`, m.invite().Token))
	ana.until("the next attempt has the devices", `colorOf(document.querySelector("video") ?? { readyState: 0 }) === "green"`)

	ana.run(`call.camera.use(plain("#f00")); await call.microphone.start()`)
	ben.run(`render(null)`)
	ana.until("Ben has left again", `call.getParticipants().length === 0`)
	ben.run(fmt.Sprintf(`render({ ...props, options: { pool: true }, token: %q })`, m.invite().Token))
	ben.until("a pool shows and plays Ana", `call.playsAudio && colorOf(document.querySelector(".peer") ?? { readyState: 0 }) === "red" &&
		!document.querySelector("audio") && audible(call.getAudioElements().find((e) => e.dataset.peer === peers[0]?.id) ?? {})`)
	ben.quiet()
}

// componentTracks: useTracks has the tracks of a file, and the hooks' camera has layers.
func (p *project) componentTracks(t *testing.T) {
	resources := t.TempDir()
	sources := filepath.Join(resources, "file_component_sources")
	if err := os.MkdirAll(sources, 0o750); err != nil {
		t.Fatal(err)
	}
	testkit.EncodeClip(t, "-f", "lavfi", "-i", "sine=duration=3", "-c:a", "libopus", "-page_duration", "20000",
		filepath.Join(sources, "tone.ogg"))
	node := startNode(t, map[string]string{"FJ_COMPONENTS_USED": "file", "FJ_RESOURCES_BASE_PATH": resources})
	m := &meeting{t: t, node: node, room: node.MustPostRoom(t, "").ID}
	post(t, node, "/room/"+m.room+"/component", `{"type":"file","options":{"filePath":"tone.ogg","loop":true}}`, new(any))
	d := anyBrowser(t, newest.browser, p.url)
	ana, ben := m.caller(d, "Ana", p.url), m.caller(d, "Ben", p.url)
	ben.run(`await import("./out/react.js")`)
	ben.until("the file plays", `document.querySelector("audio")?.currentTime > 0.2`)
	ana.run(`globalThis.call = await sdk.join(url, token)`)
	ana.until("Ben's camera has layers", `remote("camera")?.simulcastConfig.enabled === true`)
}

// gitInstall installs a repository that has the checkout's client files, by its git URL.
func (p *project) gitInstall(t *testing.T) {
	repository, app := &project{t: t, folder: t.TempDir()}, &project{t: t, folder: t.TempDir()}
	repository.sh(`(cd "$ROOT" && tar -c --exclude node_modules --exclude dist .gitignore package.json client) | tar -x &&
		git init -q && git add . && git -c user.name=test -c user.email=test@localhost commit -qm client`)
	app.write("package.json", `{"type":"module"}`)
	app.write("app.ts", `import { type Call, FishjamClient } from "@fjord-media/client";
		const none: Call | undefined = undefined;
		if (new FishjamClient().status !== "new" || none) throw new Error("no client");`)
	app.sh(`npm install --prefer-offline git+file://` + repository.folder + ` && ln -s "$MODULES/node_modules/react" node_modules/ &&
		tsc --strict --target es2022 --module nodenext app.ts && node app.js &&
		node --input-type=module -e 'import { FjordRoom } from "@fjord-media/client/react"' &&
		[ "$(gzip -9 <node_modules/@fjord-media/client/client/dist/fjord.min.js | wc -c)" -lt 32000 ] && [ "$(ls node_modules | wc -l)" = 2 ]`)
}
