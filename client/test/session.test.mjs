import assert from "node:assert/strict";
import { test } from "node:test";
import { FishjamClient } from "../dist/index.js";
import { simulate } from "./world.mjs";

async function inCall(t, { reconnect = true, url = "a.test", userAgent } = {}) {
  const world = simulate(t, userAgent);
  const client = new FishjamClient({ reconnect });
  const rejoins = [];
  client.on("rejoining", (rejoin) => rejoins.push(rejoin));
  client.connect({ url, token: "token", peerMetadata: {} });
  await world.clock.advance(2000);
  assert.equal(client.state.status, "connected");
  world.dials.length = 0;
  /** The application, the console and the server have the same causes. */
  const connectedAfter = (...causes) => {
    assert.equal(client.state.status, "connected");
    assert.deepEqual(
      rejoins.map(({ cause }) => cause),
      causes,
    );
    assert.deepEqual(
      world.server.joins.map(({ fjordRejoin }) => fjordRejoin),
      [undefined, ...rejoins],
    );
    assert.equal(world.warnings.filter((line) => line.includes("joining again")).length, causes.length);
  };
  return { world, clock: world.clock, server: world.server, client, connectedAfter };
}

test("a lost websocket resumes unnoticed, and each event arrives once", async (t) => {
  const { clock, server, client, connectedAfter } = await inCall(t);
  const seen = [];
  client.on("message", ({ message }) => seen.push(message)).on("stateChanged", (state) => seen.push(state));
  for (const n of [0, 1, 2]) {
    client.updatePeerMetadata(n);
    server.send("message", { message: n });
    await clock.advance(8 * n);
    server.socket.drop();
    await clock.advance(500);
  }
  assert.deepEqual(seen, [0, 1, 2]);
  assert.deepEqual(
    server.events.flatMap(({ data }) => data?.metadata ?? []),
    [0, 1, 2],
  );
  connectedAfter();
});

test("a server that has lost the session is joined again", async (t) => {
  const { clock, server, connectedAfter } = await inCall(t);
  server.session = undefined;
  server.socket.drop();
  await clock.advance(1000);
  connectedAfter("session-lost");
});

for (const cause of ["offer", "answer"]) {
  for (const reconnect of [true, false]) {
    test(`a rejected ${cause} is reported, with reconnect: ${reconnect}`, async (t) => {
      const { world, clock, server, connectedAfter } = await inCall(t, { reconnect });
      world.connection.rejects = cause;
      server.requestOffer();
      await clock.advance(3000);
      const reports = server.events.filter(({ type }) => type === "negotiationFailed").map(({ data }) => data);
      assert.deepEqual(reports, [{ cause, detail: `Error: bad ${cause}` }]);
      if (reconnect) connectedAfter("negotiation-failed");
    });
  }
}

test("the second answer to a repeated offer is not applied to the next offer", async (t) => {
  const { world, clock, server, connectedAfter } = await inCall(t);
  for (const pause of [15, 10, 3000]) {
    server.requestOffer();
    await clock.advance(pause);
  }
  assert.equal(world.connection.signalingState, "stable");
  connectedAfter();
});

test("media that an ICE restart does not restore cause a rejoin", async (t) => {
  const { world, clock, connectedAfter } = await inCall(t);
  world.connection.broken = true;
  await clock.advance(4000);
  connectedAfter("media-failed");
});

for (const [offerMs, ...causes] of [[2000], [60_000, "media-failed"]]) {
  test(`a browser takes ${offerMs} ms for the offer of an ICE restart`, async (t) => {
    const { world, clock, connectedAfter } = await inCall(t);
    world.connection.offerMs = offerMs;
    world.address = 2;
    await clock.advance(12_000);
    connectedAfter(...causes);
  });
}

test("a move that ends during an ICE restart resumes", async (t) => {
  const { world, clock, server, connectedAfter } = await inCall(t);
  world.connection.broken = true;
  for (let ms = 0; !server.events.some(({ type }) => type === "renegotiateTracks"); ms += 10) {
    assert.ok(ms < 30_000, "the client does not restart ICE");
    await clock.advance(10);
  }
  server.socket.drop(1012, "Moved, connect again");
  await clock.advance(50);
  world.connection.broken = false;
  await clock.advance(3000);
  connectedAfter();
});

for (const [gapMs, ...causes] of [[4000], [60_000, "media-failed"]]) {
  test(`media stop for ${gapMs} ms during a move`, async (t) => {
    const { world, clock, server, connectedAfter } = await inCall(t);
    const { connection } = world;
    server.beginMove();
    connection.broken = true;
    await clock.advance(Math.min(gapMs, 7000));
    if (!causes.length) {
      connection.broken = false;
      server.socket.drop(1012, "Moved, connect again");
    }
    await clock.advance(2000);
    connectedAfter(...causes);
  });
}

