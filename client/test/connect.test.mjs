import assert from "node:assert/strict";
import { test } from "node:test";
import { FishjamClient } from "../dist/index.js";
import { simulate } from "./world.mjs";

const udp = (serverAddr, serverPort = 50000) => ({ serverAddr, serverPort, transport: "udp" });
const streams = ["tcp", "tls"].map((transport) => ({ serverAddr: "192.0.2.1", serverPort: 443, transport }));
const STREAM_URLS = ["turn:192.0.2.1:443?transport=tcp", "turns:192.0.2.1:443?transport=tcp"];
const DIRECT = ["all", ...STREAM_URLS];
const RELAYED = ["relay", "turn:192.0.2.1:50000?transport=udp", ...STREAM_URLS];

/**
 * Starts a join. `override` is an application's change of each configuration, and `wrap` of the constructor's alone.
 * `reachable` says whether ICE finds a path.
 */
function start(t, setup = {}) {
  const { servers = [udp("192.0.2.1")], userAgent, options, override = (c) => c, wrap = override, reachable = () => true } = setup;
  const world = simulate(t, userAgent);
  const { server } = world;
  Object.assign(world, { servers, opened: [] });
  server.requestOffer = () =>
    server.send("offerData", { tracksTypes: { audio: 1 }, integratedTurnServers: [...world.servers, ...streams] });
  class Connection extends RTCPeerConnection {
    candidates = [];
    getConfiguration = () => this.configuration;
    addIceCandidate = async ({ candidate }) => this.candidates.push(candidate.split(" ").slice(4, 6).join(" "));

    constructor(configuration) {
      const wrapped = wrap(configuration);
      super(wrapped);
      this.configuration = wrapped;
      world.opened.push(this);
    }

    setConfiguration(configuration) {
      this.configuration = override(configuration);
    }

    async setRemoteDescription(answer) {
      await super.setRemoteDescription(answer);
      this.iceConnectionState = reachable(this.configuration) ? "connected" : "checking";
      if (this.iceConnectionState === "checking") this.connectionState = "connecting";
      this.oniceconnectionstatechange = null; // an application may use the property
      this.dispatchEvent(new Event("iceconnectionstatechange"));
    }
  }
  Object.defineProperty(globalThis, "RTCPeerConnection", { value: Connection });
  const client = new FishjamClient({ reconnect: true, ...options });
  client.connect({ url: "a.test", token: "token", peerMetadata: {} });
  const path = () => {
    const { iceTransportPolicy, iceServers } = world.connection.getConfiguration();
    return [iceTransportPolicy, ...iceServers.map(({ urls }) => urls)];
  };
  return { world, clock: world.clock, server, client, path };
}

test("the answer arrives after two round trips on the websocket", async (t) => {
  const { world, clock, server } = start(t);
  // The server gets the client's frames only in batches, so each batch is one round trip.
  const receive = server.receive.bind(server);
  const waiting = [];
  server.receive = (...frame) => waiting.push(frame);
  await clock.advance(100);
  let roundTrips = 0;
  for (; !world.connection?.remoteDescription && roundTrips < 10; roundTrips++) {
    for (const frame of waiting.splice(0)) receive(...frame);
    await clock.advance(100);
  }
  assert.equal(roundTrips, 2);
});

test("the events of a join keep their order, and a refused token has no authSuccess", async (t) => {
  const { clock, server, client } = start(t);
  const events = [];
  for (const name of ["socketOpen", "authSuccess", "joined"]) client.on(name, () => events.push(name));
  client.on("socketOpen", () => client.updatePeerMetadata("set in socketOpen"));
  server.refusal = "waiting for the host";
  await clock.advance(1000);
  server.refusal = undefined;
  await clock.advance(2000);
  assert.deepEqual(events, ["socketOpen", "socketOpen", "authSuccess", "joined"]);
  assert.deepEqual(
    server.joins.map(({ metadata }) => metadata),
    ["set in socketOpen"],
  );
});

for (const addresses of [["192.0.2.1"], ["192.0.2.1", "[2001:db8::1]"]]) {
  test(`UDP goes directly to the TURN addresses ${addresses}, and TCP and TLS remain`, async (t) => {
    const { world, clock, path } = start(t, { servers: addresses.map((address) => udp(address)) });
    await clock.advance(1000);
    assert.deepEqual(path(), DIRECT);
    assert.deepEqual(world.connection.candidates, ["192.0.2.1 50000", "2001:db8::1 50000"].slice(0, addresses.length));
  });
}

