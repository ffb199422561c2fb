// @ts-check
// The microphone's level meter.
import { byId } from "./elements.js";

const FLOOR_DB = -60;
const PERIOD_MS = 80;

const meter = byId("level");
/** @type {MediaStream | null} */
let shown = null;
let stop = () => {};

/** @param {number} percent */
function draw(percent) {
  meter.ariaValueNow = String(Math.round(percent));
  meter.style.setProperty("--level", `${percent}%`);
}

/**
 * Shows how loud a stream is. Null stops that.
 * @param {MediaStream | null} stream
 */
export function showLevel(stream) {
  if (stream === shown) return;
  shown = stream;
  stop();
  stop = () => {};
  draw(0);
  meter.hidden = !window.AudioContext;
  if (meter.hidden || !stream?.getAudioTracks().length) return;
  const context = new AudioContext();
  const analyser = new AnalyserNode(context, { fftSize: 4096 });
  context.createMediaStreamSource(stream).connect(analyser);
  const samples = new Float32Array(analyser.fftSize);
  let level = 0;
  const timer = setInterval(() => {
    if (context.state === "suspended" && navigator.userActivation?.isActive) void context.resume().catch(() => {});
    analyser.getFloatTimeDomainData(samples);
    const peak = samples.reduce((most, sample) => Math.max(most, Math.abs(sample)), 0);
    level = Math.max(level * 0.7, Math.min(100, 100 * (1 - (20 * Math.log10(peak)) / FLOOR_DB)));
    draw(level);
  }, PERIOD_MS);
  stop = () => {
    clearInterval(timer);
    void context.close();
  };
}
