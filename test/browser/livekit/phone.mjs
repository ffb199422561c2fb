// A participant on native libwebrtc that signals and resumes as LiveKit's SDK for a phone does, in a
// process of processes.mjs. Its argument names the SDK. It never joins again, so that a test notices.
import { require, serve } from "./child.js";
import { Connection } from "./phoneconnection.js";
import { camera, microphone, play } from "./phonemedia.js";

const WebSocket = require("ws");
const lk = require("@livekit/protocol");

// In what the SDKs of August 2026 differ.
const SDK = process.argv[2];
const quirks = {
  // It names no codec, and lists no disabled track.
  swift: {},
  // Its websocket ignores a close frame, so only the next ping fails.
  android: { namesCodec: true, listsDisabled: true, ignoresCloseFrame: true, needsTrackForState: true },
  // It lists every track that it lacks as unsubscribed.
  flutter: { namesCodec: true, listsDisabled: true, listsMissing: true },
}[SDK];

const log = (...text) => console.info(new Date().toISOString().slice(11, 23), ...text);
const others = new Map(); // by identity
const tracks = new Map(); // of the others, by sid
const own = new Map(); // by name
const players = new Map(); // by transceiver
const awaited = new Map(); // by the case of a response, or the name of a connection
const seen = { state: "connecting", sessions: 1, left: {}, lost: {}, interruptions: [], ignored: 0 };
let [address, token, self, room, socket, pings, queue] = [];
let [watchesConnections, hasPublished] = [false, false];

const response = (name) => new Promise((resolve) => awaited.set(name, resolve));

function send(name, value) {
  if (name !== "ping") log("sends", name);
  if (socket?.readyState === WebSocket.OPEN) socket.send(new lk.SignalRequest({ message: { case: name, value } }).toBinary());
}

// enqueue keeps descriptions and responses in their order.
function enqueue(work) {
  queue = Promise.resolve(queue).then(work).catch((error) => end(`failed: ${error.message}`));
  return queue;
}

const [publisher, subscriber] = ["PUBLISHER", "SUBSCRIBER"].map((name) => new Connection(lk.SignalTarget[name], send, (state) => {
  log(name, state);
  if (state === "connected") awaited.get(name)?.();
  if (state !== "disconnected" && state !== "failed") return;
  // Swift and Flutter would resume here too, which with livekit-server can repeat without end.
  if (watchesConnections && !seen.interruptions.includes(name)) seen.interruptions.push(name);
  if (state === "failed") resume();
}));
const connected = (name, { pc }) => pc.connectionState === "connected" || response(name);

subscriber.pc.ontrack = ({ track, streams: [stream], transceiver }) => {
  players.get(transceiver)?.sink.stop();
  players.set(transceiver, { sid: stream.id.split("|")[1], ...play(track) });
};
const playerOf = (sid) => [...players.values()].find((player) => player.sid === sid);

function end(why) {
  if (seen.state.startsWith("disconnected")) return;
  seen.state = `disconnected: ${why}`;
  socket.terminate();
}

function connect(parameters) {
  const query = new URLSearchParams({ access_token: token, protocol: 16, sdk: SDK, version: "2.16.0", auto_subscribe: 1, ...parameters });
  const opened = new WebSocket(`${address}/rtc?${query}`);
  socket?.terminate();
  socket = opened;
  let closed = false;
  const lose = () => {
    if (socket !== opened) return;
    if (seen.state === "reconnecting") seen.state = "interrupted";
    setTimeout(() => socket === opened && resume(), 100);
  };
  clearInterval(pings);
  pings = setInterval(() => (closed ? lose() : send("ping", BigInt(Date.now()))), 5000);
  opened.on("error", (error) => log(error.message));
  opened.on("close", (code) => {
    log("closed with", code);
    closed = true;
    if (!quirks.ignoresCloseFrame || code === 1006) lose();
    else seen.ignored++;
  });
  opened.on("message", (data) => {
    const { case: name, value } = lk.SignalResponse.fromBinary(data).message;
    if (name !== "pong") log("gets", name);
    enqueue(async () => {
      await handlers[name]?.(value);
      awaited.get(name)?.(value);
    });
  });
}

async function resume() {
  if (seen.state !== "connected" && seen.state !== "interrupted") return;
  seen.state = "reconnecting";
  if (!quirks.marksRestartLate) subscriber.restartsIce = true;
  const restarted = response("offer");
  connect({ reconnect: 1, sid: self.sid });
  await response("reconnect");
  if (quirks.marksRestartLate) await restarted.then(() => (subscriber.restartsIce = true));
  sendState();
  if (hasPublished) await enqueue(() => publisher.offer(true));
  await connected("SUBSCRIBER", subscriber); // the SDKs do not await the publisher's answer
  if (seen.state === "reconnecting") seen.state = "connected";
}

function sendState() {
  const sids = (holds) => [...tracks].filter(([sid, track]) => holds(track, sid)).map(([sid]) => sid);
  send("syncState", {
    subscription: { subscribe: false, trackSids: sids((track, sid) => track.unsubscribed || (quirks.listsMissing && !playerOf(sid))) },
    trackSidsDisabled: sids((track) => track.disabled && quirks.listsDisabled),
    publishTracks: [...own.values()].map(({ track, info }) => ({ cid: track.id, track: info })),
  });
}

