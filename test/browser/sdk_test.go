//go:build e2e

package browser

// What our own SDK has beyond the published one.

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// caller is a page with the globals url, token, sdk (as the node serves it), and some helpers.
type caller struct {
	*visitor
	peer string
}

func (m *meeting) caller(d *dashboard, name, page string) *caller {
	m.t.Helper()
	i := m.invite()
	c := &caller{d.visit(name, page, 1280, 800), i.Peer}
	c.run(fmt.Sprintf(`Object.assign(globalThis, {
		url: %q, token: %q, sdk: await import("http://%[1]s/client.js"),
		remote: (source, kind) => Object.values(call.getRemoteTracks()).find((t) => t.source === source && (!kind || t.track?.kind === kind)),
		async arrives({ track }) {
			const count = async () => [...(await call.getStatistics(track)).values()].find((r) => r.type === "inbound-rtp")?.packetsReceived;
			const before = await count();
			await new Promise((resolve) => setTimeout(resolve, 1000));
			return await count() !== before;
		},
	})`, i.Host, i.Token))
	return c
}

// run runs statements in the page.
func (c *caller) run(code string) {
	c.t.Helper()
	c.do("evaluate", map[string]any{"code": "(async () => { " + code + "\n})()"}, nil)
}

// fails expects a promise to be rejected with "<code>: <text>", or the beginning of it.
func (c *caller) fails(promise, want string) {
	c.t.Helper()
	var got string
	c.do("evaluate", map[string]any{"code": promise + `.then(() => "no error", (e) => e.code + ": " + e)`}, &got)
	if !strings.HasPrefix(got, want) {
		c.t.Errorf("%s: %q, want %q", promise, got, want)
	}
}

func (c *caller) moves(selector string) {
	c.t.Helper()
	c.until(selector+" moves", `(async () => {
		const video = document.querySelector("`+selector+`"), frames = `+framesOf+`;
		const before = video && frames(video);
		await new Promise((resolve) => setTimeout(resolve, 1000));
		return !!video && frames(video) > before + 1;
	})()`)
}

func (m *meeting) moderate(method, path, request string) {
	m.t.Helper()
	if status, body, err := m.node.Do(method, "/room/"+m.room+path, request); err != nil || status != http.StatusNoContent {
		m.t.Fatalf("%s %s: %d %s %v", method, path, status, body, err)
	}
}

func emptyPage(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`<!doctype html><link rel="icon" href="data:,"><body>`))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// twoCallers have joined as the global call. Ana is in Chromium.
func twoCallers(t *testing.T, browser string) (m *meeting, ana, ben *caller) {
	m, page := meet(t, newest, ""), emptyPage(t)
	ana, ben = m.caller(openDashboard(t, page), "Ana", page), m.caller(openOn(t, browser, nil, page), "Ben", page)
	for _, c := range []*caller{ana, ben} {
		c.run(`globalThis.call = await sdk.join(url, token); globalThis.messages = [];
			call.camera.constraints = { video: { width: 960, height: 540, frameRate: 10 } };
			call.on("message", (m) => messages.push(m)).show(document.body)`)
	}
	return m, ana, ben
}

//fjord:soak waits for layer changes, and runs alone
func TestLayersFollowTheElement(t *testing.T) {
	eachBrowser(t, onlyChromium, func(t *testing.T, browser string) {
		_, ana, ben := twoCallers(t, browser)
		ana.run(`await call.camera.start()`)
		ben.moves("video")
		style := func(css string) { ben.run(`document.querySelector("video").style.cssText = "` + css + `"`) }
		for _, step := range [][2]string{{"120", "l"}, {"300", "m"}, {"600", "h"}} {
			style("height: " + step[0] + "px")
			ben.until("layer "+step[1]+" arrives", `remote("camera").encoding === "`+step[1]+`"`)
		}
		for _, hidden := range []string{"display: none", "margin-top: 5000px"} {
			style(hidden)
			ben.until("nothing arrives", `arrives(remote("camera")).then((yes) => !yes)`)
			ben.until("that is no outage", `arrives(remote("camera")).then(() => call.state.status === "connected")`)
			style("")
			ben.moves("video")
		}
		ben.until("the statistics are in words", `call.getQuality().then((q) => q.receiveKbps > 0 && q.text.startsWith("The connection is good: 0 kbit/s up"))`)
		ben.quiet()
	})
}

