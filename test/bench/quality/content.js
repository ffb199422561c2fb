// Runs in Chromium: notes what a track contains and when, so that figures.mjs finds the same moment on both sides of a call.
// getStats has the playout times of audio and video only where the browser synchronizes them.
const now = () => performance.timeOrigin + performance.now();
const SILENCE = 0.001, COLUMNS = 16, ROWS = 9, BITS = 6; // a bit is one pixel of the thumbnail
const thumbnail = new OffscreenCanvas(COLUMNS, ROWS).getContext("2d", { willReadFrequently: true });

/** The level of each 10 ms of audio, and the number of each frame. */
export const content = { audio: [], video: [] };

export function noteFrame(frame) {
  const at = now();
  thumbnail.drawImage(frame, 0, 0, COLUMNS, ROWS);
  const { data } = thumbnail.getImageData(0, 0, BITS, 1);
  let number = 0;
  for (let bit = 0; bit < BITS; bit++) number |= Number(data[4 * bit] > 128) << bit;
  content.video.push([at, number]);
}

function noteAudio(data) {
  const samples = new Float32Array(data.numberOfFrames);
  data.copyTo(samples, { planeIndex: 0, format: "f32-planar" });
  const level = Math.sqrt(samples.reduce((sum, n) => sum + n * n, 0) / samples.length);
  if (level > SILENCE) content.audio.push([now(), level]);
}

export async function noteTrack(track) {
  for await (const item of new MediaStreamTrackProcessor({ track, maxBufferSize: 10 }).readable) {
    (track.kind === "audio" ? noteAudio : noteFrame)(item);
    item.close();
  }
}