function update(info) {
  if (info.identity === self.identity) return;
  const gone = info.state === lk.ParticipantInfo_State.DISCONNECTED;
  if (gone && others.has(info.identity)) seen.left[info.identity] = lk.DisconnectReason[info.disconnectReason];
  for (const { sid } of others.get(info.identity)?.tracks ?? []) if (gone || !info.tracks.some((t) => t.sid === sid)) tracks.delete(sid);
  if (gone) return void others.delete(info.identity);
  others.set(info.identity, info);
  for (const { sid, type } of info.tracks) if (!tracks.has(sid)) tracks.set(sid, { stream: type === lk.TrackType.VIDEO ? "PAUSED" : "" });
}

function mute(name, muted) {
  const { track, info } = own.get(name);
  track.enabled = !muted;
  send("mute", { sid: info.sid, muted });
}

function unpublish(name) {
  const { sender, stop } = own.get(name);
  own.delete(name);
  stop();
  publisher.pc.removeTrack(sender);
  return publisher.offer();
}

const withOwn = (sid, act) => Promise.all([...own].filter(([, { info }]) => info.sid === sid).map(([name]) => act(name)));

const handlers = {
  join(join) {
    [self, room] = [join.participant, join.room];
    join.otherParticipants.forEach(update);
  },
  async offer(offer) {
    await subscriber.answer(offer);
    for (const [transceiver, { sink }] of players) {
      if (transceiver.currentDirection !== "recvonly" && players.delete(transceiver)) sink.stop();
    }
  },
  answer: (answer) => publisher.accept(answer),
  trickle: ({ target, candidateInit }) => (target === lk.SignalTarget.PUBLISHER ? publisher : subscriber).addCandidate(JSON.parse(candidateInit)),
  update: ({ participants }) => participants.forEach(update),
  roomUpdate(message) {
    room = message.room;
  },
  refreshToken(fresh) {
    token = fresh;
  },
  mute: ({ sid, muted }) => withOwn(sid, (name) => mute(name, muted)),
  trackUnpublished: ({ trackSid }) => withOwn(trackSid, unpublish),
  streamStateUpdate({ streamStates }) {
    for (const { trackSid, state } of streamStates) {
      if (tracks.get(trackSid)?.stream && (playerOf(trackSid) || !quirks.needsTrackForState)) tracks.get(trackSid).stream = lk.StreamState[state];
    }
  },
  connectionQuality({ updates }) {
    for (const { identity, sid } of others.values()) {
      if (updates.some((u) => u.participantSid === sid && u.quality === lk.ConnectionQuality.LOST)) seen.lost[identity] = true;
    }
  },
  leave({ action, reason }) {
    if (action === lk.LeaveRequest_Action.RESUME) socket.terminate();
    else end(`${lk.DisconnectReason[reason]}${action === lk.LeaveRequest_Action.RECONNECT ? ", to join again" : ""}`);
  },
};

async function publish(name, [track, stop], description) {
  const published = response("trackPublished");
  send("addTrack", { cid: track.id, name, ...description });
  const { track: info } = await published;
  if (!hasPublished) for (const label of ["_reliable", "_lossy"]) publisher.pc.createDataChannel(label);
  hasPublished = true;
  own.set(name, { track, stop, info, sender: publisher.pc.addTransceiver(track, { direction: "sendonly" }).sender });
  await enqueue(() => publisher.offer());
}

function remote(from, kind) {
  const { sid } = others.get(from).tracks.find(({ name }) => name === kind);
  return [sid, tracks.get(sid)];
}

const describe = ({ sid, name, muted }) => {
  const { unsubscribed, disabled, stream } = tracks.get(sid);
  return { name, muted, stream, unwanted: Boolean(unsubscribed || disabled), decoded: playerOf(sid)?.reading.recent };
};

const observe = () => ({
  ...seen, metadata: room?.metadata, count: room?.numParticipants,
  own: Object.fromEntries([...own].map(([name, { track }]) => [name, !track.enabled])),
  others: Object.fromEntries([...others].map(([identity, info]) => [identity, { attributes: info.attributes, tracks: info.tracks.map(describe) }])),
});

serve({
  observe,
  look: observe,
  async join(args) {
    [address, token] = [args.url, args.token];
    // Swift marks its subscriber connection as restarting concurrently with the server's offer. With this option, the offer wins.
    quirks.marksRestartLate = args.options?.marksRestartLate;
    connect({});
    await connected("SUBSCRIBER", subscriber);
    seen.state = "connected";
  },
  leave() {
    send("leave", { reason: lk.DisconnectReason.CLIENT_INITIATED });
    seen.state = "disconnected: CLIENT_INITIATED";
    socket.close();
  },
  microphone: (args) => publish("microphone", microphone(args), { type: lk.TrackType.AUDIO, source: lk.TrackSource.MICROPHONE }),
  camera(args) {
    const [{ width, height }, device] = [args, camera(args)];
    return publish("camera", device, {
      type: lk.TrackType.VIDEO, source: lk.TrackSource.CAMERA, width, height, layers: [{ quality: lk.VideoQuality.HIGH, width, height, bitrate: 90_000 }],
      simulcastCodecs: [{ cid: device[0].id, codec: quirks.namesCodec ? "vp8" : "" }],
    });
  },
  unpublish: ({ kind }) => enqueue(() => unpublish(kind)),
  mute: ({ kind, on }) => mute(kind, on),
  subscribe({ from, kind, on }) {
    const [sid, track] = remote(from, kind);
    track.unsubscribed = !on;
    send("subscription", { trackSids: [sid], subscribe: on });
  },
  enable({ from, kind, on }) {
    const [sid, track] = remote(from, kind);
    track.disabled = !on;
    send("trackSetting", { trackSids: [sid], disabled: !on, quality: lk.VideoQuality.HIGH });
  },
  // While the test leaves UDP alone, no connection has a reason to be interrupted.
  watchConnections({ on }) {
    watchesConnections = on;
  },
});