//fjord:soak a further test of the client's devices
func TestDevices(t *testing.T) {
	overlap(t, heavy)
	_, ana, ben := twoCallers(t, "chromium")
	ana.run(`await call.microphone.start(); await call.camera.start();
		globalThis.first = { microphone: call.microphone.track, camera: call.camera.track, id: call.microphone.trackId }`)
	for _, c := range []*caller{ana, ben} {
		c.until("Ana speaks", `call.getSpeakers().join() === "`+ana.peer+`" && !!document.querySelector("[data-speaking]")`)
	}
	ana.run("const { listDevices } = sdk;\n" + testkit.Block(t, "client/README.md", "Devices", "js"))
	ana.until("the first devices are off", `first.microphone.readyState === "ended" && first.camera.readyState === "ended" && call.microphone.trackId === first.id`)
	ben.until("both are muted", `remote("microphone").mutedBy === "peer" && remote("camera").mutedBy === "peer"`)
	ben.moves("video[data-source=screen]")
	ben.until("the screen has sound", `!!remote("screen", "audio") && arrives(remote("screen", "audio"))`)
	ana.run(`call.screen.stop(); call.microphone.setMuted(false); await call.camera.start(); call.microphone.track.onended()`) // unplugged
	ben.moves("video[data-source=camera]")
	ben.until("Ana is heard", `!remote("screen") && arrives(remote("microphone"))`)
	ana.fails(`call.camera.start("no such camera")`, "device-missing: No matching camera was found. Plug one in")
	ana.until("the error names its device", `call.camera.start("no such camera").catch((error) => error.source === "camera")`)
	ben.moves("video[data-source=camera]")
	ana.quiet()
}

func TestClientIsToldOfModeration(t *testing.T) {
	overlap(t, light)
	m, ana, ben := twoCallers(t, "firefox")
	ana.run(`await call.microphone.start()`)
	ben.until("Ana is heard", `!!remote("microphone")?.track && arrives(remote("microphone"))`)
	var track string
	ana.do("evaluate", map[string]any{"code": `call.microphone.trackId`}, &track)
	m.moderate(http.MethodPatch, "/peer/"+ana.peer+"/track/"+track, `{"muted":true}`)
	ana.until("she is muted", `call.microphone.mutedBy === "server"`)
	ben.until("Ana is not heard", `remote("microphone").mutedBy === "server" && arrives(remote("microphone")).then((yes) => !yes)`)
	m.moderate(http.MethodPatch, "/peer/"+ana.peer+"/track/"+track, `{"muted":false}`)

	ana.fails(`call.sendMessage("hello")`, "not-permitted")
	m.moderate(http.MethodPatch, "/peer/"+ana.peer, `{"permissions":{"publishAudio":false,"sendMessages":true}}`)
	ana.until("her microphone is off", `!call.permissions.publishAudio && !call.microphone.stream`)
	ana.fails(`call.microphone.start()`, "not-permitted: You may not use the microphone in this call. Ask the host")
	ben.until("her track is gone", `!remote("microphone")`)
	ana.fails(`call.sendMessage("x".repeat(2e6))`, "message-too-large")
	ana.run(`await call.sendMessage({ hand: "✋" }, "` + ben.peer + `")`)
	ben.until("the message is there", `messages[0]?.message.hand === "✋" && messages[0].private && messages[0].from === "`+ana.peer+`"`)

	m.moderate(http.MethodPatch, "/peer/"+ana.peer, `{"permissions":{"publishAudio":true}}`)
	ana.until("she may speak", `call.microphone.permitted`)
	ana.run(`await call.microphone.start()`)
	ben.until("Ana is heard again", `!!remote("microphone")?.track && arrives(remote("microphone"))`)
	m.moderate(http.MethodDelete, "/peer/"+ana.peer+"?reason=Bye", "")
	ana.until("she knows why", `call.state.text === "You were removed from this call: Bye" && !call.microphone.stream`)
}

// The published SDK knows no permissions, and goes on sending.
//
//fjord:soak TestRandomMeeting changes the permissions of this SDK only with some seeds
func TestPermissionsHoldAgainstThePublishedSDK(t *testing.T) {
	overlap(t, light)
	m := meet(t, newest, "")
	a, b := m.join("a"), m.join("b")
	tracks := a.both()
	for path, permissions := range map[string]string{a.id(): `"publishAudio":%t,"publishVideo":%[1]t`, b.id(): `"subscribe":%t`} {
		b.progress(tracks...)
		m.moderate(http.MethodPatch, "/peer/"+path, `{"permissions":{`+fmt.Sprintf(permissions, false)+`}}`)
		b.until(joinLimit, "has no tracks", func(v view) bool { return len(v.Tracks) == 0 })
		m.moderate(http.MethodPatch, "/peer/"+path, `{"permissions":{`+fmt.Sprintf(permissions, true)+`}}`)
	}
	b.progress(tracks...)
}

