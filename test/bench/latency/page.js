// Scenarios for the unmodified livekit-client and for Fjord's client, with their default options.
import * as LK from "/livekit.mjs";

const now = () => performance.now();
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
let job, rows, rooms;
const put = (name, value) => rows.push({ name, value });

async function until(check, limit = 15_000) {
  const began = now();
  while (!check()) {
    if (now() - began > limit) throw new Error(`timeout: ${check}`);
    await sleep(4);
  }
  return now();
}

/** Starts a join. `first` gets the times of the first audio packet that is played, and of the first decoded frame. */
function join(i) {
  const room = Object.assign(new LK.Room(), { first: {}, began: now() });
  rooms.push(room);
  room.on("trackSubscribed", async (track) => {
    if (track.kind === "audio") {
      track.attach();
      await until(() => track.receiver.getSynchronizationSources().length);
    } else {
      const copy = track.mediaStreamTrack.clone();
      (await new MediaStreamTrackProcessor({ track: copy }).readable.getReader().read()).value.close();
      copy.stop();
    }
    room.first[track.kind] ??= now();
  });
  room.ready = room.connect(job.tickets[i].url, job.tickets[i].token).then(() => room);
  return room;
}

/** `join` with Fjord's client. `first` gets only the time of the audio. */
function joinFjord(sdk, i) {
  const call = Object.assign(new sdk.Call(), { first: {}, began: now() });
  rooms.push(call);
  call.on("trackReady", async ({ trackId, track }) => {
    if (track.kind !== "audio") return;
    call.attach(trackId, new Audio());
    const receiver = call.endpoint.negotiation.connection.getReceivers().find((r) => r.track === track);
    call.first.audio ??= await until(() => receiver.getSynchronizationSources().length);
  });
  call.ready = call.join(job.tickets[i].url, job.tickets[i].token).then(() => call);
  return call;
}

const camera = (await navigator.mediaDevices.getUserMedia({ video: { width: 160, height: 120, frameRate: 20 } })).getTracks()[0];
const audio = new AudioContext();
const tone = new OscillatorNode(audio);
const volume = new GainNode(audio);
const microphone = audio.createMediaStreamDestination();
tone.connect(volume).connect(microphone);
tone.start();
const publish = ({ localParticipant }) => Promise.all([
  localParticipant.publishTrack(microphone.stream.getTracks()[0].clone(), { source: "microphone", dtx: false, forceStereo: false }),
  localParticipant.publishTrack(camera.clone(), { source: "camera" }),
]);

const scenarios = {
  async call() {
    volume.gain.value = 0.001;
    const [a, b] = await Promise.all([join(0).ready, join(1).ready]);
    await sleep(200);
    let began = now();
    await publish(a);
    await until(() => b.first.audio && b.first.video);
    put("publish until another has audio and video, ms", Math.max(b.first.audio, b.first.video) - began);
    began = now();
    volume.gain.value = 0.3;
    put("speech on a new track until another sees it, ms", (await until(() => b.activeSpeakers.length)) - began);
    volume.gain.value = 0.001;
    await until(() => !b.activeSpeakers.length);
    await sleep(200);
    began = now();
    volume.gain.value = 0.3;
    put("later speech until another sees it, ms", (await until(() => b.activeSpeakers.length)) - began);
    await b.disconnect();
    for (const i of [3, 5, 7]) {
      await sleep(500); // servers limit their requests for keyframes
      const c = await join(i).ready;
      put("connect, ms", now() - c.began);
      await until(() => c.first.audio && c.first.video);
      put("connect until first audio, ms", c.first.audio - c.began);
      put("connect until first video, ms", c.first.video - c.began);
      await c.disconnect();
    }
  },

  /** The first client publishes. Then the clients take turns to join, so that a change of the machine's load affects all. */
  async firstAudio() {
    volume.gain.value = 0.001;
    const sdks = await Promise.all(job.clients.map((path) => import(path)));
    const enter = (sdk, i) => (sdk === LK ? join(i) : joinFjord(sdk, i)).ready;
    const a = await enter(sdks[0], 0);
    const tracks = [microphone.stream.getTracks()[0], camera];
    await (sdks[0] === LK ? publish(a) : Promise.all(tracks.map((track) => a.addTrack(track.clone(), new MediaStream()))));
    for (let i = 1; i < 3 + 5 * sdks.length; i++) {
      const b = await enter(sdks[i % sdks.length], i);
      await until(() => b.first.audio);
      if (i >= 3) put(job.clients[i % sdks.length], b.first.audio - b.began); // the first joins wait for the publisher, and compile the client
      await b.disconnect();
      await sleep(200);
    }
  },

  async file() {
    const [a, b] = await Promise.all([join(0).ready, join(1).ready]);
    await sleep(1000);
    let arrived;
    b.registerByteStreamHandler("file", async (reader) => {
      arrived = await reader.readAll();
    });
    for (const kB of [200, 2000]) {
      const parts = Array.from({ length: kB / 50 }, () => crypto.getRandomValues(new Uint8Array(50_000)));
      const began = now();
      arrived = undefined;
      await a.localParticipant.sendFile(new File(parts, "photo.jpg"), { topic: "file" });
      put(`sendFile of ${kB} kB, ms`, (await until(() => arrived, 60_000)) - began);
    }
  },
};

for (;;) {
  [job, rows, rooms] = [await (await fetch("/job")).json(), [], []];
  const error = await scenarios[job.scenario]().then(() => "", String);
  await Promise.all(rooms.map((room) => room.disconnect()));
  await fetch("/result", { method: "POST", body: JSON.stringify({ room: job.room, rows, error }) });
}
