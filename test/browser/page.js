// One peer of a room: what a test asks of it by name (globalThis.peer), done
// with an unmodified client SDK, bundled in as "sdk".
import * as sdk from "sdk";
import { recital } from "./recital.js";
import { reportRecoveries } from "./recoveries.js";

const Client = sdk.FishjamClient ?? sdk.JellyfishClient;

// The SDKs do not hand out their connection, and the oldest has no statistics.
const connections = [];
let transport; // "udp", "tcp" or "tls": use TURN servers of that transport only; "none": none at all
let tcpPort; // where TURN over TCP is, if not where the server says
globalThis.RTCPeerConnection = class extends globalThis.RTCPeerConnection {
  constructor(configuration) {
    super({ ...configuration, ...path(configuration) });
    if (configuration.iceTransportPolicy !== "relay") return; // our SDK asks whether the server is back
    connections.push(this);
    this.addEventListener("icecandidateerror", ({ errorCode, errorText }) => note("refused", `${errorCode} ${errorText}`));
  }
};
const overTransport = ({ urls }) => String(urls).startsWith("turns:") === (transport === "tls") &&
  String(urls).endsWith(transport === "udp" ? "udp" : "tcp");
const moved = (server) => ({ ...server, urls: String(server.urls).replace(/\d+(?=.transport=tcp)/, tcpPort) });

function path({ iceServers }) {
  if (transport === "none") return { iceServers: [], iceTransportPolicy: "all" };
  const servers = transport ? iceServers.filter(overTransport) : iceServers;
  return { iceServers: tcpPort ? servers.map(moved) : servers };
}

let client;
let id = "";
let timed; // see timeJoin
const events = []; // {name, detail}
const peers = new Map(); // id → metadata
const ready = new Map(); // id of a remote track → its MediaStreamTrack
const local = new Map(); // id of an own track → its MediaStreamTrack

const note = (name, detail = "") => events.push({ name, detail: String(detail) });

// play shows a track: nothing decodes audio that nobody listens to.
function play(context) {
  if (timed && context.track.kind === "video" && document.querySelectorAll("video").length >= 9) return;
  const element = document.createElement(context.track.kind);
  element.autoplay = true;
  element.srcObject = new MediaStream([context.track]);
  element.dataset.track = context.trackId;
  document.body.append(element);
}

function remember(peer) {
  peers.set(peer.id, peer.metadata);
  return peer.id;
}

const handlers = {
  socketOpen: () => "",
  socketError: () => "",
  socketClose: (event) => `${event.code} ${event.reason}`,
  authSuccess: () => "",
  authError: (reason) => reason,
  disconnected: () => "",
  joined(own, others) {
    id = own;
    peers.clear();
    ready.clear();
    for (const other of others) peers.set(other.id, other.metadata);
    return own;
  },
  joinError: (metadata) => JSON.stringify(metadata),
  connectionError: (message) => message,
  peerJoined: remember,
  peerUpdated: remember,
  peerLeft(peer) {
    peers.delete(peer.id);
    return peer.id;
  },
  stateChanged: ({ status, text }) => `${status} ${text}`, // of our own SDK
  message: ({ message }) => message, // of our own SDK
  trackAdded: (context) => context.trackId,
  trackUpdated: (context) => context.trackId,
  trackReady(context) {
    ready.set(context.trackId, context.track);
    play(context);
    return context.trackId;
  },
  trackRemoved(context) {
    ready.delete(context.trackId);
    document.querySelector(`[data-track="${context.trackId}"]`)?.remove();
    return context.trackId;
  },
  bandwidthEstimationChanged: (estimation) => String(estimation),
};

// slides is a shared screen on which one word changes once a second.
function slides({ width, height }) {
  const canvas = Object.assign(document.createElement('canvas'), { width, height });
  document.body.append(canvas);
  const pen = canvas.getContext('2d');
  let shown = 0;
  const draw = () => {
    pen.fillStyle = 'white';
    pen.fillRect(0, 0, width, height);
    pen.fillStyle = 'black';
    pen.font = '30px sans-serif';
    pen.fillText(`slide ${shown++}`, 20, 60);
  };
  draw();
  setInterval(draw, 1000);
  const stream = canvas.captureStream();
  stream.getTracks()[0].contentHint = 'detail';
  return [stream.getTracks()[0], stream];
}

