import assert from "node:assert/strict";
import { test } from "node:test";
import { FishjamClient } from "../dist/index.js";
import { simulate } from "./world.mjs";

/** Starts a call. `outcomes` has those of later websockets by host; the others hang. */
async function inCall(t, url, outcomes = {}, { userAgent, reconnect = true } = {}) {
  const world = simulate(t, userAgent);
  const { clock, server } = world;
  const client = new FishjamClient({ reconnect });
  client.connect({ url, token: "token", peerMetadata: {} });
  await clock.advance(2000);
  const first = server.socket;
  world.dials.length = world.sockets.length = 0;
  world.dial = (to) => outcomes[new URL(to).host] ?? "hangs";
  return {
    world,
    clock,
    server,
    client,
    hosts: () => world.dials.map(({ host }) => host),
    opening: () => world.sockets.filter(({ readyState }) => readyState === 0),
    /** The machine with the websocket and the media goes silent. */
    loseMachine() {
      first.silent = world.connection.broken = world.silentTurn = true;
      server.session = undefined;
    },
    returned: () => server.socket !== first && client.state.status === "connected" && !world.connection.broken,
  };
}

for (const [name, url, outcomes, limitMs] of [
  ["the next URL", ["a.test", "b.test"], { "b.test": "opens" }, 2000],
  ["a new lookup of its only name", "a.test", { "a.test.": "opens" }, 3000],
  ["a new lookup of a name that is listed twice", ["a.test", "http://a.test/"], { "a.test.": "opens" }, 3000],
]) {
  test(`the client leaves a silent machine through ${name}`, async (t) => {
    const { clock, loseMachine, returned, opening } = await inCall(t, url, outcomes);
    loseMachine();
    await clock.advance(limitMs);
    assert.deepEqual([returned(), opening()], [true, []]);
  });

  test(`a silent websocket beside flowing media is replaced through ${name}`, async (t) => {
    const { clock, server, client, returned } = await inCall(t, url, outcomes);
    const states = [];
    client.on("stateChanged", (state) => states.push(state));
    server.socket.silent = true;
    client.updatePeerMetadata("sent during the silence");
    await clock.advance(8000 + limitMs);
    assert.deepEqual([returned(), states, server.joins.length], [true, [], 1]);
    assert.equal(server.events.filter(({ data }) => data?.metadata === "sent during the silence").length, 1);
  });
}

test("a websocket that responds within 3 s is not replaced", async (t) => {
  const { clock, server, hosts } = await inCall(t, "a.test");
  const receive = server.receive.bind(server);
  server.receive = (...frame) => clock.arrive(() => receive(...frame), 2900);
  await clock.advance(60_000);
  assert.deepEqual(hosts(), []);
});

test("a websocket that responds before the second one opens stays", async (t) => {
  const { clock, server, client, hosts, opening } = await inCall(t, "a.test");
  const [receive, { socket }] = [server.receive.bind(server), server];
  server.receive = (...frame) => clock.arrive(() => receive(...frame), 4000);
  while (!hosts().length && clock.now < 20_000) await clock.advance(100);
  server.receive = receive;
  await clock.advance(20_000);
  assert.deepEqual([hosts(), opening(), server.socket === socket, client.state.status], [["a.test"], [], true, "connected"]);
});

test("refused websockets beside a silent one are 3 s apart", async (t) => {
  const { world, clock, server } = await inCall(t, "a.test", { "a.test": "fails" }, { reconnect: { maxAttempts: 3 } });
  server.socket.silent = true;
  await clock.advance(30_000);
  assert.deepEqual([...new Set(world.dials.slice(1).map(({ at }, n) => at - world.dials[n].at))], [3000]);
});

test("a name with a dot that is refused is tried once in an outage, and counts as no attempt", async (t) => {
  const { clock, server, client, hosts } = await inCall(t, "a.test", { "a.test.": "fails" }, { reconnect: { maxAttempts: 3 } });
  server.socket.drop();
  await clock.advance(60_000);
  assert.deepEqual(hosts(), ["a.test", "a.test.", "a.test", "a.test"]);
  assert.deepEqual([client.state.error.code, clock.timers.size], ["unreachable", 0]);
});