// The media stop for 1.6 s, so the client checks its websocket and restarts ICE as well.
test("the page freezes for 1 to 5 s at any moment of a move", async (t) => {
  for (const seconds of [1, 5]) {
    for (let at = 0; at < 1700; at += 70) {
      const { world, clock, server, connectedAfter } = await inCall(t);
      server.beginMove();
      world.connection.broken = true;
      clock.set(() => clock.freeze(1000 * seconds), at);
      await clock.advance(at + 1000 * seconds);
      await clock.advance(Math.max(1600 - at, 0));
      world.connection.broken = false;
      server.socket.drop(1012, "Moved, connect to b.test");
      await clock.advance(2000);
      connectedAfter();
      t.mock.restoreAll();
    }
  }
});

test("a page that freezes while it opens a websocket keeps that address", async (t) => {
  const { world, clock, server, connectedAfter } = await inCall(t);
  server.socket.drop(1012, "Moved, connect to b.test");
  await clock.advance(15);
  clock.freeze(5000);
  await clock.advance(1000);
  assert.deepEqual(
    world.dials.map(({ host }) => host),
    ["b.test"],
  );
  connectedAfter();
});

test("a page that freezes during an ICE restart finishes it", async (t) => {
  const { world, clock, server, connectedAfter } = await inCall(t);
  world.connection.broken = true;
  while (!server.events.some(({ type }) => type === "renegotiateTracks")) await clock.advance(10);
  clock.freeze(5000);
  await clock.advance(300);
  world.connection.broken = false;
  await clock.advance(2000);
  connectedAfter();
});

for (const userAgent of ["Chrome/1", "Firefox/1"]) {
  test(`${userAgent}: a new address needs only an ICE restart`, async (t) => {
    const { world, clock, connectedAfter } = await inCall(t, { userAgent });
    world.address = 2;
    await clock.advance(3000);
    assert.equal(world.connection.address, 2);
    connectedAfter();
  });

  for (const first of ["opens", "fails", "hangs"]) {
    for (const seconds of [5, 30, 120]) {
      test(`${userAgent}: after ${seconds} s without a network, the first websocket ${first}`, async (t) => {
        const { world, clock, connectedAfter } = await inCall(t, { userAgent });
        world.address = 0;
        await clock.advance(1000 * seconds);
        const outcomes = [first];
        world.dial = () => outcomes.shift() ?? "opens";
        world.address = 2;
        await clock.advance(first === "hangs" ? 4000 : 2000);
        connectedAfter(...(seconds > 8 ? ["network-lost"] : []));
      });
    }
  }
}

test("the old websocket closes while the first one on a new network opens", async (t) => {
  const { world, clock, server, connectedAfter } = await inCall(t, { userAgent: "Firefox/1" });
  world.address = 0;
  await clock.advance(3000);
  const old = server.socket;
  world.dial = () => {
    old.drop();
    return "opens";
  };
  world.address = 2;
  await clock.advance(2000);
  connectedAfter();
});

test("the backoff doubles up to 30 s, and addresses take turns", async (t) => {
  const { world, clock, server, connectedAfter } = await inCall(t, { url: ["a.test", "b.test"] });
  world.dial = () => "fails";
  server.socket.drop();
  await clock.advance(100_000);
  const pauses = world.dials.slice(1).map(({ at }, n) => at - world.dials[n].at - 10);
  assert.deepEqual(pauses, [250, 750, 1750, 3750, 7750, 15_750, 30_000, 30_000]);
  assert.equal(world.dials.map(({ host }) => host[0]).join(""), "babababab");
  world.dial = () => "opens";
  await clock.advance(30_000);
  connectedAfter();
});

test("a move names the next address", async (t) => {
  const { world, clock, server, connectedAfter } = await inCall(t);
  server.socket.drop(1012, "Moved, connect to b.test");
  await clock.advance(500);
  assert.deepEqual(
    world.dials.map(({ host }) => host),
    ["b.test"],
  );
  connectedAfter();
});

test("maxAttempts ends the call", async (t) => {
  const { world, clock, server, client } = await inCall(t, { reconnect: { maxAttempts: 3 } });
  world.dial = () => "fails";
  server.socket.drop();
  await clock.advance(60_000);
  assert.deepEqual([world.dials.length, client.state.error.code, clock.timers.size], [3, "unreachable", 0]);
});

for (const [reason, code] of Object.entries({ "Peer removed": "removed", "Room stopped": "room-ended", "expired token": "bad-token" })) {
  test(`"${reason}" is final`, async (t) => {
    const { world, clock, server, client } = await inCall(t);
    server.socket.drop(1000, reason);
    await clock.advance(60_000);
    assert.deepEqual([world.dials, world.warnings, client.state.error.code, clock.timers.size], [[], [], code, 0]);
  });
}

test("a refused token is renewed after the backoff, and used at once", async (t) => {
  const renewals = [];
  const renewToken = async () => {
    if (renewals.push(clock.now) === 3) server.refusal = undefined;
    return { token: "new" };
  };
  const { world, clock, server, connectedAfter } = await inCall(t, { reconnect: { renewToken } });
  server.refusal = "peer not found";
  server.socket.drop();
  await clock.advance(5000);
  assert.deepEqual(
    world.dials.slice(1).map(({ at }) => at),
    renewals,
  );
  assert.ok(renewals[2] - renewals[1] > 1000);
  connectedAfter("token-refused");
});