// signal is a camera that is white, or a microphone that beeps, for 400 ms of every two seconds.
// Both follow the audio clock.
let signalClock;
function signal({ kind, width, height, rate }) {
  signalClock ??= new AudioContext();
  const clock = signalClock;
  if (kind === "audio") {
    const buffer = clock.createBuffer(1, 2 * clock.sampleRate, clock.sampleRate);
    const samples = buffer.getChannelData(0);
    for (let i = 0; i < 0.4 * clock.sampleRate; i++) samples[i] = 0.5 * Math.sin(2 * Math.PI * 1000 * i / clock.sampleRate);
    const source = new AudioBufferSourceNode(clock, { buffer, loop: true });
    const { stream } = source.connect(new MediaStreamAudioDestinationNode(clock, { channelCount: 1 }));
    source.start(2 * Math.ceil(clock.currentTime / 2 + 0.1));
    return [stream.getTracks()[0], stream];
  }
  const canvas = Object.assign(document.createElement("canvas"), { width, height });
  const pen = canvas.getContext("2d");
  const stream = canvas.captureStream(0);
  setInterval(() => {
    pen.fillStyle = clock.currentTime % 2 < 0.4 ? "white" : "#202020";
    pen.fillRect(0, 0, width, height);
    stream.getTracks()[0].requestFrame();
  }, 1000 / rate);
  return [stream.getTracks()[0], stream];
}

// numberedSignal is like signal for 200 ms of each second, at so many pitches in turn: 300 + 50n Hz.
// flashDelays has, by second, how late a busy browser has drawn the flash, in ms.
const flashDelays = [];
function numberedSignal({ kind, width, height, pitches }) {
  signalClock ??= new AudioContext({ sampleRate: 48000 });
  const clock = signalClock;
  const rate = clock.sampleRate;
  if (kind === "audio") {
    const buffer = clock.createBuffer(1, pitches * rate, rate);
    const samples = buffer.getChannelData(0);
    for (let n = 0; n < pitches; n++) {
      for (let i = 0; i < 0.2 * rate; i++) samples[n * rate + i] = 0.5 * Math.sin(2 * Math.PI * (300 + 50 * n) * i / rate);
    }
    const source = new AudioBufferSourceNode(clock, { buffer, loop: true });
    const { stream } = source.connect(new MediaStreamAudioDestinationNode(clock, { channelCount: 1 }));
    const second = Math.ceil(clock.currentTime + 0.1);
    source.start(second, second % pitches);
    return [stream.getTracks()[0], stream];
  }
  const canvas = Object.assign(document.createElement("canvas"), { width, height });
  const pen = canvas.getContext("2d");
  const stream = canvas.captureStream(0);
  let shown;
  setInterval(() => {
    const now = clock.currentTime;
    const [second, step] = [Math.floor(now), Math.floor(now * 20)];
    if (step === shown) return;
    shown = step;
    flashDelays[second] ??= Math.round(1000 * (now - second));
    pen.fillStyle = now - second < 0.2 ? "white" : "#202020";
    pen.fillRect(0, 0, width, height);
    pen.fillStyle = "gray";
    pen.font = "20px sans-serif";
    pen.fillText(now.toFixed(2), 10, 30);
    stream.getTracks()[0].requestFrame();
  }, 5);
  return [stream.getTracks()[0], stream];
}

// Processing a microphone takes more CPU time than sending it.
const rawAudio = { echoCancellation: false, noiseSuppression: false, autoGainControl: false, channelCount: 1 };

async function capture({ kind, width, height, rate, screen, flashes, pitches, samples }) {
  if (samples) return recital({ samples, rate });
  if (pitches && flashes) return numberedSignal({ kind, width, height, pitches });
  if (flashes) return signal({ kind, width, height, rate });
  if (screen) return slides({ width, height });
  const wish = kind === "audio" ? { audio: rawAudio } : { video: { width, height, frameRate: rate } };
  const stream = await navigator.mediaDevices.getUserMedia(wish);
  return [stream.getTracks()[0], stream];
}

const figures = (report) => ({
  frames: report.framesDecoded ?? 0, width: report.frameWidth ?? 0, height: report.frameHeight ?? 0,
  freezes: report.freezeCount ?? 0, frozen: report.totalFreezesDuration ?? 0,
  energy: report.totalAudioEnergy ?? 0, packets: report.packetsReceived ?? 0, lost: report.packetsLost ?? 0,
  keyframeRequests: (report.pliCount ?? 0) + (report.firCount ?? 0), keyframes: report.keyFramesDecoded ?? 0,
  samples: report.totalSamplesReceived ?? 0, concealed: report.concealedSamples ?? 0, concealedSilence: report.silentConcealedSamples ?? 0,
});

// statsOf returns nothing when the connection closes before it has answered: Firefox
// never answers then.
async function statsOf(connection) {
  const asked = connection.getStats();
  for (;;) {
    const all = await Promise.race([asked, new Promise((resolve) => setTimeout(resolve, 200))]);
    if (all || connection.connectionState === "closed") return all;
  }
}

