import assert from "node:assert/strict";
import { test } from "node:test";
import { WebRTCEndpoint } from "../dist/index.js";
import { simulate } from "./world.mjs";

async function inCall(t) {
  simulate(t);
  const endpoint = new WebRTCEndpoint();
  const receive = (type, data) => endpoint.receive({ type, data });
  const otherEndpoints = [
    { id: "ana", type: "webrtc", metadata: { agent: true } },
    { id: "bot", type: "webrtc", agent: true },
  ];

  endpoint.connect({});
  receive("connected", { id: "me", otherEndpoints, permissions: {} });
  await Promise.resolve();
  return { endpoint, receive };
}

test("a caption is emitted, and redraws nothing else", async (t) => {
  const { endpoint, receive } = await inCall(t);
  const events = [];
  endpoint.on("caption", (caption) => events.push(caption)).on("changed", () => events.push("changed"));

  const caption = { id: "1", speaker: "ana", text: "Hello", final: true };
  receive("caption", caption);
  await Promise.resolve();
  assert.deepEqual(events, [caption]);
});

test("only the server says who is an agent", async (t) => {
  const { endpoint, receive } = await inCall(t);
  const agents = () => Object.values(endpoint.getRemoteEndpoints()).map(({ agent }) => agent);
  assert.deepEqual(agents(), [false, true]);

  receive("endpointUpdated", { id: "ana", metadata: null, agent: true });
  assert.deepEqual(agents(), [true, true]);
});