for (const [name, setup] of Object.entries({
  "a loopback address": { servers: [udp("127.0.0.1")] },
  "an IPv6 loopback address": { servers: [udp("[::1]")] },
  "a host name": { servers: [udp("192.0.2.1"), udp("call.example.com")] },
  "a public and a private address": { servers: [udp("192.0.2.1"), udp("10.0.0.1")] },
  "a privileged port": { servers: [udp("192.0.2.1", 443)] },
  Firefox: { userAgent: "Firefox/1" },
  relayOnly: { options: { relayOnly: true } },
  "a policy that the application enforces": { override: (c) => ({ ...c, iceTransportPolicy: "relay" }) },
  "a policy that the application enforces in the constructor alone": { wrap: (c) => ({ ...c, iceTransportPolicy: "relay" }) },
  "a wrapper that logs the policy and replaces it": {
    wrap: (c) => Object.assign(c, { was: `${c.iceTransportPolicy}`, iceTransportPolicy: "relay" }),
  },
  "a wrapper that refuses other policies": {
    wrap(c) {
      if (c.iceTransportPolicy !== "relay") throw new TypeError("only relay");
      return c;
    },
  },
})) {
  test(`UDP goes through TURN with ${name}`, async (t) => {
    const { world, clock, path } = start(t, setup);
    await clock.advance(1000);
    const urls = world.servers.map(({ serverAddr, serverPort }) => `turn:${serverAddr}:${serverPort}?transport=udp`);
    assert.deepEqual(path(), ["relay", ...urls, ...STREAM_URLS]);
    assert.deepEqual(world.opened, [world.connection]);
  });
}

test("a wrapper that only adapts sees one connection, which is direct", async (t) => {
  const { world, clock, path } = start(t, { wrap: (c) => ({ ...c, sdpSemantics: "unified-plan" }) });
  await clock.advance(1000);
  assert.deepEqual([path(), world.opened], [DIRECT, [world.connection]]);
});

test("a connection that cannot be created is reported with its cause, until one can", async (t) => {
  let failure = new Error("too many connections");
  const wrap = (c) => {
    if (failure) throw failure;
    return c;
  };
  const { clock, server, client, path } = start(t, { wrap });
  await clock.advance(1000);
  assert.match(client.state.error.message, /too many connections/);
  assert.equal(client.state.error.cause, failure);
  failure = undefined;
  server.requestOffer();
  await clock.advance(1000);
  assert.deepEqual([path(), client.state.status, client.state.error], [DIRECT, "connected", undefined]);
});

test("UDP goes through TURN with Fishjam", async (t) => {
  const { clock, server, path } = start(t);
  const send = server.send.bind(server);
  server.send = (type, data) => send(type, type === "connected" ? { id: "me", otherEndpoints: [] } : data);
  await clock.advance(1000);
  assert.deepEqual(path(), RELAYED);
});

test("the application's own ICE servers stay", async (t) => {
  const { clock, path } = start(t, { override: (c) => ({ ...c, iceServers: [{ urls: "turn:own.test" }] }) });
  await clock.advance(1000);
  assert.deepEqual(path(), ["relay", "turn:own.test"]);
});

test("a policy that the application sets later gets the TURN servers back", async (t) => {
  const { world, clock, server, path } = start(t);
  await clock.advance(1000);
  world.connection.setConfiguration({ ...world.connection.getConfiguration(), iceTransportPolicy: "relay" });
  server.requestOffer();
  await clock.advance(1000);
  assert.deepEqual(path(), RELAYED);
});

test("a direct path that never connects is replaced by TURN, with a warning", async (t) => {
  const { world, clock, server, path } = start(t, { reachable: (c) => c.iceTransportPolicy === "relay" });
  await clock.advance(6000);
  server.requestOffer();
  await clock.advance(1000);
  assert.deepEqual([path(), world.connection.connectionState, server.joins.length], [RELAYED, "connected", 1]);
  assert.match(world.warnings.join(), /trying TURN/);
});

test("a direct path stays in a move and on a new network, until its media fail", async (t) => {
  const { world, clock, server, client, path } = start(t);
  await clock.advance(1000);
  world.servers = [udp("192.0.2.7")];
  server.requestOffer();
  await clock.advance(7000);
  world.address = 2;
  await clock.advance(3000);
  assert.deepEqual([path(), server.joins.length], [DIRECT, 1]);
  world.servers = [udp("192.0.2.1")];
  world.connection.broken = true;
  await clock.advance(10_000);
  assert.deepEqual([path(), server.joins.length], [RELAYED, 2]);
  client.connect({ url: "a.test", token: "token", peerMetadata: {} });
  await clock.advance(1000);
  assert.deepEqual(path(), DIRECT);
});
