//go:build e2e

package browser

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

var codecLine = regexp.MustCompile(`(?m)^a=(rtpmap|fmtp):(\d+) (.*?)\r?$`)

// payloadTypeCollisions lists the payload types that have several meanings in a BUNDLE, against RFC 8843 §9.1.1.
func payloadTypeCollisions(sdp string) (collisions []string) {
	first := map[string]string{}
	for _, section := range strings.Split(sdp, "\nm=")[1:] {
		meanings := map[string]string{}
		for _, line := range codecLine.FindAllStringSubmatch(section, -1) {
			meanings[line[2]] += line[3] + " "
		}

		for payloadType, meaning := range meanings {
			if earlier, seen := first[payloadType]; !seen {
				first[payloadType] = meaning
			} else if earlier != meaning {
				collisions = append(collisions, fmt.Sprintf("%s is %q and %q", payloadType, earlier, meaning))
			}
		}
	}
	return collisions
}

// sentAudio is true once the sender's first codec is the one named.
const sentAudio = `call.endpoint.negotiation.connection.getSenders().find(({ track }) => track?.kind === "audio").getParameters().codecs[0].mimeType === "audio/%s"`

// A client with the call page's options passes the checks that Chromium has built but does not yet enforce.
func TestStrictSDPChecks(t *testing.T) {
	overlap(t, light)
	m, page := meet(t, newest, ""), emptyPage(t)
	browser := anyBrowser(t, "strict chromium", page)
	ana, ben := m.caller(browser, "Ana", page), m.caller(browser, "Ben", page)

	ana.fails(`(async () => {
		const [caller, callee] = [new RTCPeerConnection(), new RTCPeerConnection()];
		caller.addTransceiver("audio");
		const offer = await caller.createOffer();
		await caller.setLocalDescription(offer);
		await callee.setRemoteDescription(offer);
		await callee.setLocalDescription();
		await caller.setRemoteDescription(callee.localDescription);
		await caller.setLocalDescription(offer).finally(() => [caller, callee].forEach((c) => c.close()));
	})()`, "13: InvalidModificationError") // or the trials are not in force

	for _, c := range []*caller{ana, ben} {
		c.run(poolTools)
		c.run(`globalThis.call = await sdk.join(url, token, { pool: { video: 4 }, dtx: true });
			call.microphone.use(voice(0.2)); call.camera.use(colored("red"))`)
	}
	hears := func() {
		t.Helper()
		ben.run(`globalThis.energy = async () => [...(await call.getStatistics()).values()]
			.reduce((sum, r) => sum + ((r.type === "inbound-rtp" && r.totalAudioEnergy) || 0), 0);
			globalThis.before = await energy()`)
		ben.until("Ana's audio is decoded", `energy().then((now) => now > before + 0.001)`)
	}
	hears()
	ben.until("Ana has a camera", `!!call.getParticipants().find((p) => !p.local)?.camera`)
	ben.run(`call.attach(call.getParticipants().find((p) => !p.local).camera, globalThis.video = tileElement())`)
	ben.until("her video is decoded", `shownColor(video) === "red"`)

	ana.until("the server turns RED off on this clean network", fmt.Sprintf(sentAudio, "opus"))

	// A share that has ended leaves rejected m-lines in the answer that is applied again.
	ana.run(`call.screen.use(colored("blue")); await call.screen.start(); call.screen.stop()`)
	ana.until("its m-line is rejected", `/^m=video 0 /m.test(call.endpoint.negotiation.connection.currentRemoteDescription.sdp)`)
	for _, codec := range []string{"red", "opus"} {
		ana.run(fmt.Sprintf(`call.endpoint.negotiation.setRedundancy(%t)`, codec == "red"))
		ana.until("the microphone sends "+codec, fmt.Sprintf(sentAudio, codec))
		hears()
	}

	for _, description := range []string{"localDescription", "remoteDescription"} {
		var sdp string
		ana.do("evaluate", map[string]any{"code": "call.endpoint.negotiation.connection." + description + ".sdp"}, &sdp)
		if collisions := payloadTypeCollisions(sdp); len(collisions) > 0 || strings.Count(sdp, "m=audio") < 2 {
			t.Errorf("%s has the collisions %v:\n%s", description, collisions, sdp)
		}
	}

	// A browser that refuses the change keeps its connection, and negotiates again.
	ana.run(`globalThis.connection = call.endpoint.negotiation.connection;
		connection.setRemoteDescription = () => {
			delete connection.setRemoteDescription;
			globalThis.refused = true;
			return Promise.reject(new Error("refused"));
		};
		call.endpoint.negotiation.setRedundancy(true)`)
	ana.until("the microphone sends RED after all", `globalThis.refused && `+fmt.Sprintf(sentAudio, "red"))
	ana.run(`call.screen.use(colored("blue")); await call.screen.start()`)
	ana.until("the connection is the same", `call.endpoint.negotiation.connection === connection`)
	hears()
}
