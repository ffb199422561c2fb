//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// tint is a processor that is slow to start. It keeps the right half of the camera, and paints the left half.
const tint = `globalThis.signals = [];
globalThis.tint = (color) => async (track, signal) => {
	signals.push(signal);
	const source = Object.assign(document.createElement("video"), { srcObject: new MediaStream([track]), muted: true });
	await Promise.all([source.play(), sleep(400)]);
	return painted((pen) => { pen.drawImage(source, 0, 0, 160, 90); pen.fillStyle = color; pen.fillRect(0, 0, 80, 90); }, signal).getVideoTracks()[0];
};`

//fjord:soak a further test of the client's devices
func TestProcessors(t *testing.T) {
	overlap(t, light)
	page := emptyPage(t)
	_, ana, ben := lossyCallers(t, anyBrowser(t, newest.browser, page), page)
	ana.run(tint + `await call.join(url, token); await call.camera.setProcessor(tint("#f00"))`)
	// Ben's element plays the bare track, so it shows every frame that arrives. The fake camera is green.
	ben.run(`globalThis.video = Object.assign(element("video"), { autoplay: true, muted: true }); globalThis.seen = new Set();
		const look = () => { seen.add(colorOf(video, 0.1)); video.requestVideoFrameCallback(look); };
		call.on("trackReady", ({ track, stream }) => { if (track.kind === "video") { video.srcObject = stream; look(); } });
		await call.join(url, token)`)
	shows := func(left, right string) {
		t.Helper()
		ben.until("the video is "+left+" and "+right, fmt.Sprintf(`colorOf(video, 0.1) === %q && colorOf(video, 0.9) === %q`, left, right))
	}
	ana.run(`await call.camera.start()`)
	shows("red", "green")
	ana.run(`call.camera.use(plain("#00f"))`)
	shows("red", "blue")
	ana.run(`call.camera.stop(); call.camera.setMuted(true); await call.camera.start(); call.camera.setMuted(false)`)
	shows("red", "green")
	ana.run(`call.camera.setProcessor(() => new Promise(() => {})); await call.camera.setProcessor(tint("#00f"))`)
	shows("blue", "green")
	ana.fails(`call.camera.setProcessor(async () => { throw new Error("no model"); })`, "processor-failed: The track processor failed: no model.")
	ana.until("the camera is off", `!call.camera.stream && !call.camera.deviceId && call.camera.error.code === "processor-failed" && signals.every((s) => s.aborted)`)
	ana.fails(`call.camera.start()`, "processor-failed")
	ana.run(`await call.camera.setProcessor(() => plain("#f00"))`)
	ana.fails(`call.camera.start()`, "processor-failed: The track processor failed: it must return a MediaStreamTrack")
	ben.run(`if (seen.has("green") || !seen.has("red")) throw new Error("frames on the left: " + [...seen])`)
	ana.run(`await call.camera.setProcessor(null); await call.camera.start()`)
	shows("green", "green")
	ana.run(testkit.Block(t, "client/README.md", "Effects", "js"))
	ben.until("the README's effect is gray", `(() => {
		const pen = new OffscreenCanvas(1, 1).getContext("2d");
		pen.drawImage(video, 0, 0, 1, 1);
		const [red, green] = pen.getImageData(0, 0, 1, 1).data;
		return red > 30 && Math.abs(red - green) < 12;
	})()`)

	ana.run(`globalThis.inputs = [];
		await call.microphone.setProcessor((track) => {
			inputs.push(track.label);
			const context = new AudioContext(), output = context.createMediaStreamDestination(), tone = new OscillatorNode(context);
			tone.connect(output); tone.start();
			return output.stream.getAudioTracks()[0];
		});
		await call.microphone.start();
		await call.microphone.start((await sdk.listDevices()).microphones.at(-1).deviceId);
		if (new Set(inputs).size !== 2) throw new Error("processed: " + inputs)`)
	ben.until("the microphone is ready", `!!remote("microphone")?.track`)
	ben.run(`globalThis.audio = element("audio"); call.attach(remote("microphone").trackId, audio)`)
	ben.until("the processed audio plays", `audible(audio)`)
	ana.quiet()
}

