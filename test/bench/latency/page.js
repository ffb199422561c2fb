// Scenarios for the unmodified livekit-client, with its default options.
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
