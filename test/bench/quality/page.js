// Runs in Chromium: joins with the server's own client, and records what is sent and what is played.
import { content, noteFrame, noteTrack } from "./content.js";
import * as screens from "./screen.js";

export { change, picture } from "./screen.js";

const now = () => performance.timeOrigin + performance.now();
const connections = [];
const log = { frames: [], samples: [], descriptions: [], states: [] };
const SILENT_CAMERA = { width: 64, height: 48 };
let sdk, hangUp, readsAge, inMeeting;

window.RTCPeerConnection = class extends RTCPeerConnection {
  constructor(...args) {
    super(...args);
    connections.push(this);
    this.addEventListener("track", ({ track }) => (track.kind === "video" ? watch(track) : inMeeting && noteTrack(track)));
  }
  async setRemoteDescription(description) {
    const at = now();
    await super.setRemoteDescription(description);
    log.sdp = description.sdp;
    log.descriptions.push({ at, took: now() - at, remote: description.sdp.length, local: this.localDescription?.sdp.length ?? 0 });
  }
};

// getStats leaves out freezes of more than 5 s and those that have not ended, so each frame is noted.
async function watch(track) {
  for await (const frame of new MediaStreamTrackProcessor({ track, maxBufferSize: 4 }).readable) {
    if (frame.displayHeight > SILENT_CAMERA.height) {
      log.frames.push([now(), frame.displayHeight, readsAge && screens.ageOf(frame)]);
      if (inMeeting) noteFrame(frame);
    }
    frame.close();
  }
}

const counted = {
  "inbound-rtp": "bytesReceived packetsReceived packetsLost retransmittedBytesReceived nackCount pliCount framesDecoded keyFramesDecoded freezeCount totalFreezesDuration totalPausesDuration totalDecodeTime jitterBufferDelay jitterBufferEmittedCount totalSamplesReceived concealedSamples fecPacketsReceived",
  "outbound-rtp": "bytesSent packetsSent retransmittedPacketsSent retransmittedBytesSent framesEncoded keyFramesEncoded totalEncodeTime",
};
const newest = new Map(); // keeps the counts of connections that have been closed

/** Notes the sums of all counters, as "video.framesDecoded" and so on. */
export async function sample() {
  for (const [n, connection] of connections.entries()) {
    if (connection.signalingState === "closed") continue;
    for (const report of (await connection.getStats()).values()) if (counted[report.type]) newest.set(`${n} ${report.id}`, report);
  }
  const sums = { at: now(), cpuLimited: 0, sending: 0 };
  for (const report of newest.values()) {
    if (inMeeting && report.type === "inbound-rtp" && !(report.frameHeight > SILENT_CAMERA.height || report.totalAudioEnergy > 0.001)) continue; // not the speaker
    for (const name of counted[report.type].split(" ")) sums[`${report.kind}.${name}`] = (sums[`${report.kind}.${name}`] ?? 0) + (report[name] ?? 0);
    sums.cpuLimited = Math.max(sums.cpuLimited, report.qualityLimitationDurations?.cpu ?? 0);
    if (report.type === "outbound-rtp" && report.framesPerSecond) sums.sending = Math.max(sums.sending, report.frameHeight);
    if (report.estimatedPlayoutTimestamp) sums[`${report.kind}.playout`] = report.estimatedPlayoutTimestamp - report.timestamp;
  }
  log.samples.push(sums);
  return sums;
}

// Laid out, so that clients choose a layer for it, but not painted: that would cost more than decoding.
function tile(kind, height) {
  const element = document.body.appendChild(document.createElement(kind));
  if (kind === "video") element.style = `width:${(height * 16) / 9}px;height:${height}px;visibility:hidden;vertical-align:top${inMeeting ? ";position:absolute" : ""}`;
  return element;
}

const play = (kind, srcObject, height) => Object.assign(tile(kind, height), { srcObject, autoplay: true });