func TestJoinSaysWhatIsWrong(t *testing.T) {
	overlap(t, light)
	m, page := meet(t, newest, ""), emptyPage(t)
	d := openDashboard(t, page)
	c := m.caller(d, "Ana", page)
	closed := `"127.0.0.1:` + strconv.Itoa(testkit.FreePorts(t, 1)[0]) + `"`
	c.fails(`sdk.join(undefined, token)`, "bad-url")
	c.fails(`sdk.join("ftp://" + url, token)`, "bad-url")
	c.fails(`sdk.join(`+closed+`, token)`, "unreachable: There is no connection to ws://127.0.0.1")
	c.fails(`sdk.join(url, token.slice(1))`, "bad-token: The server does not let us in: invalid token. Get a new")
	for options, want := range map[string]string{
		`pool: { audio: 17 }`: "pool.audio is a number from 1 to 16", `pool: { video: "many" }`: "pool.video is a number",
		`pool: "false"`: "pool is a boolean", `pool: { videos: 2 }`: "pool is a boolean", `autoSubscribe: "true"`: "autoSubscribe is a boolean",
	} {
		c.run(fmt.Sprintf(`const error = await sdk.join(url, token, { %s }).catch((error) => error);
			if (!(error instanceof TypeError && error.message.includes(%q))) throw new Error("got " + error)`, options, want))
	}
	c.run(fmt.Sprintf(`(await sdk.join(url, %q, { pool: { audio: "2.5", video: undefined } })).leave()`, m.invite().Token))
	for _, address := range []string{`url + "/socket/peer/websocket"`, `" HTTP://" + url + "/\r\n"`, `"ws://" + url`, `[` + closed + `, url]`} {
		c.run(fmt.Sprintf(`(await sdk.join(%s, "\ufeff%s\r\n")).leave()`, address, m.invite().Token))
	}
	c.run(`globalThis.call = await sdk.join(url, "wrong", { reconnect: { renewToken: async () => ({ token }) } })`)
	c.fails(`sdk.join(url, token)`, "already-connected")
	c.fails(fmt.Sprintf(`sdk.join(url, %q, { metadata: "x".repeat(300000) })`, m.invite().Token), "refused: The server does not let us in: metadata of 300002 bytes")

	var added struct{ Data struct{ Token string } }
	post(t, m.node, "/room/"+m.room+"/peer", `{"type":"webrtc","options":{"enableSimulcast":false}}`, &added)
	c.run(fmt.Sprintf(`await (await sdk.join(url, %q)).camera.start()`, added.Data.Token))
	c.until("the camera comes without layers", `remote("camera")?.simulcastConfig.enabled === false`)

	plain := m.caller(d, "Ben", strings.Replace(page, "127.0.0.1", "plain.test", 1))
	plain.fails(`new sdk.Call().camera.start()`, "no-https: Cameras, microphones and screens need HTTPS. Open this page")
}

// The first TURN servers that the client is told of are dead, and it takes later ones into the
// connection that it has. Its line is slow, so that the ICE restart takes a while: Firefox must
// not give up on the dead servers in the middle of it.
func TestNewTURNServers(t *testing.T) {
	overlap(t, light)
	eachBrowser(t, onlyFirefox, func(t *testing.T, browser string) {
		_, ana, ben := twoCallers(t, browser)
		ben.run(fmt.Sprintf(`const { endpoint } = call, receive = endpoint.receiveMediaEvent;
			let rounds = 0;
			endpoint.receiveMediaEvent = (text) => {
				if (!text.includes('"offerData"')) setTimeout(receive, 100 * rounds, text);
				else receive(rounds++ ? text : text.replace(/"serverPort":\d+/g, '"serverPort":%d'));
			};
			await call.microphone.start();
			globalThis.first = endpoint.negotiation`, testkit.FreePorts(t, 1)[0]))
		ana.until("Ben is heard", `!!remote("microphone")?.track && arrives(remote("microphone"))`)
		ben.run(`if (call.endpoint.negotiation !== first) throw new Error("Ben has joined anew")`)
	})
}