// statistics returns what the newest connection's getStats says of tracks and path.
async function statistics() {
  const result = { inbound: new Map(), outbound: [], relay: "", arrived: 0 };
  const connection = connections.at(-1);
  if (!connection || connection.connectionState === "closed") return result;
  result.iceServers = connection.getConfiguration().iceServers.flatMap(({ urls }) => urls);
  const all = await statsOf(connection);
  if (!all) return result;
  const codec = (report) => all.get(report.codecId)?.mimeType ?? "";
  all.forEach((report) => {
    if (report.type === "inbound-rtp") {
      result.inbound.set(report.trackIdentifier, { ...figures(report), codec: codec(report) });
    } else if (report.type === "outbound-rtp") {
      result.outbound.push({
        kind: report.kind, rid: report.rid ?? "", codec: codec(report), active: report.active ?? true,
        frames: report.framesEncoded ?? 0, packets: report.packetsSent ?? 0, width: report.frameWidth ?? 0, height: report.frameHeight ?? 0,
      });
    } else if (report.selectedCandidatePairId || report.selected) { // the transport's; Firefox marks the pair
      const pair = all.get(report.selectedCandidatePairId) ?? report;
      result.relay = all.get(pair.localCandidateId)?.relayProtocol ?? "";
      result.cipher = report.srtpCipher;
      result.dtlsRole = report.dtlsRole;
      result.arrived = pair.bytesReceived ?? 0;
    }
  });
  return result;
}

const remote = (context, inbound) => {
  const track = ready.get(context.trackId);
  return {
    peer: (context.endpoint ?? context.peer).id, metadata: context.metadata ?? null, encoding: context.encoding ?? "",
    simulcast: context.simulcastConfig ?? null, ready: !!track, kind: track?.kind ?? "", voice: context.vadStatus ?? "",
    suspended: context.suspended ?? false,
    ...inbound.get(track?.id),
  };
};

// A receiver's synchronization source has the time at which it last played a packet.
const played = new Map(); // id of a remote track → {at, gap}, in milliseconds
let watcher;
function notePlayed() {
  const receivers = connections.at(-1).getReceivers();
  for (const [trackId, track] of ready) {
    const sources = receivers.find((receiver) => receiver.track === track)?.getSynchronizationSources() ?? [];
    if (!sources.length) continue;
    const at = Math.max(...sources.map(({ timestamp }) => timestamp));
    const before = played.get(trackId) ?? { at, gap: 0 };
    played.set(trackId, { kind: track.kind, at, gap: Math.max(before.gap, at - before.at) });
  }
}

