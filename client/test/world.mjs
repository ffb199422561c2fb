// A clock, a network, a server and the browser's objects, all simulated, for the client's reconnection logic.

const RTT_MS = 20;

class Clock {
  now = 1;
  timers = new Map();
  ids = 0;

  set(run, delay = 0, period = undefined) {
    this.timers.set(++this.ids, { run, at: this.now + delay, period });
    return this.ids;
  }

  /** The page does not run. Afterwards its own timers come before anything that has arrived. */
  freeze(ms) {
    this.now += ms;
    for (const timer of this.timers.values()) if (timer.network) timer.at = Math.max(timer.at, this.now + 1);
  }

  /** Like `set`, for an event of the network. */
  arrive(run, delay) {
    this.timers.get(this.set(run, delay)).network = true;
  }

  async advance(ms) {
    const end = this.now + ms;
    for (;;) {
      await new Promise(setImmediate); // lets promises settle
      const [id, timer] = [...this.timers].sort(([, a], [, b]) => a.at - b.at)[0] ?? [];
      if (!timer || timer.at > end) break;
      this.now = Math.max(this.now, timer.at);
      if (timer.period) timer.at = this.now + timer.period;
      else this.timers.delete(id);
      timer.run();
    }
    this.now = end;
  }
}

const varint = (n) => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >> 7)]);
const field = (number, bytes) => [...varint(number * 8 + 2), ...varint(bytes.length), ...bytes];

/** Speaks the part of docs/develop/protocol.md that concerns joining and resuming. */
class Server {
  /** The close reason for every authentication, if any. */
  refusal;
  removed = false;
  /** Then it begins no other round. */
  moving = false;
  mediaAddress = "192.0.2.1";
  session;
  /** The data of each connect that began a session. */
  joins = [];
  events = [];
  /** What the node of a websocket announces, by the host of its URL. */
  hosts = {};

  receive(socket, frame) {
    if (frame[0] >> 3 === 2) {
      if (this.removed && Buffer.from(frame).includes(Buffer.from([...varint(101 * 8 + 2), 2, ...Buffer.from("me")])))
        return socket.drop(1000, "Peer removed");
      if (this.refusal) return socket.drop(1000, this.refusal);
      this.socket = socket;
      socket.deliver(field(1, []));
      const hosts = this.hosts[new URL(socket.url).host];
      const wantsHosts = Buffer.from(frame).includes(Buffer.from([...varint(102 * 8), 1]));
      return hosts && wantsHosts && this.announce(hosts);
    }
    if (socket !== this.socket) return;
    const event = JSON.parse(/\{"type".*/s.exec(Buffer.from(frame).toString())[0]);
    const { type, data } = event.type === "custom" ? event.data : event;
    if (type === "ping" && data?.resume) return this.resume(data);
    if (type === "connect") return this.session?.socket === socket || this.join(data);
    this.events.push({ type, data });
    this.session.received++;
    if (type === "ping") this.send("pong", { received: this.session.received });
    if (type === "renegotiateTracks" && !this.moving) this.requestOffer();
    if (type === "sdpOffer") this.send("sdpAnswer", { sdp: data.sdpOffer.sdp, midToTrackId: {}, offerNumber: data.offerNumber });
  }

  announce(hosts) {
    const list = hosts.flatMap((host) => field(1, Buffer.from(host)));
    this.socket.deliver(field(100, list));
  }

  join(data) {
    this.session = { id: `session ${this.joins.push(data)}`, socket: this.socket, sent: [], received: 0 };
    this.send("connected", { id: "me", otherEndpoints: [], permissions: {}, resumeId: data.fjordResume ? this.session.id : undefined });
    this.requestOffer();
  }

  resume({ resume, received, connect }) {
    const resumed = resume === this.session?.id;
    this.write({ type: "pong", data: resumed ? { resumed, received: this.session.received } : {} });
    if (!resumed) return this.join(connect);
    for (const event of this.session.sent.slice(received)) this.write(event);
  }

  beginMove() {
    Object.assign(this, { moving: true, mediaAddress: "192.0.2.7" });
    this.requestOffer();
  }

  requestOffer() {
    this.send("offerData", {
      tracksTypes: { audio: 1 },
      integratedTurnServers: [{ serverAddr: this.mediaAddress, serverPort: 50000, transport: "udp" }],
    });
  }

  send(type, data) {
    this.session.sent.push({ type, data });
    this.write({ type, data });
  }

  write(event) {
    this.socket.deliver(field(3, field(1, Buffer.from(JSON.stringify(event)))));
  }
}

const socketClass = (world) =>
  class {
    static CONNECTING = 0;
    static OPEN = 1;
    readyState = 0;
    address = world.address;

    constructor(url) {
      this.url = url;
      world.dials.push({ host: new URL(url).host, at: world.clock.now });
      world.sockets.push(this);
      const outcome = world.address ? world.dial(url) : "fails";
      if (outcome === "throws") throw Object.assign(new Error("blocked"), { name: "NS_ERROR_CONTENT_BLOCKED" });
      if (outcome === "fails") this.drop();
      if (outcome === "opens") this.open();
      if (outcome === "blocked") setTimeout(() => world.listeners.securitypolicyviolation({ blockedURI: url, disposition: "enforce" }));
    }