const clients = {
  async fjord({ url, token }, { stream, tileHeight, svc, screen, pool }) {
    const call = new sdk.Call({ pool });
    const attached = new Set();
    hangUp = call.leave;
    call.camera.svc = svc && { codec: svc };
    call.on("stateChanged", ({ status }) => log.states.push([now(), status]));
    call.on(pool ? "trackAdded" : "trackReady", ({ trackId, kind }) => {
      if (!attached.has(trackId)) call.attach(trackId, tile(kind, tileHeight));
      attached.add(trackId);
    });
    await call.join(url, token, {});
    if (!stream) return;
    if (stream.getVideoTracks().length) (screen ? call.screen : call.camera).use(new MediaStream(stream.getVideoTracks()));
    call.microphone.use(new MediaStream(stream.getAudioTracks()));
  },
  async livekit({ url, token }, { stream, tileHeight, adaptive, ownLadder, codec, svc, screen }) {
    const room = new sdk.Room(adaptive ? { adaptiveStream: true, dynacast: true } : {});
    hangUp = () => room.disconnect();
    room.on("connectionStateChanged", (state) => log.states.push([now(), state]));
    room.on("trackSubscribed", (track) => track.attach(tile(track.kind, tileHeight)));
    await room.connect(url, token);
    if (!stream) return;
    const [camera] = stream.getVideoTracks();
    const microphone = () => room.localParticipant.publishTrack(stream.getAudioTracks()[0], { source: "microphone" });
    if (!camera) return microphone();
    if (screen) return Promise.all([room.localParticipant.publishTrack(camera, { source: "screen_share" }), microphone()]);
    const { width, height, frameRate } = camera.getSettings();
    const layer = (scale, bitrate) => new sdk.VideoPreset(width / scale, height / scale, bitrate, frameRate);
    // The layers of Fjord's client. All else is as LiveKit's client has it.
    const ladder = ownLadder ? {} : { videoEncoding: layer(1, 1_500_000).encoding, videoSimulcastLayers: [layer(4, 150_000), layer(2, 500_000)] };
    await Promise.all([room.localParticipant.publishTrack(camera, { source: "camera", videoCodec: codec ?? svc ?? "vp8", backupCodec: false, ...ladder }), microphone()]);
  },
  // These two only receive.
  fishjam({ url, token }, { tileHeight }) {
    const client = new sdk.FishjamClient();
    hangUp = () => client.disconnect();
    client.on("trackReady", ({ trackId, track, stream }) => {
      if (track.kind === "video") client.setTargetTrackEncoding(trackId, "h");
      play(track.kind, stream, tileHeight);
    });
    client.connect({ token, peerMetadata: {}, signaling: { protocol: "ws", host: url } });
  },
  async whep({ url, token }, { tileHeight }) {
    const connection = new RTCPeerConnection({ bundlePolicy: "max-bundle" });
    hangUp = () => connection.close();
    const tracks = ["audio", "video"].map((kind) => connection.addTransceiver(kind, { direction: "recvonly" }).receiver.track);
    await connection.setLocalDescription();

    const headers = { authorization: `Bearer ${token}`, "content-type": "application/sdp" };
    const response = await fetch(url, { method: "POST", headers, body: connection.localDescription.sdp });
    await connection.setRemoteDescription({ type: "answer", sdp: await response.text() });
    play("video", new MediaStream(tracks), tileHeight);
  },
};

export async function load(ticket) {
  sdk = ticket.module && (await import(ticket.module));
}

/** Publishes the camera or a screen with a microphone; one who talks publishes a microphone only. */
export async function join(ticket, { camera, talks, ages, meeting, ...options }) {
  const stream = (camera || talks) && (await navigator.mediaDevices.getUserMedia({
    video: camera && !options.screen && { width: camera.width, height: camera.height, frameRate: camera.fps },
    audio: { channelCount: 1, echoCancellation: false, noiseSuppression: false, autoGainControl: false },
  }));
  if (options.screen) stream.addTrack(screens.share(options.screen));
  [readsAge, inMeeting] = [ages, meeting];
  if (meeting) stream?.getTracks().forEach(noteTrack);
  const heard = () => connections.some((c) => c.getReceivers().some((r) => r.track.kind === "audio" && r.getSynchronizationSources().length));
  const listener = camera || setInterval(() => {
    if (!heard()) return;
    log.firstAudio = now();
    clearInterval(listener);
  }, 10);
  setInterval(sample, 500);
  log.joined = now();
  await clients[ticket.client](ticket, { stream, ...options });
}

/** Joins once for each ticket, with a microphone that sends nothing and a tiny camera, and receives nothing. */
export async function attend(tickets) {
  const canvas = Object.assign(document.createElement("canvas"), SILENT_CAMERA), context = canvas.getContext("2d"), calls = [];
  setInterval(() => context.fillRect(0, 0, 8, 8), 500);
  hangUp = () => Promise.all(calls.map((call) => call.leave()));
  for (const { url, token } of tickets) {
    const call = new sdk.Call({ autoSubscribe: false });
    calls.push(call);
    await call.join(url, token, {});
    call.camera.use(canvas.captureStream());
    call.microphone.use(new MediaStream([new MediaStreamTrackGenerator({ kind: "audio" })]));
  }
}

/** Waits until video of this height is sent or played, or the time is up. */
export async function reach(height, ms) {
  const there = () => Math.max(log.frames.at(-1)?.[1] ?? 0, log.samples.at(-1)?.sending ?? 0) >= height;
  for (const end = now() + ms; !there() && now() < end; ) await new Promise((resolve) => setTimeout(resolve, 50));
}

export async function leave() {
  await sample();
  await hangUp?.();
  return { ...log, content, connections: connections.length };
}
