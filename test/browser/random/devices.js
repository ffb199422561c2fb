// Cameras and screens whose frames say where they come from.
import { CAMERA, colours, readColours } from "./label.js";

/** Returns the stream of a new camera. */
export function labelled(label, { width, height, rate } = CAMERA) {
  const canvas = Object.assign(document.createElement("canvas"), { width, height });
  const pen = canvas.getContext("2d");
  const stream = canvas.captureStream();
  const [track] = stream.getTracks();
  let frame = 0;
  const draw = () => {
    if (track.readyState === "ended") return;
    colours(label, frame++).forEach((colour, half) => {
      pen.fillStyle = `rgb(${colour})`;
      pen.fillRect((half * width) / 2, 0, width, height);
    });
    setTimeout(draw, 1000 / rate);
  };
  draw();
  return stream;
}

/** Returns the stream of a steady tone. */
export function tone(context, frequency) {
  const oscillator = new OscillatorNode(context, { frequency });
  oscillator.start();
  return oscillator.connect(new GainNode(context, { gain: 0.3 })).connect(new MediaStreamAudioDestinationNode(context, { channelCount: 1 })).stream;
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
  return readColours(data.subarray(4), data.subarray(6 * 4));
}
