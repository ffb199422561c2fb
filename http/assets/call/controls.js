// @ts-check
// The buttons of a call.
import { drawDeviceButtons, isOn, sendsTest, silence, turn } from "./devices.js";
import { onPress } from "./dom.js";
import { byId, setButton, setText, setUnavailable } from "./elements.js";
import { explain, explainCode } from "./errors.js";
import { info, loadInfo, personal, record, shownInvitation } from "./invitation.js";
import { makeSpeechDetector } from "./level.js";
import { attempt, mutedText, showHint } from "./notices.js";
import { openPicker } from "./picker.js";
import { isRecording, loadRecordings, refreshAdvice } from "./recordings.js";
import { call, hasWebRTC, self, setHand } from "./session.js";
import { copyLink, deadLinkText } from "./sharing.js";
import { Refusal, t } from "./texts.js";

/** @typedef {import("./fjord.js").Device} Device */

/** @type {Set<Device>} */
const mutedByHost = new Set();

/** The host can only allow a device again. Making it live stays this participant's decision. */
function followHost() {
  if (call.state.status === "disconnected") return mutedByHost.clear();

  for (const device of [call.microphone, call.camera, call.screen]) {
    if (device.mutedBy === "server") {
      mutedByHost.add(device);
      if (isOn(device)) silence(device);
    } else if (mutedByHost.delete(device)) showHint(t(`allowed-${device.source}`), () => !isOn(device) && device.mutedBy !== "server");
  }
}

/** @param {Device} device */
function refuseIfMuted(device) {
  if (device.mutedBy === "server") throw new Refusal(mutedText(device));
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
  const starts = !isRecording();
  if (starts && !info.recordable) await loadInfo(); // the operator may have followed the advice
  if (starts && !info.recordable) return showHint(explainCode(info.recordingAdviceCode ?? "not-recordable"));
  await record(starts);
  await loadRecordings();
  if (starts) await refreshAdvice();
  showHint(starts ? explainCode(info.recordingAdviceCode) : t("recordingStopped"));
}

async function copyGuestLink() {
  await copyLink(shownInvitation);
  showHint(info.host ? t("copiedForGuests") : t("copied"));
}

/** A microphone that is remembered as off is not opened, so no speech can show that it is. */
export function hintAtMute() {
  const { microphone } = call;
  const isClosed = () => !isOn(microphone) && microphone.mutedBy !== "server" && microphone.permitted && !microphone.error;
  if (hasWebRTC && !call.hidden && !microphone.stream && isClosed()) showHint(t("joinedMuted"), isClosed);
}

const detectSpeech = makeSpeechDetector(() => showHint(t("speakingMuted"), () => call.microphone.muted));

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
  const [sharing, raised, recording] = [Boolean(call.screen.stream), Boolean(self.hand), isRecording()];
  setButton(byId("screen"), "screen", sharing ? t("stopSharing") : t("shareScreen"), sharing);
  setButton(byId("hand"), "hand", raised ? t("lowerHand") : t("raiseHand"), raised);
  setButton(byId("record"), "record", recording ? t("stopRecording") : info.recordsAudioOnly ? t("recordAudio") : t("record"), recording);
  byId("record").hidden = !info.host;
  setUnavailable(byId("copy"), deadLinkText());
  byId("microphone").hidden = byId("camera").hidden = call.hidden;
  byId("screen").hidden = call.hidden || !navigator.mediaDevices?.getDisplayMedia; // phones have none

  const [interrupted, second] = interruptedDevices();
  byId("resume-devices").hidden = !interrupted;
  setText(byId("resume-devices"), t(second ? "resume-both" : interrupted === call.camera ? "resume-camera" : "resume-microphone"));
}

/** @param {() => void} leave */
export function startControls(leave) {
  const actions = {
    microphone: () => toggle(call.microphone),
    camera: () => toggle(call.camera),
    "resume-devices": () => Promise.all(interruptedDevices().map((device) => turn(device, true))),
    screen: toggleScreen,
    hand: () => setHand(!self.hand),
    copy: copyGuestLink,
    "show-settings": openPicker,
    leave,
  };
  for (const [id, action] of Object.entries(actions)) byId(id).onclick = () => attempt(action);
  onPress(byId("record"), () => attempt(toggleRecording));
  call.on("handLowered", () => showHint(t("handLowered"), () => !self.hand));
  call.on("promoted", () => showHint(t("promoted")));
  byId("copy").hidden = personal;
  setButton(byId("copy"), "link", t("copyLink"));
  setButton(byId("show-settings"), "settings", t("devices"));
  setButton(byId("leave"), "leave", t("leave"));
  // The server may refuse a track after the join, and a device may fail while it runs.
  for (const device of [call.microphone, call.camera]) {
    const hasFailed = () => Boolean(device.error && !device.stream && !device.starting);
    device.on("changed", () => hasFailed() && call.state.status === "connected" && showHint(explain(device.error), hasFailed));
  }
}