test("a name with a dot that the page's policy blocks is not tried again", async (t) => {
  const outcomes = {};
  const { world, clock, server, hosts, returned } = await inCall(t, "a.test", outcomes);
  for (const expected of [
    ["a.test", "a.test.", "a.test"],
    ["a.test", "a.test"],
  ]) {
    world.dials.length = 0;
    outcomes["a.test"] = "hangs";
    server.socket.drop();
    await clock.advance(5000);
    outcomes["a.test"] = "opens";
    await clock.advance(6000);
    world.listeners.securitypolicyviolation({ disposition: "enforce", blockedURI: "ws://a.test./socket/peer/websocket" });
    await clock.advance(1000);
    assert.deepEqual([hosts(), returned()], [expected, true]);
  }
});

test("the name keeps its dot until that fails", async (t) => {
  const outcomes = { "a.test.": "opens" };
  const { world, clock, server, hosts, loseMachine } = await inCall(t, "a.test", outcomes);
  loseMachine();
  await clock.advance(5000);
  Object.assign(outcomes, { "a.test.": "fails", "a.test": "opens" });
  world.dials.length = 0;
  server.socket.drop();
  await clock.advance(100);
  assert.deepEqual(hosts(), ["a.test.", "a.test"]);
});

for (const [name, url, userAgent] of [
  ["an IPv4 address", "192.0.2.1"],
  ["an IPv6 address", "[2001:db8::1]"],
  ["a name that needs a search domain", "fjord:5002"],
  ["one of several names", ["a.test", "b.test"]],
  ["a name in Firefox", "a.test", "Firefox/1"],
]) {
  test(`${name} gets no dot`, async (t) => {
    const { clock, hosts, loseMachine } = await inCall(t, url, {}, { userAgent });
    loseMachine();
    await clock.advance(60_000);
    assert.deepEqual([...new Set(hosts())].sort(), [url].flat());
  });
}

test("the first join gets no dot, and keeps no attempt", async (t) => {
  const world = simulate(t);
  world.dial = () => "hangs";
  new FishjamClient({ reconnect: true }).connect({ url: "a.test", token: "token", peerMetadata: {} });
  await world.clock.advance(35_000);
  assert.deepEqual(
    world.sockets.map(({ url, readyState }) => `${new URL(url).host} ${readyState}`),
    ["a.test 3", "a.test 3", "a.test 3", "a.test 0"],
  );
});

test("one attempt stays open until TCP gives up and the browser reaches the next address", async (t) => {
  const { clock, loseMachine, returned, opening } = await inCall(t, "a.test");
  loseMachine();
  await clock.advance(30_000);
  const [kept] = opening();
  await clock.advance(120_000);
  assert.equal(kept.readyState, 0);
  assert.ok(opening().length <= 2);
  kept.open();
  await clock.advance(1000);
  assert.deepEqual([returned(), opening()], [true, []]);
});

test("the first timeout keeps no attempt, which would block the next behind a load balancer", async (t) => {
  const { world, clock, server, opening } = await inCall(t, "a.test");
  server.socket.drop();
  await clock.advance(11_000);
  assert.deepEqual(opening(), [world.sockets[1]]);
});

for (const [name, end] of Object.entries({
  "the machine responds again": ({ world }) => Object.assign(world, { silentTurn: false }),
  "the network changes": ({ world }) => world.listeners.online(),
  "the call ends": ({ client }) => client.disconnect(),
})) {
  test(`the open attempt is closed when ${name}`, async (t) => {
    const call = await inCall(t, "a.test");
    call.loseMachine();
    await call.clock.advance(60_000);
    const [kept] = call.opening();
    await call.clock.advance(30_000);
    assert.equal(kept.readyState, 0);
    end(call);
    await call.clock.advance(1500);
    assert.equal(kept.readyState, 3);
  });
}
