// A listener to a whole playlist, with the defaults of hls.js. It reports when each beep begins, and its pitch.
import Hls from "hls.js";

const state = { faults: [], beeps: [], playing: 0 };
const loud = 0.1;

// beepsIn finds the beeps in some audio that have begun after silence, and have lasted long enough to tell their pitch.
function beepsIn(samples, rate) {
  const [silence, skipped, measured] = [0.05, 0.02, 0.05].map((seconds) => Math.round(seconds * rate));
  const onsets = [];
  for (let i = 0, lastLoud = 0; i < samples.length - skipped - measured; i++) {
    if (Math.abs(samples[i]) < loud) continue;
    if (i - lastLoud > silence) onsets.push(i);
    lastLoud = i;
  }

  return onsets.flatMap((onset) => {
    // A beep that a fault has cut, or that another one overlaps, has no steady pitch.
    const tone = samples.subarray(onset + skipped, onset + skipped + measured);
    const rises = [...tone.keys()].filter((i) => i > 0 && tone[i - 1] < 0 && tone[i] >= 0);
    const period = (rises.at(-1) - rises[0]) / (rises.length - 1);
    const isSteady = rises.length > 10 && rises.slice(1).every((at, i) => Math.abs(at - rises[i] - period) <= Math.max(2, period / 10));
    return isSteady ? [{ age: (samples.length - onset) / rate, hertz: rate / period }] : [];
  });
}

// positionAt is the player's position at a time of the audio clock. Playback may stall, and on a busy machine
// either clock may be read late, so the median of the nearest readings counts.
function positionAt(readings, time) {
  const nearest = readings.toSorted((a, b) => Math.abs(a.time - time) - Math.abs(b.time - time)).slice(0, 9);
  const leads = nearest.map((reading) => reading.position - reading.time).sort((a, b) => a - b);
  return time + leads[Math.floor(leads.length / 2)];
}

// listen plays from one position to another, in seconds. The analyser keeps 1.4 s, so a late timer misses no beep.
function listen(audio, url, from, until) {
  const video = document.body.appendChild(Object.assign(document.createElement("video"), { autoplay: true, width: 80 }));
  const analyser = new AnalyserNode(audio, { fftSize: 32768 });
  audio.createMediaElementSource(video).connect(analyser).connect(audio.destination);

  const hls = new Hls({ startPosition: from });
  hls.on(Hls.Events.ERROR, (_, { fatal, details, error }) => {
    console.info(`${url} at ${video.currentTime}: ${details}: ${error?.message}`);
    if (fatal) state.faults.push(details);
  });
  video.addEventListener("error", () => state.faults.push(video.error.message));
  hls.loadSource(url);
  hls.attachMedia(video);

  const [samples, readings, heard] = [new Float32Array(analyser.fftSize), [], []];
  const timer = setInterval(() => {
    analyser.getFloatTimeDomainData(samples);
    const [time, position] = [audio.currentTime, video.currentTime];
    if (!video.ended && position > from) readings.push({ time, position });
    for (const { age, hertz } of beepsIn(samples, audio.sampleRate)) {
      const isKnown = heard.some((beep) => Math.abs(beep.hertz - hertz) < 50 && time - age - beep.time < 2);
      if (!isKnown) heard.push({ time: time - age, hertz });
    }
    if (position < until && !video.ended) return;

    clearInterval(timer);
    hls.destroy();
    state.beeps.push(...heard.map((beep) => ({ url, position: positionAt(readings, beep.time), hertz: beep.hertz })));
    state.playing--;
  }, 100);
  state.playing++;
}

globalThis.peer = {
  // play listens to the pieces of some playlists at the same time, which takes only as long as one piece.
  play({ pieces }) {
    const audio = new AudioContext({ sampleRate: 24000 });
    for (const { url, from, until } of pieces) listen(audio, url, from, until);
  },
  look: () => state,
};
