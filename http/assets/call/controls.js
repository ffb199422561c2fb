// @ts-check
// The buttons of a call.
import { forgetChat } from "./chat.js";
import { drawDeviceButtons, isOn, sendsTest, silence, turn } from "./devices.js";
import { copy, onPress } from "./dom.js";
import { byId, setButton, setText, setUnavailable } from "./elements.js";
import { explain } from "./errors.js";
import { deadLinkText, guestLink, info, loadInfo, personal, record, requireValidLink } from "./invitation.js";
import { makeSpeechDetector } from "./level.js";
import { attempt, hasComponent, showHint } from "./notices.js";
import { openPicker } from "./picker.js";
import { refreshAdvice, refreshRecordings } from "./recordings.js";
import { call, leave, self, setHand } from "./session.js";

/** @typedef {import("./fjord.js").Device} Device */

/** @type {Set<Device>} */
const mutedByHost = new Set();
const allowedAgain = { microphone: "unmute", camera: "start your video", screen: "share your screen" };

/** The host can only allow a device again. Making it live stays this participant's decision. */
function followHost() {
  if (call.state.status === "disconnected") return mutedByHost.clear();

  for (const device of [call.microphone, call.camera, call.screen]) {
    if (device.mutedBy === "server") {
      mutedByHost.add(device);
      if (isOn(device)) silence(device);
    } else if (mutedByHost.delete(device)) showHint(`You can ${allowedAgain[device.source]} now.`);
  }
}

/** @param {Device} device */
function refuseIfMuted(device) {
  if (device.mutedBy === "server") throw new Error(`The host has turned off your ${device.source}. Raise your hand to ask for it.`);
}

/** @param {Device} device */
async function toggle(device) {
  refuseIfMuted(device);
  await turn(device, !isOn(device));
}

const interruptedDevices = () => [call.microphone, call.camera].filter((device) => device.interrupted && isOn(device));

async function toggleScreen() {
  if (call.screen.stream) return call.screen.stop();
  refuseIfMuted(call.screen);
  // The user has closed the browser's dialog, which is not a failure.
  await call.screen.start().catch((error) => (error.code === "device-denied" && !/system|policy/i.test(error.cause?.message) ? undefined : Promise.reject(error)));
}

async function toggleRecording() {
  const starts = !hasComponent("recording");
  if (starts && !info.recordable) await loadInfo(); // the operator may have followed the advice
  if (starts && !info.recordable) return showHint(info.recordingAdvice ?? "This call cannot be recorded. Ask the operator to turn on recording.");
  await record(starts);
  refreshRecordings();
  if (starts) await refreshAdvice();
  showHint(starts ? (info.recordingAdvice ?? "") : "The recording has stopped. Its download will appear in the host tools.");
}

async function copyLink() {
  // Safari copies only before the first await. An expired link may be the host's own.
  if (!info.expired) await copy(guestLink(), byId("call"));
  await requireValidLink();
  showHint(`The link is copied. Anyone who opens it joins this call${info.host ? " as a guest" : ""}.`);
}

const detectSpeech = makeSpeechDetector(() => showHint("You are muted, so the others do not hear you. Press “Unmute” to speak."));

/** A host's mute has its own notice. */
function followMicrophone() {
  const { microphone } = call;
  const isSelfMuted = microphone.muted && microphone.mutedBy !== "server" && !sendsTest(microphone);
  detectSpeech(isSelfMuted && !byId("call").hidden ? microphone.track : null);
}

export function drawControls() {
  followHost();
  followMicrophone();
  drawDeviceButtons(byId("microphone"), byId("camera"));
  const [sharing, raised, recording] = [Boolean(call.screen.stream), Boolean(self.hand), hasComponent("recording")];
  setButton(byId("screen"), "screen", sharing ? "Stop sharing" : "Share screen", sharing);
  setButton(byId("hand"), "hand", raised ? "Lower hand" : "Raise hand", raised);
  setButton(byId("record"), "record", recording ? "Stop recording" : "Record", recording);
  byId("record").hidden = !info.host;
  setUnavailable(byId("copy"), deadLinkText());
  const interrupted = interruptedDevices().map(({ source }) => source);
  byId("resume-devices").hidden = !interrupted.length;
  setText(byId("resume-devices"), `Resume ${interrupted.join(" and ")}`);
}

export function startControls() {
  const actions = {
    microphone: () => toggle(call.microphone),
    camera: () => toggle(call.camera),
    "resume-devices": () => Promise.all(interruptedDevices().map((device) => turn(device, true))),
    screen: toggleScreen,
    hand: () => setHand(!self.hand),
    copy: copyLink,
    "show-settings": openPicker,
    leave: () => {
      forgetChat();
      leave();
    },
  };
  for (const [id, action] of Object.entries(actions)) byId(id).onclick = () => attempt(action);
  onPress(byId("record"), () => attempt(toggleRecording));
  call.on("handLowered", () => showHint("The host has lowered your hand."));
  call.on("promoted", () => showHint("The host has made you a participant. You can unmute and start your video."));
  byId("copy").hidden = personal;
  setButton(byId("copy"), "link", "Copy link");
  setButton(byId("show-settings"), "settings", "Devices");
  setButton(byId("leave"), "leave", "Leave");
  byId("screen").hidden = !navigator.mediaDevices?.getDisplayMedia; // phones have none
  // The server may refuse a track after the join, and a device may fail while it runs.
  for (const device of [call.microphone, call.camera]) {
    device.on("changed", () => device.error && !device.stream && call.state.status === "connected" && showHint(explain(device.error)));
  }
}
