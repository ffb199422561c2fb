//go:build e2e

package browser

import (
	"testing"
)

// In Chromium, the first video m-line decides which header extensions later ones offer.
func TestWatchFirstThenPublish(t *testing.T) {
	overlap(t, light)
	_, ana, ben := twoCallers(t, newest.browser)
	ana.run(`call.camera.constraints = { video: { width: 480, height: 270, frameRate: 10 } }; await call.camera.start()`)
	ben.moves("video")
	ben.run(`call.camera.constraints = { video: { width: 480, height: 270, frameRate: 10 } }; await call.camera.start()`)
	ana.moves("video:not([data-local])")
	ben.run(`call.screen.svc = { codec: "av1", scalabilityMode: "L1T2" }; await call.screen.start()`)
	ana.moves("video[data-source=screen]")
	for _, c := range []*caller{ana, ben} {
		c.until("AV1 has its descriptor", `call.endpoint.negotiation.connection.remoteDescription.sdp.includes("dependency-descriptor")`)
	}
}

func TestFailedNegotiationIsReported(t *testing.T) {
	overlap(t, light)
	provokes(t, "answer", "negotiation-failed")
	m, ana, ben := twoCallers(t, newest.browser)
	ana.run(`call.on("rejoining", ({ cause }) => { globalThis.cause = cause; });
		const { prototype } = RTCPeerConnection, { setRemoteDescription } = prototype;
		prototype.setRemoteDescription = function () {
			Object.assign(prototype, { setRemoteDescription });
			return this.setRemoteDescription({ type: "answer", sdp: "damaged" });
		};
		await call.screen.start()`)
	ben.moves("video")
	ana.until("the application knows the cause", `cause === "negotiation-failed"`)
	m.node.WaitLog(t, joinLimit, `cause=answer .*OperationError.*negotiation failed`)
	m.node.WaitLog(t, joinLimit, `cause=negotiation-failed .*peer joins again`)
	if lines := unprovoked(ana.bridge.console(t, ana.page), nil); len(lines) != 2 {
		t.Errorf("a test that had not provoked this would fail with %q, want two lines", lines)
	}
}
