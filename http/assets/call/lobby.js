// @ts-check
// The screen before a call: name, preview and the ways to join.
import { drawDeviceButtons, isOn, mirrorsCamera, restoreDevices, turn } from "./devices.js";
import { onPress } from "./dom.js";
import { byId, find, setText } from "./elements.js";
import { explain } from "./errors.js";
import { forgetHostLink, hidesHostLink, info, loadInfo, personal, roomName, stopWaiting } from "./invitation.js";
import { call, hasWebRTC, join, self } from "./session.js";
import { browserStorage } from "./storage.js";

const name = find("name", HTMLInputElement);
const preview = find("preview", HTMLVideoElement);
const buttons = { enter: find("enter", HTMLButtonElement), listen: find("listen", HTMLButtonElement) };
let title = "Join the call";
let refusedByLock = false; // the message says so

const usesDevices = () => hasWebRTC && !info.viewer;

function drawWaiting() {
  const [waiting, stop] = [Boolean(call.state.waiting), byId("stop-waiting")];
  const hasBegun = waiting && stop.hidden;
  setText(byId("lobby-title"), waiting ? "In the waiting room" : title);
  buttons.listen.hidden = waiting || !usesDevices();
  stop.hidden = !waiting;
  byId("lobby-restricted").hidden = waiting;
  if (hasBegun) stop.focus(); // "Join" is disabled, and has lost the focus

  if (buttons.enter.disabled) setText(buttons.enter, waiting ? "Waiting…" : "Connecting…");
  if (waiting) setText(byId("trouble"), `${call.state.text} Keep this page open.`);
}

export function drawLobby() {
  drawDeviceButtons(byId("lobby-microphone"), byId("lobby-camera"));
  preview.hidden = !call.camera.stream;
  preview.classList.toggle("mirrored", mirrorsCamera());
  byId("preview-off").hidden = !preview.hidden;
  setText(byId("preview-off"), call.camera.starting ? "Starting your camera…" : "Your video is off");
  setText(byId("lobby-room"), roomName() + (info.host ? " · You are a host" : info.viewer ? " · You are a viewer" : ""));
  byId("forget-host").hidden = !hidesHostLink();
  setText(byId("lobby-restricted"), info.locked ? "This call is locked: new guests cannot join." : info.waitingRoom ? "New guests wait until a host admits them." : "");
  byId("lobby-media").hidden = byId("lobby-devices").hidden = !usesDevices();
  drawWaiting();
  if (refusedByLock && !info.locked) setLobbyMessage("The call is no longer locked. Press “Join”.", false);
  const uses = [info.recording && "recorded", info.streaming && "streamed"].filter(Boolean).join(" and ");
  byId("lobby-notice").hidden = !uses;
  setText(byId("lobby-notice"), `This call is being ${uses}.`);
}

/**
 * @param {string} text
 * @param {boolean} bad
 */
function setLobbyMessage(text, bad) {
  refusedByLock = false;
  Object.assign(byId("trouble"), { textContent: text, className: bad ? "bad" : "" });
}

/**
 * @param {string} reason why the call has ended for this participant, or "" if they have left
 * @param {string} more
 */
export function showLeft(reason, more) {
  title = reason ? "No longer in the call" : "You have left the call";
  const next = info.locked && !info.host ? "You can close this tab." : "Press “Join” to return, or close this tab.";
  setLobbyMessage(`${reason || next} ${more}`.trim(), false);
}

/** @param {unknown} error of a join */
async function showRefusal(error) {
  const { code, status } = /** @type {{code?: string, status?: number}} */ (error);
  const stoppedWaiting = code === "not-connected";
  setLobbyMessage(stoppedWaiting ? "" : explain(error), true);
  if (code !== "room-locked" && status !== 423) return;

  await loadInfo().catch(() => {}); // the last response may be from before the lock
  refusedByLock = !buttons.enter.disabled;
}

function giveUpWaiting() {
  call.disconnect({ keepDevices: true });
  stopWaiting();
}

/** @param {boolean} waiting */
function setWaiting(waiting) {
  buttons.enter.disabled = buttons.listen.disabled = waiting;
  buttons.enter.textContent = waiting ? "Connecting…" : "Join";
}

/** @param {() => void} joined */
export function startLobby(joined) {
  const readName = () => (self.name = name.value.trim() || "Guest");
  const enter = async (/** @type {boolean} */ onlyListen) => {
    if (!personal) browserStorage.set("call name", name.value);
    for (const device of onlyListen ? [call.camera, call.microphone] : []) {
      void turn(device, false);
      device.stop();
    }
    title = "Join the call";
    void call.startAudio(); // iOS allows audio only from a tap
    setLobbyMessage("", false);
    setWaiting(true);
    try {
      await join(readName());
      joined();
    } catch (error) {
      void showRefusal(error);
    }
    setWaiting(false);
    if (!byId("lobby").hidden) buttons.enter.focus();
  };
  name.value = info.name ?? browserStorage.get("call name") ?? "";
  name.readOnly = personal;
  name.oninput = readName;
  readName();
  byId("join").onsubmit = (event) => {
    event.preventDefault();
    void enter(false);
  };
  buttons.listen.onclick = () => enter(true);
  for (const device of [call.microphone, call.camera]) {
    byId(`lobby-${device.source}`).onclick = () => turn(device, !isOn(device)).catch(() => {}); // the picker shows `error`
  }
  call.attach(call.camera, preview);
  onPress(byId("forget-host"), forgetHostLink);
  byId("stop-waiting").onclick = giveUpWaiting;
  // With an expired link, only its token lets a guest wait again after a reload.
  addEventListener("pagehide", () => call.state.waiting && !info.expired && giveUpWaiting());
  if (usesDevices()) restoreDevices();
}
