import assert from "node:assert/strict";
import { test } from "node:test";
import { listen } from "../../http/assets/client/api.js";
import { publicURL } from "../../http/assets/dashboard/address.js";
import { poll } from "../../http/assets/dashboard/poll.js";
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

test("the dashboard waits longer after a costly response, also when events ask for a turn", async (t) => {
  const { clock } = simulate(t);
  t.mock.method(Date, "now", () => clock.now);
  globalThis.document = { hidden: false, addEventListener() {}, removeEventListener() {} };
  t.after(() => delete globalThis.document);

  let turns = 0;
  let least;
  const polling = poll(async () => {
    turns++;
    return least;
  }, 5000);
  const turnsInAMinute = async (hasEvents) => {
    await polling.run();
    turns = 0;
    for (let step = 0; step < 120; step++) {
      if (hasEvents) polling.soon();
      await clock.advance(500);
    }
    return turns;
  };

  assert.deepEqual([await turnsInAMinute(false), await turnsInAMinute(true)], [12, 60]);
  least = 30_000;
  assert.deepEqual([await turnsInAMinute(false), await turnsInAMinute(true)], [2, 2]);
  polling.stop();
});

test("the page's own scheme says nothing about another address", (t) => {
  simulate(t);
  Object.assign(location, { protocol: "https:", host: "192.0.2.1" });

  for (const [address, api, scheme] of [
    ["192.0.2.1", { port: 8080 }, "https"],
    ["a.test/media", { port: 8080 }, "https"],
    ["a.test", { port: 80 }, "http"],
    ["a.test:443", { port: 80 }, "https"],
    ["[::1]:8080", { port: 8080 }, "http"],
    ["a.test:8443", { port: 8443, tls: true }, "https"],
  ]) {
    assert.equal(publicURL(address, api), `${scheme}://${address}`);
  }
});
