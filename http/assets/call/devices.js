// @ts-check
// Turns the camera and the microphone on and off, and remembers the choices.
import { setButton } from "./elements.js";
import { testPattern, testTone } from "./media.js";
import { call, self } from "./session.js";
import { browserStorage } from "./storage.js";
import { t } from "./texts.js";

/** @typedef {import("./fjord.js").Device} Device */

/** The id that stands for the test pattern or the test tone. */
export const TEST = "test";

/** @type {WeakSet<MediaStream>} */
const generated = new WeakSet();

/** @param {Device} device */
export const sendsTest = ({ stream }) => Boolean(stream && generated.has(stream));

/** Only a camera that faces its user is shown like a mirror. Those of laptops report no direction. */
export const mirrorsCamera = () => !sendsTest(call.camera) && call.camera.track?.getSettings().facingMode !== "environment";

/** @param {Device} device */
export const isOn = (device) => Boolean(device.stream || device.starting) && !device.muted;

/** @type {Set<Device>} The end of a call has closed them, and the next join opens them again. */
const paused = new Set();

/** @param {Device} device */
export const isPaused = (device) => paused.has(device);

/**
 * What a device's button shows.
 * @param {Device} device
 */
export const isSwitchedOn = (device) => isOn(device) || isPaused(device);

/** @param {Device} device */
export const chosenId = (device) => browserStorage.get(`call ${device.source} id`) ?? "";

/** @param {Device} device */
async function open(device) {
  const id = chosenId(device);
  if (sendsTest(device) || id === TEST) device.stop();
  if (id !== TEST) {
    // The device of the last visit may be unplugged.
    return device.start(id || undefined).catch((error) => (id && error === device.error && error.code === "device-missing" ? device.start() : Promise.reject(error)));
  }
  const stream = device === call.camera ? testPattern(() => self.name) : testTone();
  generated.add(stream);
  device.use(stream);
}

/**
 * Turns a device off for now, which is no choice of the user's. A muted microphone stays open, so that
 * unmuting is instant. A camera's light goes out.
 * @param {Device} device
 */
export function silence(device) {
  if (device === call.microphone) device.setMuted(true);
  else device.stop();
}

/**
 * @param {Device} device
 * @param {boolean} on
 */
export async function turn(device, on) {
  browserStorage.set(`call ${device.source} off`, on ? null : "yes");
  paused.delete(device);
  if (!on) return silence(device);

  device.setMuted(false);
  if (device.interrupted) device.stop(); // the system may never unmute this track
  if (!device.stream) await open(device);
}

/**
 * Changes to another device. One that is off stays off, unless `start` is set.
 * @param {Device} device
 * @param {string} id
 * @param {boolean} start
 */
export async function choose(device, id, start) {
  const [key, before] = [`call ${device.source} id`, chosenId(device)];
  browserStorage.set(key, id);
  try {
    if (device.stream) await open(device);
    else if (start) await turn(device, true);
  } catch (error) {
    browserStorage.set(key, before);
    throw error;
  }
}

const chosenDevices = () => [call.camera, call.microphone].filter(({ source }) => !browserStorage.get(`call ${source} off`));

/** Starts what was on at the last visit. A failure is in the device's `error`. */
export function restoreDevices() {
  for (const device of chosenDevices()) turn(device, true).catch(() => {});
}

/** Someone who returns finds the devices as they were, but none runs for someone who has walked away. */
export function pauseDevices() {
  for (const device of chosenDevices()) if (!device.error) paused.add(device);
}

/** @param {boolean} mayPublish */
export function resumeDevices(mayPublish) {
  for (const device of mayPublish ? paused : []) turn(device, true).catch(() => {});
  paused.clear();
}

/**
 * @param {HTMLElement} microphone
 * @param {HTMLElement} camera
 */
export function drawDeviceButtons(microphone, camera) {
  if (isSwitchedOn(call.microphone)) setButton(microphone, "microphone", t("mute"));
  else setButton(microphone, "microphoneOff", t("unmute"), true);
  if (isSwitchedOn(call.camera)) setButton(camera, "camera", t("stopVideo"));
  else setButton(camera, "cameraOff", t("startVideo"), true);
}