for (const seconds of [3, 30]) {
  test(`a removal during an outage of ${seconds} s is final`, async (t) => {
    const renewToken = t.mock.fn();
    const { world, clock, server, client } = await inCall(t, { reconnect: { renewToken } });
    world.address = 0;
    Object.assign(server, { removed: true, refusal: "peer not found" });
    await clock.advance(1000 * seconds);
    world.address = 2;
    await clock.advance(60_000);
    assert.deepEqual([client.state.error.code, renewToken.mock.callCount(), clock.timers.size], ["removed", 0, 0]);
  });
}

for (const rejectsRollback of [false, true]) {
  test(`an outage of a minute ${rejectsRollback ? "ends in a browser without rollback" : "needs seven connections"}`, async (t) => {
    const { world, clock, connectedAfter } = await inCall(t);
    Object.assign(world, { address: 0, rejectsRollback });
    await clock.advance(60_000);
    world.address = 2;
    await clock.advance(2000);
    connectedAfter("network-lost");
    assert.ok(world.probes.every(({ signalingState }) => signalingState === "closed"));
    if (!rejectsRollback) assert.equal(world.probes.length, 7);
  });
}

test("a disconnect during an outage stops all attempts", async (t) => {
  const { world, clock, client } = await inCall(t);
  world.address = 0;
  await clock.advance(5000);
  client.disconnect();
  world.address = 2;
  world.dials.length = 0;
  await clock.advance(60_000);
  assert.deepEqual([world.dials, clock.timers.size], [[], 0]);
});

test("each kind of rejoin names the messages that have arrived", async (t) => {
  const { world, clock, server, client, connectedAfter } = await inCall(t);
  const got = [];
  client.on("message", (message) => got.push(message));
  for (const number of [1, 2]) server.send("message", { message: number, position: [7, number] });
  world.connection.broken = true;
  await clock.advance(4000);
  server.session.id = "of another node";
  server.socket.drop();
  await clock.advance(2000);
  connectedAfter("media-failed", "session-lost");
  assert.deepEqual(got, [{ message: 1 }, { message: 2 }]);
  for (const { fjordMessages } of server.joins.slice(1)) {
    assert.deepEqual(fjordMessages.last, [[7, 2]]);
    assert.ok(fjordMessages.sinceMs > 2000);
    assert.ok(fjordMessages.awayMs <= fjordMessages.sinceMs);
  }
  assert.equal(server.joins[0].fjordMessages.awayMs, undefined);
});

test("an encrypted track is reported, and not added", async (t) => {
  const { clock, server, client } = await inCall(t);
  const got = [];
  client.on("trackError", ({ endpoint, trackId, error }) => got.push([endpoint.id, trackId, error.code, endpoint.tracks.size]));
  server.send("endpointAdded", { id: "ana", type: "webrtc" });
  server.send("trackUnsupported", { endpointId: "ana", trackId: "mic", kind: "audio", codec: "opus", encrypted: true });
  await clock.advance(1000);
  assert.deepEqual(got, [["ana", "mic", "track-encrypted", 0]]);
});

class BlockedConnection {
  constructor() {
    throw new Error("blocked by a policy");
  }
}

for (const [name, value] of Object.entries({ missing: undefined, blocked: BlockedConnection })) {
  test(`where RTCPeerConnection is ${name}, the client says so and keeps its messages`, async (t) => {
    const { clock, server } = simulate(t);
    Object.defineProperty(globalThis, "RTCPeerConnection", { value, configurable: true });
    const client = new FishjamClient({ reconnect: true });
    const messages = [];
    client.on("message", ({ message }) => messages.push(message));
    client.connect({ url: "a.test", token: "token", peerMetadata: {} });
    await clock.advance(2000);
    await assert.rejects(client.addTrack({ kind: "audio" }, {}), { code: "unsupported" });
    server.socket.drop();
    await clock.advance(30_000);
    server.send("message", { message: "hello" });
    await clock.advance(100);
    assert.deepEqual([client.state.status, client.state.error?.code], ["connected", "unsupported"]);
    assert.deepEqual([messages, server.joins.length], [["hello"], 1]);
  });
}

for (const [text, facts] of Object.entries({
  "Peer removed": [undefined, undefined],
  "Peer removed: the host has ended the call": ["meeting-ended", undefined],
  "Peer removed: joined on another device": ["other-device", undefined],
  "Peer removed: Time is up": [undefined, "Time is up"],
})) {
  test(`"${text}" needs no parsing`, async (t) => {
    const { clock, server, client } = await inCall(t);
    server.socket.drop(1000, text);
    await clock.advance(100);
    const { code, reason, detail } = client.state.error;
    assert.deepEqual([code, reason, detail], ["removed", ...facts]);
  });
}

test("messages and their results have the server's order", async (t) => {
  const { clock, server, client } = await inCall(t);
  const got = [];
  client.on("message", ({ order }) => got.push(order));
  const sent = client.sendMessage("question");
  server.send("message", { message: "answer", position: [7, 1], order: 9 });
  server.send("messageResult", { ref: 1, order: 8 });
  await clock.advance(100);
  assert.deepEqual([await sent, got], [{ order: 8 }, [9]]);
});
