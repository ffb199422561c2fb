// Cameras and screens whose frames say where they come from. The left half has a colour that encodes
// a label from 1 to 63, and the right half changes with every frame.

const [WIDTH, HEIGHT, FRAME_MS] = [480, 270, 200]; // Chromium needs this size for two simulcast layers
const STEP = 85; // four levels per channel survive any encoding

function labelled(label) {
  const canvas = Object.assign(document.createElement("canvas"), { width: WIDTH, height: HEIGHT });
  const pen = canvas.getContext("2d");
  const stream = canvas.captureStream();
  const [track] = stream.getTracks();
  let frame = 0;
  const draw = () => {
    if (track.readyState === "ended") return;
    pen.fillStyle = `rgb(${[4, 2, 0].map((shift) => STEP * ((label >> shift) & 3))})`;
    pen.fillRect(0, 0, WIDTH, HEIGHT);
    pen.fillStyle = `rgb(${Array(3).fill(15 * (frame++ % 17))})`;
    pen.fillRect(WIDTH / 2, 0, WIDTH, HEIGHT);
    setTimeout(draw, FRAME_MS);
  };
  draw();
  return stream;
}

/** The labels of the camera and the screen that are opened next. */
export const labels = {};

// The microphone is the browser's fake one: Firefox runs no AudioContext without an audio device.
const getUserMedia = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
const microphone = () => getUserMedia({ audio: { echoCancellation: false, noiseSuppression: false, autoGainControl: false, channelCount: 1 } });
navigator.mediaDevices.getUserMedia = async ({ video }) => (video ? labelled(labels.camera) : microphone());
navigator.mediaDevices.getDisplayMedia = async () => labelled(labels.screen);

const reader = Object.assign(document.createElement("canvas"), { width: 8, height: 2 }).getContext("2d", { willReadFrequently: true });

/** Reads the frame that an element shows. The label of a black frame is 0. */
export function readFrame(video) {
  reader.clearRect(0, 0, 8, 2);
  if (video.videoWidth) reader.drawImage(video, 0, 0, 8, 2);
  const { data } = reader.getImageData(0, 0, 8, 1);
  return { label: [4, 5, 6].reduce((label, at) => 4 * label + Math.round(data[at] / STEP), 0), value: data[6 * 4] };
}