// endOfLastFreeze watches the decoded frames for a while. A freeze is 300 ms without one. It returns
// the time from `since`, a Date.now(), until the first frame or the end of the last freeze.
let lastFreeze;
async function endOfLastFreeze(since, ms) {
  let [frames, decodedAt, end] = [undefined, 0, ms];
  for (let now = 0; now < ms; now = Date.now() - since) {
    const total = [...(await statistics()).inbound.values()].reduce((sum, track) => sum + track.frames, 0);
    if (total > frames) {
      if (!decodedAt || Date.now() - decodedAt > 300) end = Date.now() - since;
      decodedAt = Date.now();
    }
    frames = total;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  return Date.now() - decodedAt > 300 ? ms : end;
}

globalThis.peer = {
  // playComponents plays the tracks of components from now on. The SDKs emit no trackReady for them.
  playComponents() {
    setInterval(() => {
      for (const context of Object.values(client.getRemoteTracks())) {
        if (context.endpoint.type !== "webrtc" && context.track && context.track !== ready.get(context.trackId)) handlers.trackReady(context);
      }
    }, 100);
  },

  flashDelays: () => Array.from(flashDelays, (ms) => ms ?? 1000),

  watchGaps() {
    for (const entry of played.values()) entry.gap = 0;
    clearInterval(watcher);
    watcher = setInterval(notePlayed, 5);
  },

  // gaps returns the longest time between two played packets since watchGaps, by kind.
  gaps() {
    const longest = (of) => Math.round(Math.max(...[...played.values()].filter(({ kind }) => kind === of).map(({ gap }) => gap)));
    return { audio: longest("audio"), video: longest("video") };
  },

  watchReturn({ since, ms }) {
    lastFreeze = endOfLastFreeze(since, ms);
  },
  videoReturn: () => lastFreeze,

  join({ host, protocol, url, token, metadata, reconnect, pool, ...over }) {
    ({ transport, tcpPort } = over);
    client = new Client({ reconnect, pool });
    reportRecoveries(client);
    for (const [name, handler] of Object.entries(handlers)) {
      client.on(name, (...args) => note(name, handler(...args)));
    }
    client.connect({ token, peerMetadata: metadata, ...(url ? { url } : { signaling: { host, ...(protocol && { protocol }) } }) });
  },

  // timeJoin is join with nine tiles. It notes when a track named "speaker…" first plays, and counts the rounds.
  timeJoin(options) {
    const began = performance.now();
    timed = { firstAudio: 0, lastAnswer: 0, rounds: 0 };
    const { setRemoteDescription } = RTCPeerConnection.prototype;
    RTCPeerConnection.prototype.setRemoteDescription = async function (answer) {
      await setRemoteDescription.call(this, answer);
      const sizes = { offer: this.localDescription.sdp.length, answer: answer.sdp.length };
      Object.assign(timed, sizes, { rounds: timed.rounds + 1, lastAnswer: performance.now() - began });
    };
    const poll = setInterval(() => {
      const speakers = [...ready].filter(([trackId]) => trackId.startsWith("speaker")).map(([, track]) => track);
      const receivers = speakers.length ? connections.at(-1).getReceivers().filter(({ track }) => speakers.includes(track)) : [];
      if (!receivers.some((receiver) => receiver.getSynchronizationSources().length)) return;
      timed.firstAudio = performance.now() - began;
      clearInterval(poll);
    }, 20);
    this.join(options);
  },
  joinTimes: () => ({ ...timed, ready: ready.size, stable: connections.at(-1)?.signalingState === "stable" }),

  async publish(wish) {
    const [track, stream] = await capture(wish);
    const active = wish.encodings ?? [];
    const simulcast = active.length
      ? { enabled: true, activeEncodings: active, disabledEncodings: [] } : undefined;
    const limits = simulcast && new Map([["l", 150], ["m", 500], ["h", 1500]]);
    const trackId = wish.svc
      ? client.publish(track, { svc: { codec: wish.svc } }).trackId
      : await client.addTrack(track, stream, wish.metadata, simulcast, limits);
    local.set(trackId, track);
    return trackId;
  },

  // publishSoon begins with all tracks at once and waits for none.
  publishSoon({ wishes }) {
    for (const wish of wishes) this.publish(wish).catch((error) => note("publishFailed", error.message));
  },

  // replace sends another picture on a track.
  async replace({ track, ...wish }) {
    const [replacement] = await capture(wish);
    await client.replaceTrack(track, replacement, wish.metadata);
    local.get(track).stop();
    local.set(track, replacement);
  },

  async unpublish({ track }) {
    await client.removeTrack(track);
    local.get(track)?.stop();
    local.delete(track);
  },

  // transmit stops or resumes the packets of the microphone, as muting does in most applications.
  transmit({ track, on }) {
    const { sender } = connections.at(-1).getTransceivers().find((t) => t.direction === "sendonly" && t.receiver.track.kind === "audio");
    return sender.replaceTrack(on ? local.get(track) : null);
  },

  // playFile plays the last second of a file, and returns what was decoded.
  async playFile({ url }) {
    const video = Object.assign(document.createElement("video"), { muted: true, src: url });
    const event = (name) => new Promise((resolve, reject) => {
      video.addEventListener(name, resolve, { once: true });
      video.addEventListener("error", () => reject(new Error(video.error.message)));
    });
    await event("loadeddata");
    video.currentTime = video.duration - 1;
    await Promise.all([event("ended"), video.play()]);
    return { duration: video.duration, frames: video.webkitDecodedFrameCount, audioBytes: video.webkitAudioDecodedByteCount };
  },

  target: ({ track, encoding }) => client.setTargetTrackEncoding(track, encoding),
  disable: ({ track, encoding }) => client.disableTrackEncoding(track, encoding),
  enable: ({ track, encoding }) => client.enableTrackEncoding(track, encoding),
  rename: ({ metadata }) => client.updatePeerMetadata(metadata),
  retitle: ({ track, metadata }) => client.updateTrackMetadata(track, metadata),
  post: ({ message }) => void client.sendMessage(message),
  leave: () => client.leave(),

  // strand lets no TURN server take the connection's next requests: it keeps the
  // path it has and finds no other.
  strand() {
    const connection = connections.at(-1);
    const configuration = connection.getConfiguration();
    const iceServers = configuration.iceServers.map((server) => ({ ...server, credential: "wrong" }));
    connection.setConfiguration({ ...configuration, iceServers });
  },
  disconnect: () => client.disconnect(),

  // look returns all that is known of the room and its media.
  async look() {
    const { inbound, outbound, relay, arrived, iceServers, cipher, dtlsRole } = await statistics();
    const tracks = Object.values(client?.getRemoteTracks() ?? {});
    return {
      id, status: client?.state?.status, events, outbound, relay, arrived, iceServers, cipher, dtlsRole, peers: Object.fromEntries(peers),
      tracks: Object.fromEntries(tracks.map((context) => [context.trackId, remote(context, inbound)])),
    };
  },
};
