import assert from "node:assert/strict";
import { test } from "node:test";
import { WebRTCEndpoint } from "../dist/index.js";
import { simulate } from "./world.mjs";

const SOURCES = {
  voice: { kind: "audio", source: "microphone" },
  camera: { kind: "video", source: "camera" },
  sound: { kind: "audio", source: "screen" },
  screen: { kind: "video", source: "screen" },
};

/** Ana and Bob publish all sources. The audio slots have Ana's voice, her screen's audio and Bob's voice. */
async function inCall(t) {
  const world = simulate(t);
  const endpoint = new WebRTCEndpoint({ pool: true });
  const receive = (type, data) => endpoint.receive({ type, data });
  const ref = (trackId) => ({ endpointId: trackId.split(" ")[0], trackId });
  const otherEndpoints = ["ana", "bob"].map((id) => {
    const tracks = Object.fromEntries(Object.entries(SOURCES).map(([name, info]) => [`${id} ${name}`, info]));
    return { id, type: "webrtc", tracks };
  });

  endpoint.connect({});
  receive("connected", { id: "me", otherEndpoints, permissions: {}, pool: { audio: 3, video: 3 } });
  receive("offerData", { tracksTypes: { audio: 3, video: 3 }, integratedTurnServers: [] });
  await world.clock.advance(10);

  const transceivers = endpoint.negotiation.connection.getTransceivers();
  for (const [mid, transceiver] of transceivers.entries()) {
    transceiver.mid = String(mid);
    transceiver.receiver.track.readyState = "live";
    transceiver.receiver.jitterBufferTarget = null;
  }
  globalThis.MediaStream = class {};
  receive("poolSlots", { ...["ana voice", "ana sound", "bob voice", "ana camera", "ana screen", "bob camera"].map(ref) });

  return {
    clock: world.clock,
    endpoint,
    receive,
    ref,
    receivers: transceivers.map(({ receiver }) => receiver),
    delay: (trackId, delayMs) => receive("playoutDelay", { ...ref(trackId), delayMs }),
    targets: () => transceivers.slice(0, 3).map(({ receiver }) => receiver.jitterBufferTarget),
  };
}

test("audio follows the delay of its own video, and is released with it", async (t) => {
  const { delay, targets, receivers } = await inCall(t);
  delay("ana camera", 300);
  assert.deepEqual(targets(), [260, null, null]);

  delay("ana screen", 200);
  delay("ana camera", 100);
  assert.deepEqual(targets(), [60, 160, null]);
  assert.ok(receivers.slice(3).every((video) => video.jitterBufferTarget === null));

  delay("ana camera", 0);
  delay("ana screen", 30);
  assert.deepEqual(targets(), [null, null, null]);
});

test("a delay that the server no longer repeats expires", async (t) => {
  const { clock, delay, targets } = await inCall(t);
  for (let n = 0; n < 5; n++) {
    delay("bob camera", 300);
    await clock.advance(4000);
    assert.deepEqual(targets(), [null, null, 260]);
  }

  await clock.advance(1000);
  assert.deepEqual(targets(), [null, null, null]);
});

test("the delay moves with a speaker, and does not stay in the slot", async (t) => {
  const { receive, ref, delay, targets } = await inCall(t);
  delay("ana camera", 300);
  receive("poolSlots", { 0: ref("bob voice"), 2: ref("ana voice") });
  assert.deepEqual(targets(), [null, null, 260]);
});

for (const [name, type, data] of [
  ["loses its slot", "poolSlots", { 3: null }],
  ["is removed", "tracksRemoved", { endpointId: "ana", trackIds: ["ana camera"] }],
  ["leaves with its peer", "endpointRemoved", { id: "ana" }],
]) {
  test(`audio is released when its video ${name}`, async (t) => {
    const { receive, delay, targets } = await inCall(t);
    delay("ana camera", 300);
    receive(type, data);
    assert.deepEqual(targets(), [null, null, null]);
  });
}

test("the target of another receiver stays", async (t) => {
  const { receivers, delay, targets } = await inCall(t);
  receivers[2].jitterBufferTarget = 800;
  delay("ana camera", 300);
  delay("ana camera", 0);
  assert.deepEqual(targets(), [null, null, 800]);
});

test("no timer outlasts the call", async (t) => {
  const { clock, endpoint, delay } = await inCall(t);
  delay("ana camera", 300);
  endpoint.disconnect();
  await clock.advance(2000);
  assert.equal(clock.timers.size, 0);
});

test("connect says that audio is delayed only in a browser that can do it", (t) => {
  simulate(t);
  const stated = () => new WebRTCEndpoint().connectData().fjordDelaysAudio;
  assert.equal(stated(), undefined);

  RTCRtpReceiver.prototype = { jitterBufferTarget: null };
  assert.equal(stated(), true);
});
