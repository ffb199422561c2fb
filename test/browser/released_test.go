//go:build e2e

package browser

import (
	"fmt"
	"path/filepath"
	"testing"
)

// TestReleasedPrograms type-checks and runs the client programs of each release against today's
// packages. call.ts exports start, and app.tsx exports App. Both show the buttons Join, Publish and
// Leave, and publish again after another Join.
func TestReleasedPrograms(t *testing.T) {
	folders, err := filepath.Glob("../compat/testdata/*/client")
	if err != nil || len(folders) == 0 {
		t.Fatalf("no programs: %v", err)
	}
	installed := newProject(t)
	installed.sh(`ln -s "$ROOT/client/node_modules/@types" node_modules/`)
	browser := anyBrowser(t, "chromium", installed.url).bridge
	for _, folder := range folders {
		release := filepath.Base(filepath.Dir(folder))
		installed.sh(fmt.Sprintf(`cp -r "$ROOT/test/compat/testdata/%s/client" %[1]s`, release))
		for file, entry := range map[string]string{
			"call.ts": `program.start(url, token);`,
			"app.tsx": `import { createRoot } from "react-dom/client";
				createRoot(document.body.appendChild(document.createElement("div"))).render(<program.App url={url} token={token} />);`,
		} {
			path := release + "/" + file
			t.Run(path, func(t *testing.T) {
				p := &project{t: t, folder: installed.folder, url: installed.url}
				p.sh("tsc --noEmit --strict --target es2022 --module preserve --jsx react-jsx " + path)
				p.bundle("program.jsx", `import * as program from "./`+path+`";`+entry)
				watchPublishAndReturn(t, &dashboard{t: t, bridge: browser}, p.url)
			})
		}
	}
}

// trackConnections lets a test judge a program by its peer connections, without its client object.
const trackConnections = `globalThis.opened = [];
	globalThis.RTCPeerConnection = class extends RTCPeerConnection {
		constructor(options) { super(options); opened.push(this); }
	};
	globalThis.reports = async (type) => [...(await opened.at(-1)?.getStats())?.values() ?? []].filter((r) => r.type === type);
	globalThis.decodes = async () => {
		const sum = async (field) => (await reports("inbound-rtp")).reduce((total, r) => total + (r[field] ?? 0), 0);
		const frames = await sum("framesDecoded"), energy = await sum("totalAudioEnergy");
		await sleep(500);
		return await sum("framesDecoded") > frames && await sum("totalAudioEnergy") > energy;
	};`

func watchPublishAndReturn(t *testing.T, d *dashboard, page string) {
	m := meet(t, newest, "")
	ana := m.caller(d, "Ana", page)
	ben := m.caller(d, "Ben", page)
	ana.run(mediaHelpers + trackConnections + `globalThis.call = await sdk.join(url, token);
		call.camera.use(plain("#f00")); await call.microphone.start(); call.show(document.body)`)
	ben.run(mediaHelpers + trackConnections + `await import("./out/program.js")`)
	plays := func(c *caller, color string) {
		t.Helper()
		c.until("it plays the other's audio and "+color+" video",
			`[...document.querySelectorAll("video:not([data-local])")].some((video) => colorOf(video) === "`+color+`") && decodes()`)
	}

	ben.click("Join")
	plays(ben, "red")
	ben.click("Publish")
	plays(ana, "green")
	ben.until("it sends simulcast", `reports("outbound-rtp").then((all) => all.some((r) => r.rid && r.framesSent > 0))`)

	ben.click("Leave")
	ana.until("Ben has left", `call.getParticipants().length === 0`)
	ben.click("Join")
	plays(ana, "green")
	plays(ben, "red")
	ben.run(`if (opened.length !== 2) throw new Error(opened.length + " connections for two joins")`)
	ben.quiet()
}
