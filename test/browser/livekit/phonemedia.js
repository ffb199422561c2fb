// The devices and the players of phone.mjs.
import { colours, readColours } from "../random/label.js";
import { Reading } from "./observation.js";
import { wrtc } from "./phoneconnection.js";

const { RTCAudioSink, RTCAudioSource, RTCVideoSink, RTCVideoSource, i420ToRgba, rgbaToI420 } = wrtc.nonstandard;
const RATE = 16_000;

/** Each device returns its track, and a function that stops it. */
export function microphone({ pitch }) {
  const source = new RTCAudioSource();
  const blocks = [0, 1].map((n) => Int16Array.from({ length: RATE / 100 }, (_, i) => 10_000 * Math.sin(2 * Math.PI * pitch * (i / RATE + n / 100))));
  let due = performance.now();
  const timer = setInterval(() => {
    for (due = Math.max(due, performance.now() - 200); due < performance.now(); due += 20) {
      for (const samples of blocks) source.onData({ samples, sampleRate: RATE });
    }
  }, 40);
  return [source.createTrack(), () => clearInterval(timer)];
}

export function camera({ label, width, height, rate }) {
  const source = new RTCVideoSource();
  let n = 0;
  const timer = setInterval(() => {
    const row = Buffer.concat(colours(label, n++).map((colour) => Buffer.alloc(2 * width, Buffer.from([...colour, 255]))));
    const frame = { width, height, data: new Uint8ClampedArray(1.5 * width * height) };
    rgbaToI420({ width, height, data: new Uint8ClampedArray(Buffer.alloc(4 * width * height, row)) }, frame);
    source.onFrame(frame);
  }, 1000 / rate);
  return [source.createTrack(), () => clearInterval(timer)];
}

/** Returns the reading of a remote track, and the sink that updates it. */
export function play(track) {
  const reading = new Reading();
  if (track.kind === "video") {
    const sink = new RTCVideoSink(track);
    sink.onframe = ({ frame }) => {
      const { width, height } = frame;
      const data = new Uint8ClampedArray(4 * width * height);
      i420ToRgba(frame, { width, height, data });
      const pixel = data.subarray(4 * (width * (height >> 1) + (width >> 2)));
      reading.see(readColours(pixel, pixel).label);
    };
    return { reading, sink };
  }
  const sink = new RTCAudioSink(track);
  let [block, filled] = [new Int16Array(0), 0];
  sink.ondata = ({ samples, sampleRate, channelCount }) => {
    if (block.length !== sampleRate / 5) [block, filled] = [new Int16Array(sampleRate / 5), 0];
    for (let i = 0; i < samples.length; i += channelCount) block[filled++] = samples[i];
    if (filled < block.length) return;
    reading.hear(block, sampleRate);
    filled = 0;
  };
  return { reading, sink };
}
