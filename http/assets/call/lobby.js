// @ts-check
// The screen before a call: name, preview and the ways to join.
import { drawDeviceButtons, isOn, mirrorsCamera, restoreDevices, turn } from "./devices.js";
import { onPress } from "./dom.js";
import { byId, find, setText } from "./elements.js";
import { explain } from "./errors.js";
import { forgetHostLink, hidesHostLink, info, loadInfo, personal, roomName, stopWaiting } from "./invitation.js";
import { call, hasWebRTC, join, self } from "./session.js";
import { browserStorage } from "./storage.js";

const INFO_PERIOD_MS = 3000;

const name = find("name", HTMLInputElement);
const preview = find("preview", HTMLVideoElement);
const buttons = { enter: find("enter", HTMLButtonElement), listen: find("listen", HTMLButtonElement) };
let over = false; // the room has ended, or the invitation has expired

const usesDevices = () => hasWebRTC && !info.viewer;

export function drawLobby() {
  drawDeviceButtons(byId("lobby-microphone"), byId("lobby-camera"));
  preview.hidden = !call.camera.stream;
  preview.classList.toggle("mirrored", mirrorsCamera());
  byId("preview-off").hidden = !preview.hidden;
  setText(byId("preview-off"), call.camera.starting ? "Starting your camera…" : "Your video is off");
  setText(byId("lobby-room"), roomName() + (info.host ? " · You are a host" : info.viewer ? " · You are a viewer" : ""));
  byId("forget-host").hidden = !hidesHostLink();
  setText(byId("lobby-restricted"), info.locked ? "This call is locked: new guests cannot join." : info.waitingRoom ? "New guests wait until a host admits them." : "");
  const waiting = Boolean(call.state.waiting);
  byId("lobby-media").hidden = byId("lobby-devices").hidden = !usesDevices();
  buttons.listen.hidden = waiting || !usesDevices();
  byId("stop-waiting").hidden = !waiting;
  if (buttons.enter.disabled) setText(buttons.enter, waiting ? "Waiting…" : "Connecting…");
  if (waiting) setText(byId("trouble"), call.state.text);
  const uses = [info.recording && "recorded", info.streaming && "streamed"].filter(Boolean).join(" and ");
  byId("lobby-notice").hidden = !uses;
  setText(byId("lobby-notice"), `This call is being ${uses}.`);
}

/**
 * @param {string} text
 * @param {boolean} bad
 */
export function setLobbyMessage(text, bad) {
  Object.assign(byId("trouble"), { textContent: text, className: bad ? "bad" : "" });
}

/** A recording may start while a visitor waits here. A join reports failures. */
export async function refreshLobby() {
  if (over || byId("lobby").hidden || document.hidden) return;
  await loadInfo().then(drawLobby, ({ status }) => (over = status === 404 || status === 410));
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
    if (onlyListen) for (const device of [call.camera, call.microphone]) device.stop();
    void call.startAudio(); // iOS allows audio only from a tap
    setLobbyMessage("", false);
    setWaiting(true);
    try {
      await join(readName());
      joined();
    } catch (error) {
      const stoppedWaiting = /** @type {{code?: string}} */ (error).code === "not-connected";
      setLobbyMessage(stoppedWaiting ? "" : explain(error), true);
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
  byId("stop-waiting").onclick = () => {
    call.disconnect({ keepDevices: true });
    stopWaiting();
  };
  if (usesDevices()) restoreDevices();
  setInterval(refreshLobby, INFO_PERIOD_MS);
}
