// Runs in Chromium: a shared screen whose frames carry the time at which they were drawn.
const WIDTH = 1280, HEIGHT = 720, BITS = 20, CELL = 32, LINE = 16, SLIDE_MS = 6000;
const WORDS = "node room track packet frame viewer cluster keyframe latency screen audio token layer buffer socket".split(" ");
const time = () => Math.floor(Date.now() / 10) % 2 ** BITS;
let since;

/** Starts the scrolling or the slides. */
export function change() {
  since = Date.now();
}

/** 12 px text. "scroll" moves it by 400 px a second, and "slides" replaces it every 6 s. A still page has one frame a second, as a tab has. */
export function share(content) {
  const canvas = Object.assign(document.createElement("canvas"), { width: WIDTH, height: HEIGHT }), context = canvas.getContext("2d");
  const [track] = canvas.captureStream(0).getVideoTracks();
  track.contentHint = "detail";
  const text = (n) => `${n} ${Array.from({ length: 30 }, (_, i) => WORDS[(Math.imul(Math.imul(n * 31 + i, 374761393) >>> 7, 668265263) >>> 16) % WORDS.length]).join(" ")}`;
  let shown, drawnAt = 0;
  setInterval(() => {
    const elapsed = since ? Date.now() - since : 0;
    const top = content === "scroll" ? Math.floor(0.4 * elapsed) : 100 * LINE * Math.ceil(elapsed / SLIDE_MS);
    if (top === shown && Date.now() - drawnAt < 1000) return;
    [shown, drawnAt] = [top, Date.now()];
    context.fillStyle = "white";
    context.fillRect(0, 0, WIDTH, HEIGHT);
    context.fillStyle = "black";
    context.font = "12px sans-serif";
    for (let n = Math.floor(top / LINE); n * LINE < top + HEIGHT + LINE; n++) context.fillText(text(n), 8, n * LINE - top);
    for (let bit = 0, now = time(); bit < BITS; bit++) {
      context.fillStyle = (now >> bit) & 1 ? "white" : "black";
      context.fillRect(bit * CELL, 0, CELL, CELL);
    }
    track.requestFrame();
  }, 66);
  return track;
}

const copy = new OffscreenCanvas(WIDTH, HEIGHT).getContext("2d", { willReadFrequently: true });

/** The age of a received frame in ms. */
export function ageOf(frame) {
  copy.drawImage(frame, 0, 0, WIDTH, HEIGHT);
  const { data } = copy.getImageData(0, CELL / 2, BITS * CELL, 1);
  let drawn = 0;
  for (let bit = 0; bit < BITS; bit++) drawn |= Number(data[4 * (bit + 0.5) * CELL] > 128) << bit;
  return 10 * ((time() - drawn + 2 ** BITS) % 2 ** BITS);
}

/** The last frame of ageOf, as a PNG in base64. */
export async function picture() {
  return new Uint8Array(await (await copy.canvas.convertToBlob()).arrayBuffer()).toBase64();
}
