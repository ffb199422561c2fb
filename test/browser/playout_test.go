//go:build e2e

package browser

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// A viewer waits for the repairs on a distant publisher's uplink. By itself it would wait for its own RTT, which is about 0.
// Its audio waits too, until the video stops.
func TestPlayoutDelay(t *testing.T) {
	eachBrowser(t, bothBrowsers, func(t *testing.T, browser string) {
		n, page := meetBehindPath(t, "FJ_MAX_PLAYOUT_DELAY", "500"), emptyPage(t)
		viewer := n.caller(anyBrowser(t, browser, page), "viewer", page)
		viewer.run(poolTools)
		viewer.run(`globalThis.call = await sdk.join(url, token, { pool: { audio: 1, video: 1 } });
			const received = async () => [...(await call.getStatistics()).values()].find((r) => r.type === "inbound-rtp" && r.kind === "video");
			let before;
			setInterval(async () => {
				const now = await received();
				if (now?.framesDecoded > before?.framesDecoded + 5)
					globalThis.buffered = (now.jitterBufferDelay - before.jitterBufferDelay) / (now.jitterBufferEmittedCount - before.jitterBufferEmittedCount);
				before = now;
			}, 1000)`)
		viewer.until("is connected", `call.getStatistics().then((all) => [...all.values()].some((r) => r.type === "candidate-pair" && r.state === "succeeded"), () => false)`)
		n.Spare()
		publisher := n.joinWith(own, "publisher")
		publisher.microphone()
		publisher.camera(map[string]any{"width": 320, "height": 180, "rate": 20})
		viewer.until("knows the camera", `!!call.getParticipants()[0]?.camera`)
		viewer.run(`globalThis.detach = call.attach(call.getParticipants()[0].camera, tileElement())`)
		viewer.until("decodes", `globalThis.buffered >= 0`)
		n.Impair(sfupeer.Impairment{Loss: 0.05, Delay: 150 * time.Millisecond}, sfupeer.Impairment{Delay: 150 * time.Millisecond})
		var buffered float64
		testkit.Within(t, adaptLimit, "frames wait for the publisher's retransmissions", paced(func() bool {
			viewer.do("evaluate", map[string]any{"code": "buffered"}, &buffered)
			return buffered > 0.3
		}))

		viewer.run(`globalThis.audio = call.endpoint.negotiation.connection.getReceivers().find(({ track }) => track.kind === "audio")`)
		viewer.until("delays the audio", `audio.jitterBufferTarget > 250`)

		viewer.run(`detach()`)
		viewer.until("releases the audio", `audio.jitterBufferTarget === null`)
	})
}
