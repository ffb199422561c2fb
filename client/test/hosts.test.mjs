import assert from "node:assert/strict";
import { test } from "node:test";
import { FishjamClient } from "../dist/index.js";
import { simulate } from "./world.mjs";

const [NAME, B, C] = ["a.test", "192.0.2.2", "[2001:db8::3]"];

/** Starts a call through the name, whose node announces B and C. `outcomes` has those of later websockets; the others hang. */
async function inCall(t, outcomes, { userAgent, reconnect = true, url = [NAME, NAME], mediaAddress = "192.0.2.1" } = {}) {
  const world = simulate(t, userAgent);
  const { clock, server } = world;
  server.mediaAddress = mediaAddress;
  server.hosts = { [NAME]: [B, C], [B]: [C] };

  const client = new FishjamClient({ reconnect });
  const errors = [];
  client.on("socketError", (event) => errors.push(event));
  client.connect({ url, token: "token", peerMetadata: {} });
  await clock.advance(2000);

  world.dials.length = 0;
  world.dial = (to) => outcomes[new URL(to).host] ?? "hangs";
  return {
    world,
    clock,
    server,
    client,
    dialed: () => world.dials.splice(0).map(({ host }) => host),
    loseMachine() {
      server.socket.silent = world.connection.broken = world.silentTurn = true;
      server.session = undefined;
    },
    connectedTo(host) {
      const found = [new URL(server.socket.url).host, client.state.status, Boolean(world.connection.broken), errors];
      assert.deepEqual(found, [host, "connected", false, []]);
      assert.equal(client.announcedHost, host.includes(".test") ? undefined : host);
    },
  };
}

for (const userAgent of ["Chrome/1", "Firefox/140"]) {
  test(`${userAgent}: the client leaves two silent machines through the announced hosts`, async (t) => {
    const { clock, dialed, loseMachine, connectedTo } = await inCall(t, { [B]: "opens", [C]: "opens" }, { userAgent });
    for (const next of [B, C]) {
      loseMachine();
      await clock.advance(2500);
      assert.deepEqual(dialed(), [next]);
      connectedTo(next);
      await clock.advance(5000);
    }
  });
}

for (const [hosts, outcomes, expected] of [
  [[B, C], { [C]: "opens" }, [C]],
  [[B], { [NAME]: "opens" }, [NAME]],
  [[B], { [B]: "opens" }, [NAME, "a.test.", NAME, B]],
]) {
  test(`when the media from ${B} stop and ${hosts} are announced, the client tries ${expected}`, async (t) => {
    const { clock, server, dialed, loseMachine, connectedTo } = await inCall(t, outcomes, { url: NAME, mediaAddress: B });
    server.announce(hosts);
    await clock.advance(100);
    loseMachine();
    await clock.advance(7000);
    assert.deepEqual(dialed(), expected);
    connectedTo(expected.at(-1));
  });
}

test("the client drops the hosts after two minutes without a websocket", async (t) => {
  const { clock, server, dialed } = await inCall(t, { [NAME]: "fails", "a.test.": "fails", [B]: "fails", [C]: "fails" });
  await clock.advance(300_000);

  server.socket.drop();
  await clock.advance(100_000);
  assert.ok(dialed().includes(B));

  await clock.advance(21_000);
  dialed();
  await clock.advance(60_000);
  assert.deepEqual([...new Set(dialed())], [NAME]);
});

test("a device that has slept tries no host, not even the one in use", async (t) => {
  const { world, clock, server, client, dialed, connectedTo } = await inCall(t, { [B]: "opens", [C]: "opens", [NAME]: "opens" });
  server.socket.drop();
  await clock.advance(2000);
  connectedTo(B);
  dialed();

  world.sleptMs = 48 * 3_600_000;
  assert.equal(client.announcedHost, undefined);
  server.socket.drop();
  await clock.advance(2000);
  assert.deepEqual(dialed(), [NAME]);
});

test("a host gets TLS and the query of the application's address", async (t) => {
  const { clock, server } = await inCall(t, { [B]: "opens" }, { url: "ws://a.test/prefix?tenant=1" });
  server.socket.drop();
  await clock.advance(500);
  assert.equal(server.socket.url, `wss://${B}/socket/peer/websocket?tenant=1`);
});

test("a host that hangs delays the next by 2 s", async (t) => {
  const { clock, server, dialed, connectedTo } = await inCall(t, { [C]: "opens" });
  server.socket.drop();
  await clock.advance(2500);
  assert.deepEqual(dialed(), [B, C]);
  connectedTo(C);
});

