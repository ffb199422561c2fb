// A participant with livekit-client.
import * as sdk from "livekit-client";
import workerSource from "livekit-client/e2ee-worker" with { type: "text" };
import { labelled, readFrame, tone } from "../random/devices.js";
import { CAMERA } from "../random/label.js";
import { recital } from "../recital.js";
import { participant, pitchOf } from "./participant.js";

document.head.appendChild(document.createElement("style")).textContent = "video { width: 64px; height: 36px }";

// Firefox runs no AudioContext without an audio device. Its fake microphone has a tone of its own.
const context = navigator.userAgent.includes("Firefox") ? undefined : new AudioContext();
const analysers = new WeakMap(); // by track
let room;

function play(track) {
  document.body.append(track.attach());
  if (track.kind === "audio" && context) {
    analysers.set(track, context.createMediaStreamSource(new MediaStream([track.mediaStreamTrack])).connect(new AnalyserNode(context, { fftSize: 4096 })));
  }
}

async function read({ track, isEncrypted }) {
  // Firefox never settles getStats if the connection closes meanwhile.
  const reports = await Promise.race([track.getRTCStatsReport().catch(() => {}), new Promise((resolve) => setTimeout(resolve, 2000))]);
  const stats = [...(reports?.values() ?? [])].find(({ type }) => type === "inbound-rtp") ?? {};
  const common = { kind: track.kind, encrypted: isEncrypted, codec: reports?.get(stats.codecId)?.mimeType, packets: stats.packetsReceived, lost: stats.packetsLost };
  const [element] = track.attachedElements;
  if (track.kind === "video") return { ...common, frames: stats.framesDecoded, height: element?.videoHeight, ...(element && readFrame(element)) };
  const samples = new Float32Array(4096);
  analysers.get(track)?.getFloatTimeDomainData(samples);
  return { ...common, value: stats.totalAudioEnergy, pitch: context && pitchOf(samples, context.sampleRate), samples: stats.totalSamplesReceived, concealed: stats.concealedSamples };
}

/** Makes this page's connections receive without a codec, as a browser that has no decoder for it. */
function removeDecoder(mimeType) {
  const codecs = RTCRtpReceiver.getCapabilities("video").codecs.filter((codec) => codec.mimeType !== mimeType);
  for (const name of ["createOffer", "createAnswer"]) {
    const create = RTCPeerConnection.prototype[name];
    RTCPeerConnection.prototype[name] = function (...args) {
      for (const t of this.getTransceivers()) {
        if (t.direction === "recvonly" && t.receiver.track.kind === "video") t.setCodecPreferences(codecs);
      }
      return create.apply(this, args);
    };
  }
}

const played = new Map(); // when a packet of a participant's audio was played last
let [gap, watcher] = [0, undefined];

function notePlayed() {
  for (const { identity, audioTrackPublications } of room.remoteParticipants.values()) {
    const sources = [...audioTrackPublications.values()].flatMap(({ track }) => track?.receiver.getSynchronizationSources() ?? []);
    if (!sources.length) continue;
    const at = Math.max(...sources.map(({ timestamp }) => timestamp));
    gap = Math.max(gap, at - (played.get(identity) ?? at) - 20);
    played.set(identity, at);
  }
}

globalThis.peer = {
  watchGaps() {
    gap = 0;
    clearInterval(watcher);
    watcher = setInterval(notePlayed, 5);
  },
  gap: () => Math.round(gap),
  async join({ url, token, key, twoConnections, options, lacks }) {
    if (lacks) removeDecoder(lacks);
    const e2ee = key ? {
      keyProvider: new sdk.ExternalE2EEKeyProvider(),
      worker: new Worker(URL.createObjectURL(new Blob([workerSource], { type: "text/javascript" })), { type: "module" }),
    } : undefined;
    room = new sdk.Room({ singlePeerConnection: !twoConnections, dynacast: true, e2ee, ...options });
    Object.assign(this, participant(sdk, room, read));
    room.on(sdk.RoomEvent.TrackSubscribed, play);
    room.on(sdk.RoomEvent.TrackUnsubscribed, (track) => track.detach().forEach((element) => element.remove()));
    if (e2ee) {
      await e2ee.keyProvider.setKey(key);
      await room.setE2EEEnabled(true);
    }
    await this.connect(url, token, { peerConnectionTimeout: 60_000, websocketTimeout: 60_000 });
  },
  async camera({ label, codec = "vp8", simulcast = true, backup, ...format }) {
    const [track] = labelled(label, { ...CAMERA, ...format }).getTracks();
    await room.localParticipant.publishTrack(track, {
      source: "camera", videoCodec: codec, simulcast, degradationPreference: "maintain-resolution",
      // With another policy, livekit-server would keep all subscribers on the backup.
      backupCodec: backup ? { codec: backup } : false, backupCodecPolicy: sdk.BackupCodecPolicy.SIMULCAST,
    });
  },
  async backupFrames() {
    const [backup] = room.localParticipant.getTrackPublication("camera").track.simulcastCodecs.values();
    const reports = [...((await backup?.sender?.getStats())?.values() ?? [])];
    return reports.reduce((sum, { type, framesSent }) => sum + (type === "outbound-rtp" ? framesSent : 0), 0);
  },
  async microphone({ pitch }) {
    const stream = context ? tone(context, pitch) : await navigator.mediaDevices.getUserMedia({ audio: true });
    await room.localParticipant.publishTrack(stream.getTracks()[0], { source: "microphone", dtx: false });
  },
  async speak(clip) {
    await room.localParticipant.publishTrack(recital(clip)[0], { source: "microphone", forceStereo: false });
  },
  async unpublish() {
    for (const { track } of room.localParticipant.getTrackPublications()) await room.localParticipant.unpublishTrack(track);
  },
  quality({ name }) {
    for (const { videoTrackPublications } of room.remoteParticipants.values()) videoTrackPublications.forEach((p) => p.setVideoQuality(sdk.VideoQuality[name]));
  },
};
