// A participant with @livekit/rtc-node, in a process of processes.mjs. Its argument names the package.
import { CAMERA, colours, readColours } from "../random/label.js";
import { importPackage, serve } from "./child.js";
import { Reading } from "./observation.js";
import { participant, pitchOf } from "./participant.js";

const sdk = await importPackage(process.argv[2]);
const RATE = 16_000;
// Blocks of audio are long, because each call into the native library is slow.
const [READ_MS, WRITE_MS] = [200, 2000];
const room = new sdk.Room();
const readings = new WeakMap(); // by track
const recent = new WeakMap(); // likewise
const devices = new Map(); // by the name of the track

async function watch(track) {
  let frames = 0;
  for await (const { frame } of new sdk.VideoStream(track)) {
    const { data, width, height } = frame.convert(sdk.VideoBufferType.RGBA);
    const pixel = (share) => data.subarray(4 * (width * (height >> 1) + Math.floor(width * share)));
    readings.set(track, { kind: "video", frames: ++frames, height, ...readColours(pixel(0.25), pixel(0.75)) });
    recent.get(track).see(readings.get(track).label);
  }
}

const heard = new Map(); // by identity: the track and the time of its last audible sample
let gap = 0;

// noteSilence counts samples within a track, and uses the clock between two tracks.
function noteSilence(identity, track, data, position) {
  const now = performance.now();
  for (let i = 0; i < data.length; i += RATE / 200) {
    if (!data.subarray(i, i + RATE / 200).some((sample) => Math.abs(sample) > 100)) continue;
    const last = heard.get(identity);
    if (last) gap = Math.max(gap, last.track === track ? ((position + i - last.position) * 1000) / RATE - 5 : now - last.now);
    heard.set(identity, { track, now, position: position + i });
  }
}

async function listen(track, { identity }) {
  let [value, samples] = [0, 0];
  for await (const { data } of new sdk.AudioStream(track, { sampleRate: RATE, numChannels: 1, frameSizeMs: READ_MS })) {
    value += data.reduce((sum, sample) => sum + (sample / 32768) ** 2, 0) / RATE;
    noteSilence(identity, track, data, samples);
    samples += data.length;
    readings.set(track, { kind: "audio", value, samples, pitch: pitchOf(data, RATE) });
    recent.get(track).hear(data, RATE);
  }
}

room.on(sdk.RoomEvent.TrackSubscribed, (track, _, from) => {
  recent.set(track, new Reading());
  (track.kind === sdk.TrackKind.KIND_VIDEO ? watch : listen)(track, from).catch(console.error);
});

const seen = { state: "connected", left: {}, lost: {} };
const [sids, unwanted] = [new Set(), new Set()];
for (const [event, state] of [["Reconnecting", "reconnecting"], ["Reconnected", "connected"]]) room.on(sdk.RoomEvent[event], () => (seen.state = state));
room.on(sdk.RoomEvent.Disconnected, (reason) => (seen.state = `disconnected: ${sdk.DisconnectReason[reason]}`));
room.on(sdk.RoomEvent.ParticipantDisconnected, (p) => (seen.left[p.identity] = sdk.DisconnectReason[p.disconnectReason ?? 0]));
room.on(sdk.RoomEvent.ConnectionQualityChanged, (quality, p) => (seen.lost[p?.identity] ||= quality === sdk.ConnectionQuality.QUALITY_LOST));

const publications = (p) => [...p.trackPublications.values()];
const describe = ({ sid, name, muted, track }) => ({ name, muted, unwanted: unwanted.has(sid), decoded: track && recent.get(track).recent });

// publish calls capture with rising numbers until the track is unpublished.
async function publish(track, options, capture) {
  const { signal } = devices.set(track.name, new AbortController()).get(track.name);
  (async () => {
    for (let n = 0; !signal.aborted; n++) await capture(n).catch(console.error);
  })();
  await room.localParticipant.publishTrack(track, new sdk.TrackPublishOptions(options));
}

const peer = {
  ...participant(sdk, room, ({ track, mimeType, encryptionType }) => ({ codec: mimeType, encrypted: Boolean(encryptionType), ...readings.get(track) })),
  watchGaps() {
    gap = 0;
  },
  gap: () => Math.round(gap),
  join({ url, token, key, twoConnections, options }) {
    // Version 0.13.20 has no defaults for these.
    const keyProviderOptions = { sharedKey: Buffer.from(key), ratchetSalt: Buffer.from("LKFrameEncryptionKey"), ratchetWindowSize: 0, failureTolerance: -1 };
    const e2ee = key ? { keyProviderOptions, encryptionType: sdk.EncryptionType.GCM } : undefined;
    return this.connect(url, token, { autoSubscribe: true, dynacast: true, singlePeerConnection: !twoConnections, e2ee, ...options });
  },
  camera({ label, codec = "vp8", simulcast = true, ...format }) {
    const { width, height, rate } = { ...CAMERA, ...format };
    const source = new sdk.VideoSource(width, height);
    const options = { source: sdk.TrackSource.SOURCE_CAMERA, videoCodec: sdk.VideoCodec[codec.toUpperCase()], simulcast };
    return publish(sdk.LocalVideoTrack.createVideoTrack("camera", source), options, async (n) => {
      await new Promise((done) => setTimeout(done, 1000 / rate));
      const row = Buffer.concat(colours(label, n).map((colour) => Buffer.alloc(2 * width, Buffer.from([...colour, 255]))));
      source.captureFrame(new sdk.VideoFrame(Buffer.alloc(4 * width * height, row), width, height, sdk.VideoBufferType.RGBA));
    });
  },
  microphone({ pitch }) {
    const source = new sdk.AudioSource(RATE, 1, WRITE_MS);
    const block = Int16Array.from({ length: (RATE * WRITE_MS) / 1000 }, (_, i) => 10_000 * Math.sin((2 * Math.PI * pitch * i) / RATE));
    const options = { source: sdk.TrackSource.SOURCE_MICROPHONE, dtx: false };
    return publish(sdk.LocalAudioTrack.createAudioTrack("microphone", source), options, () => source.captureFrame(new sdk.AudioFrame(block, RATE, 1, block.length)));
  },
  // unpublish without a kind ends all tracks.
  async unpublish(args) {
    for (const { sid, name } of publications(room.localParticipant).filter(({ name }) => name === (args?.kind ?? name))) {
      devices.get(name).abort();
      await room.localParticipant.unpublishTrack(sid);
    }
  },
  subscribe({ from, kind, on }) {
    const publication = publications(room.remoteParticipants.get(from)).find(({ name }) => name === kind);
    unwanted[on ? "delete" : "add"](publication.sid);
    publication.setSubscribed(on);
  },
  observe: () => ({
    ...seen, sessions: sids.add(room.localParticipant.sid).size, metadata: room.metadata, count: room.numParticipants,
    own: Object.fromEntries(publications(room.localParticipant).map(({ name, muted }) => [name, muted])),
    others: Object.fromEntries([...room.remoteParticipants].map(([identity, p]) => [identity, { attributes: p.attributes, tracks: publications(p).map(describe) }])),
  }),
};

serve(peer);
