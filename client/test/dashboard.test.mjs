import assert from "node:assert/strict";
import { test } from "node:test";
import { listen } from "../../http/assets/client/api.js";
import { simulate } from "./world.mjs";

test("the dashboard's websocket outlasts pauses, and is replaced after silence", async (t) => {
  const { clock, server, sockets } = simulate(t);
  const [AUTH_REQUEST, AUTHENTICATED, SUBSCRIBE_RESPONSE] = [7, 6, 9];
  server.receive = (socket, frame) =>
    clock.arrive(() => socket.deliver([(frame[0] >> 3 === AUTH_REQUEST ? AUTHENTICATED : SUBSCRIBE_RESPONSE) * 8 + 2, 0]), 5000);
  const states = [];
  const end = listen("token", { notification() {}, state: (state) => states.push(state) });
  await clock.advance(120_000);
  assert.deepEqual(states, ["live"]);
  sockets[0].silent = true;
  await clock.advance(60_000);
  assert.deepEqual([states, sockets[0].readyState], [["live", "no response, reconnecting", "live"], 3]);
  end();
  await clock.advance(6000);
  assert.equal(clock.timers.size, 0);
});
