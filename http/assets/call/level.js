// @ts-check
// The microphone's level: its meter, and the hint for someone who speaks while muted.
import { byId } from "./elements.js";

const FLOOR_DB = -60;
const PERIOD_MS = 80;

// Speech is loud for most of a second. A key or a cough is shorter.
const SPEECH_PERCENT = 55;
const [SPEECH_SAMPLES, LOUD_SAMPLES] = [14, 9];
const HINT_PAUSE_MS = 60_000; // the speech may not be meant for the call

/**
 * Returns a function that sets the track to measure, or null for none.
 * @param {(percent: number) => void} report
 */
function makeMeter(report) {
  /** @type {MediaStreamTrack | null} */
  let measured = null;
  let stop = () => {};

  return (/** @type {MediaStreamTrack | null} */ track) => {
    if (track === measured) return;
    measured = track;
    stop();
    stop = track && window.AudioContext ? measure(track, report) : () => {};
  };
}

/**
 * It measures a clone, because a muted track is silent. The clone keeps the device open until it is stopped.
 * @param {MediaStreamTrack} track
 * @param {(percent: number) => void} report
 */
function measure(track, report) {
  const clone = Object.assign(track.clone(), { enabled: true });
  const context = new AudioContext();
  const analyser = new AnalyserNode(context, { fftSize: 4096 });
  context.createMediaStreamSource(new MediaStream([clone])).connect(analyser);

  const samples = new Float32Array(analyser.fftSize);
  const timer = setInterval(() => {
    if (context.state === "suspended" && navigator.userActivation?.isActive) void context.resume().catch(() => {});
    analyser.getFloatTimeDomainData(samples);
    const peak = samples.reduce((most, sample) => Math.max(most, Math.abs(sample)), 0);
    report(Math.max(0, Math.min(100, 100 * (1 - (20 * Math.log10(peak)) / FLOOR_DB))));
  }, PERIOD_MS);

  return () => {
    clearInterval(timer);
    clone.stop();
    void context.close();
  };
}

const meter = byId("level");
let level = 0;

/** @param {number} percent */
function draw(percent) {
  level = percent;
  meter.ariaValueNow = String(Math.round(percent));
  meter.style.setProperty("--level", `${percent}%`);
}

const measureForMeter = makeMeter((percent) => draw(Math.max(level * 0.7, percent)));

/**
 * Shows how loud a track is. Null stops that.
 * @param {MediaStreamTrack | null} track
 */
export function showLevel(track) {
  meter.hidden = !window.AudioContext;
  if (!track) draw(0);
  measureForMeter(track);
}

/**
 * Returns a function that sets the track on which to detect speech, or null for none.
 * @param {() => void} speaks
 */
export function makeSpeechDetector(speaks) {
  /** @type {boolean[]} */
  let recent = [];
  let reportedAt = -Infinity;

  const follow = makeMeter((percent) => {
    recent = [...recent, percent >= SPEECH_PERCENT].slice(-SPEECH_SAMPLES);
    if (recent.filter(Boolean).length < LOUD_SAMPLES || performance.now() - reportedAt < HINT_PAUSE_MS) return;
    reportedAt = performance.now();
    speaks();
  });

  return (/** @type {MediaStreamTrack | null} */ track) => {
    if (!track) [recent, reportedAt] = [[], -Infinity];
    follow(track);
  };
}