    open() {
      world.clock.arrive(() => {
        if (this.readyState !== 0) return;
        this.readyState = 1;
        this.onopen?.({});
      }, RTT_MS);
    }

    carry(arrive) {
      world.clock.arrive(() => !this.dropped && !this.silent && this.address === world.address && arrive(), RTT_MS / 2);
    }

    send(frame) {
      this.carry(() => world.server.receive(this, frame));
    }

    deliver(bytes) {
      this.carry(() => this.onmessage?.({ data: new Uint8Array(bytes).buffer }));
    }

    /** Closes the socket from outside. Frames in flight are lost. */
    drop(code = 1006, reason = "") {
      this.dropped = true;
      setTimeout(() => {
        this.close();
        this.onclose?.({ code, reason });
      }, RTT_MS / 2);
    }

    close() {
      this.readyState = 3;
    }
  };

const connectionClass = (world) =>
  class extends EventTarget {
    connectionState = "new";
    signalingState = "stable";
    remoteDescription = null;
    transceivers = [];
    /** Media flow while the device still has the address with which ICE last started. */
    address = world.address;
    lastPacket = 0;
    offers = 0;

    constructor({ iceTransportPolicy = "all" }) {
      super();
      if (!["all", "relay"].includes(String(iceTransportPolicy))) throw new TypeError("not a valid RTCIceTransportPolicy");
      this.isProbe = iceTransportPolicy !== "relay";
      if (this.isProbe) world.probes.push(this);
      else world.connection = this;
    }

    addTransceiver(kind, { direction }) {
      const receiver = { track: { kind }, getSynchronizationSources: () => [{ rtpTimestamp: this.received() }] };
      this.transceivers.push({ direction, receiver, setCodecPreferences() {} });
      return this.transceivers.at(-1);
    }

    received() {
      if (!this.broken && this.address === world.address) this.lastPacket = world.clock.now;
      return this.lastPacket;
    }

    getConfiguration = () => ({});
    setConfiguration() {}
    getTransceivers = () => this.transceivers;
    getStats = async () => new Map([["pair", { id: "pair", type: "candidate-pair", bytesReceived: this.received() }]]);

    gather() {
      for (const [type, delay] of world.address ? Object.entries({ host: 1, relay: RTT_MS }) : []) {
        if (type === "relay" && world.silentTurn) continue;
        const candidate = { candidate: `candidate:1 1 udp 1 192.0.2.2 9 typ ${type}` };
        setTimeout(() => this.signalingState === "closed" || this.onicecandidate({ candidate }), delay);
      }
    }

    async createOffer({ iceRestart }) {
      if (this.offerMs) await new Promise((resolve) => setTimeout(resolve, this.offerMs));
      if (iceRestart) this.address = world.address;
      return { type: "offer", sdp: `offer ${++this.offers}` };
    }

    async setLocalDescription({ type }) {
      if (type === "rollback" && world.rejectsRollback) throw new Error("no rollback");
      if (this.isProbe && type === "offer") this.gather();
      if (this.rejects === "offer") throw new Error("bad offer");
      this.signalingState = "have-local-offer";
    }

    async setRemoteDescription(remoteDescription) {
      if (this.rejects === "answer" || remoteDescription.sdp !== `offer ${this.offers}`) throw new Error("bad answer");
      Object.assign(this, { remoteDescription, signalingState: "stable", connectionState: "connected" });
    }

    close() {
      this.signalingState = this.connectionState = "closed";
    }
  };

/** Replaces the globals for one test. */
export function simulate(t, userAgent = "Chrome/1") {
  const clock = new Clock();
  // `address` is the device's, and 0 without a network. `dial` returns "opens", "fails" or "hangs",
  // or what a Content-Security-Policy causes: "blocked" in Chromium, and "throws" in Firefox.
  const world = {
    clock,
    server: new Server(),
    address: 1,
    sleptMs: 0, // only the wall clock counts it
    dial: () => "opens",
    dials: [],
    sockets: [],
    probes: [],
    warnings: [],
    listeners: {},
  };
  t.mock.method(globalThis, "setTimeout", (run, delay) => clock.set(run, delay));
  t.mock.method(globalThis, "setInterval", (run, period) => clock.set(run, period, period));
  for (const name of ["clearTimeout", "clearInterval"]) t.mock.method(globalThis, name, (id) => clock.timers.delete(id));
  t.mock.method(Date, "now", () => clock.now + world.sleptMs);
  t.mock.method(Math, "random", () => 1);
  t.mock.method(console, "warn", (line) => world.warnings.push(line));
  const globals = {
    performance: { now: () => clock.now },
    navigator: { userAgent },
    location: { protocol: "http:", hostname: "app.test", href: "http://app.test/" },
    addEventListener: (name, listener) => Object.assign(world.listeners, { [name]: listener }),
    removeEventListener() {},
    CloseEvent: class extends Event {
      code = 1006;
    },
    WebSocket: socketClass(world),
    RTCPeerConnection: connectionClass(world),
    RTCRtpReceiver: {},
  };
  for (const [name, value] of Object.entries(globals)) Object.defineProperty(globalThis, name, { value, configurable: true });
  return world;
}