test("a new list replaces the last, and does not disturb the count of a resume", async (t) => {
  const { clock, server, client, dialed, connectedTo } = await inCall(t, { [B]: "opens", [C]: "opens" });
  const messages = [];
  client.on("message", ({ message }) => messages.push(message));
  server.announce([C]);
  await clock.advance(100);

  server.socket.drop();
  server.send("message", { message: "during the loss" });
  await clock.advance(500);
  assert.deepEqual([dialed(), server.joins.length, messages.length], [[C], 1, 1]);
  connectedTo(C);
});

for (const [name, withdraw] of Object.entries({
  "an empty list": (server) => server.announce([]),
  "a node that announces nothing": (server) => {
    server.hosts = {};
    server.socket.drop(1012, "Node lost, connect again");
  },
})) {
  test(`${name} withdraws the hosts`, async (t) => {
    const { clock, server, dialed } = await inCall(t, { [NAME]: "opens", [B]: "opens" });
    withdraw(server);
    await clock.advance(1000);
    dialed();

    server.socket.drop();
    await clock.advance(1000);
    assert.deepEqual(dialed(), [NAME]);
  });
}

test("another call does not know the hosts", async (t) => {
  const { clock, server, client, dialed } = await inCall(t, { [B]: "opens", [NAME]: "fails" });
  server.socket.drop();
  await clock.advance(500);
  client.disconnect();
  dialed();

  client.connect({ url: NAME, token: "token", peerMetadata: {} });
  await clock.advance(5000);
  assert.deepEqual([new Set(dialed()), client.announcedHost], [new Set([NAME]), undefined]);
});

test("hosts that refuse cost no attempt and no backoff", async (t) => {
  const outcomes = { [B]: "fails", [C]: "fails", [NAME]: "opens" };
  const { clock, server, dialed, connectedTo } = await inCall(t, outcomes, { reconnect: { maxAttempts: 1 } });
  server.socket.drop();
  await clock.advance(200);
  assert.deepEqual(dialed(), [B, C, NAME]);
  connectedTo(NAME);
});

for (const outcome of ["blocked", "throws"]) {
  test(`a policy that allows only the name (${outcome}) changes none of its attempts`, async (t) => {
    const attempts = async (hosts) => {
      const { world, clock, server, client, loseMachine } = await inCall(t, { [B]: outcome, [C]: outcome });
      server.announce(hosts);
      await clock.advance(100);
      loseMachine();
      await clock.advance(120_000);

      const { dials } = world;
      assert.equal(client.state.status, "reconnecting");
      assert.equal(dials.filter(({ host }) => hosts.includes(host)).length, hosts.length);
      return dials.filter(({ host }) => !hosts.includes(host));
    };
    assert.deepEqual(await attempts([B, C]), await attempts([]));
  });
}

test("the new lookup of the name remains when no host responds", async (t) => {
  const { clock, loseMachine, connectedTo } = await inCall(t, { [B]: "fails", [C]: "fails", "a.test.": "opens" });
  loseMachine();
  await clock.advance(3000);
  connectedTo("a.test.");
});

for (const [reason, next] of Object.entries({
  "Moved, connect again": B,
  "Node not ready, connect again": B,
  "Moved, connect to b.test": "b.test",
  "Moved, connect to a.test": B,
  "Server restarts, connect again": B,
  "Node lost, connect again": NAME,
})) {
  test(`after "${reason}", the client connects to ${next}`, async (t) => {
    const { clock, server, dialed, connectedTo } = await inCall(t, { [next]: "opens" });
    server.socket.drop(1012, reason);
    await clock.advance(500);
    assert.deepEqual(dialed(), [next]);
    connectedTo(next);
  });
}

test("hosts that are not ready lead to the name", async (t) => {
  const { clock, server, dialed } = await inCall(t, { [B]: "opens", [C]: "opens", [NAME]: "opens" });
  server.refusal = "Node not ready, connect again";
  server.socket.drop();
  await clock.advance(1500);
  assert.deepEqual(dialed(), [B, C, NAME]);
});

for (const [url, next] of [
  [NAME, B],
  ["other.test", "other.test"],
]) {
  test(`a token that is renewed for ${url} goes to ${next}`, async (t) => {
    const askedAt = [];
    const renewToken = async () => {
      askedAt.push(client.announcedHost);
      server.refusal = undefined;
      return { token: "new", url };
    };
    const { clock, server, client, dialed, connectedTo } = await inCall(
      t,
      { [B]: "opens", [next]: "opens" },
      { reconnect: { renewToken } },
    );
    server.refusal = "peer not found";
    server.socket.drop();
    await clock.advance(2000);
    assert.deepEqual([askedAt, dialed()], [[B], [B, next]]);
    connectedTo(next);
  });
}