//fjord:soak a further test of the client's devices
func TestJoiningAgain(t *testing.T) {
	overlap(t, light)
	page := emptyPage(t)
	m, ana, ben := lossyCallers(t, anyBrowser(t, newest.browser, page), page)

	// An effect that runs twice, with each kind of clean-up.
	ana.run(`const first = new AbortController(), aborted = sdk.join(url, token, { signal: first.signal }).catch((e) => e.name);
		first.abort();
		const second = new AbortController(), joined = await sdk.join(url, token, { signal: second.signal });
		second.abort();
		if (await aborted !== "AbortError" || joined.state.status !== "disconnected") throw new Error("the signal has no effect");
		await Promise.all([0, 1].map(async () => (await sdk.join(url, token)).leave()))`)

	ana.run(`const { getUserMedia } = navigator.mediaDevices; let prompts = 0;
		navigator.mediaDevices.getUserMedia = function (constraints) {
			prompts++;
			return constraints.video && globalThis.noCamera ? Promise.reject(new DOMException("none", "NotFoundError")) : getUserMedia.call(this, constraints);
		};
		await Promise.all([call.camera.start(), call.microphone.start()]);
		if (prompts !== 1) throw new Error(prompts + " prompts");
		call.leave(); globalThis.noCamera = true;
		const results = await Promise.allSettled([call.camera.start(), call.microphone.start()]);
		if (results[0].reason?.code !== "device-missing" || !call.microphone.stream) throw new Error("one device has failed the other");
		noCamera = false; await call.join(url, token); await call.camera.start(); call.screen.use(plain("#00f"));
		globalThis.preview = element("video"); call.attach(call.camera.trackId, preview); globalThis.captured = call.camera.track`)
	var microphone string
	ana.do("evaluate", map[string]any{"code": `call.microphone.trackId`}, &microphone)
	m.moderate(http.MethodPatch, "/peer/"+ana.peer+"/track/"+microphone, `{"muted":true}`)
	ana.until("the host has muted her", `call.microphone.mutedBy === "server"`)

	m.room = m.node.MustPostRoom(t, "").ID
	ben.run(fmt.Sprintf(`await call.join(url, %q); call.show(document.body)`, m.invite().Token))
	ana.run(fmt.Sprintf(`await call.join(url, %q, {}, { keepDevices: true })`, m.invite().Token))
	ben.until("the camera has carried over, and the microphone stays muted",
		`colorOf(document.querySelector("video") ?? { readyState: 0 }) === "green" && remote("microphone")?.mutedBy === "peer" && !remote("screen")`)
	ana.until("her preview continues", `call.camera.track === captured && colorOf(preview) === "green" && !call.screen.stream`)
	// The same room as another peer, as an effect does it.
	next := m.invite()
	ana.run(fmt.Sprintf(`const effect = new AbortController();
		call.join(url, "unused", {}, { keepDevices: true, signal: effect.signal }).catch(() => {}); effect.abort();
		await call.join(url, %q, {}, { keepDevices: true })`, next.Token))
	ben.until("the camera has carried over again", `remote("camera")?.endpoint.id === "`+next.Peer+`" && arrives(remote("camera"))`)
	ana.run(fmt.Sprintf(`await call.join(url, %q)`, m.invite().Token))
	ana.until("without the option, the devices turn off", `!call.camera.stream && captured.readyState === "ended"`)
	ana.quiet()
}

// Publishing and removing tracks reuses m-lines, with and without simulcast.
//
//fjord:soak 32 negotiations in each browser
func TestOffersDoNotGrow(t *testing.T) {
	overlap(t, light)
	eachBrowser(t, bothBrowsers, func(t *testing.T, browser string) {
		page := emptyPage(t)
		_, ana, ben := lossyCallers(t, anyBrowser(t, browser, page), page)
		ben.run(`await call.join(url, token); call.show(document.body)`)
		ana.run(`await call.join(url, token); await call.microphone.start();
			globalThis.share = async (color) => {
				call.screen.use(new MediaStream([...plain(color).getTracks(), call.microphone.track.clone()]));
				await call.screen.start();
			};
			call.on("connectionError", (message) => { globalThis.failure ??= /negotiation/.test(message) ? message : undefined; })`)
		for round := range 8 {
			ana.run(fmt.Sprintf(`call.screen.simulcast = %t; await share("#f00")`, round%4 == 0))
			// A subscriber that falls behind needs an m-line for each track that it has yet to negotiate.
			ben.until("the screen has arrived", `!!remote("screen", "video") && !!remote("screen", "audio")`)
			// RED applies the last answer again, which then has rejected m-lines.
			ana.run(fmt.Sprintf(`call.screen.stop(); call.endpoint.negotiation?.setRedundancy(%t)`, round%2 == 1))
			ben.until("the screen is gone", `!remote("screen")`)
		}
		ana.run(`await share("#00f")`)
		ben.until("the last screen is decoded", `colorOf(document.querySelector("video") ?? { readyState: 0 }) === "blue"`)
		ben.until("both audio tracks play", `Promise.all([...document.querySelectorAll("audio")].map(audible)).then((each) => each.join() === "true,true")`)
		// Without reuse there are 19. An m-line is free only one or two negotiations after its track has gone.
		for _, c := range []*caller{ana, ben} {
			c.run(`const lines = call.endpoint.negotiation.connection.localDescription.sdp.match(/^m=/gm).length;
				if (lines > 11) throw new Error(lines + " m-lines")`)
		}
		ana.run(`if (globalThis.failure) throw new Error(failure)`)
	})
}

//fjord:soak starts two browsers for one error message
func TestContentSecurityPolicyIsNamed(t *testing.T) {
	overlap(t, light)
	m := meet(t, newest, "")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Security-Policy", "connect-src 'self'")
		_, _ = w.Write([]byte(`<!doctype html><link rel="icon" href="data:,"><body>`))
	}))
	t.Cleanup(server.Close)
	eachBrowser(t, bothBrowsers, func(t *testing.T, browser string) {
		c := m.caller(anyBrowser(t, browser, server.URL), "Ana", server.URL)
		c.fails(`sdk.join(url, token)`, "blocked-by-csp: The Content-Security-Policy of this page does not allow ws://127.0.0.1:")
	})
}
