// @ts-check
// The screen before a call: name, preview and the ways to join.
import { lobbyName } from "./appearance.js";
import { drawDeviceButtons, isPaused, isSwitchedOn, mirrorsCamera, pauseDevices, restoreDevices, resumeDevices, turn } from "./devices.js";
import { onPress } from "./dom.js";
import { byId, find, setText } from "./elements.js";
import { explain } from "./errors.js";
import { dropRole, forgetHostLink, hidesHostLink, info, loadInfo } from "./invitation.js";
import { drawName, lacksName, readName, setName, startName, storeName } from "./name.js";
import { usesText } from "./notices.js";
import { NO_NAME } from "./remembered.js";
import { call, hasWebRTC, join } from "./session.js";
import { sentences, t } from "./texts.js";
import { endVisit, followVisit, offeredName, stopWaiting } from "./visit.js";

const preview = find("preview", HTMLVideoElement);
const buttons = { enter: find("enter", HTMLButtonElement), listen: find("listen", HTMLButtonElement) };
let title = t("lobbyTitle");
let refusedByLock = false; // the message says so
let joining = new AbortController();
/** @type {string | undefined} The name of a closed tab's visit. */
let offered;

const usesDevices = () => hasWebRTC && !info.viewer;

function drawWaiting() {
  const [waiting, stop] = [Boolean(call.state.waiting), byId("stop-waiting")];
  const hasBegun = waiting && stop.hidden;
  setText(byId("lobby-title"), waiting ? t("inWaitingRoom") : title);
  buttons.listen.hidden = waiting || !usesDevices();
  stop.hidden = !waiting;
  byId("lobby-restricted").hidden = waiting;
  if (hasBegun) stop.focus(); // t("join") is disabled, and has lost the focus

  if (isJoining()) setText(buttons.enter, waiting ? t("waiting") : t("connecting"));
  if (waiting) setText(byId("trouble"), sentences(t("waitingForHost"), t("keepOpen")));
}

const isJoining = () => buttons.enter.disabled;

function drawOffer() {
  byId("offer").hidden = !offered || isJoining();
  setText(byId("continue"), offered ? t("continueAs", { name: offered === NO_NAME ? t("guest") : offered }) : "");
}

/** The tab of a visit can close, and its meeting can end, while this lobby is shown. */
export async function refreshOffer() {
  if (isJoining() || byId("lobby").hidden) return;
  offered = await offeredName();
  drawOffer();
}

const previewText = () => (call.camera.starting ? t("cameraStarting") : isPaused(call.camera) ? t("videoPaused") : t("videoOff"));

export function drawLobby() {
  if (!byId("lobby").hidden) {
    if (!isJoining()) followVisit();
    drawName();
  }
  drawOffer();
  drawDeviceButtons(byId("lobby-microphone"), byId("lobby-camera"));
  preview.hidden = !call.camera.stream;
  preview.classList.toggle("mirrored", mirrorsCamera());
  byId("preview-off").hidden = !preview.hidden;
  setText(byId("preview-off"), previewText());
  setText(byId("lobby-room"), [lobbyName(), info.host ? t("youAreHost") : info.viewer && t("youAreViewer")].filter(Boolean).join(" · "));
  byId("forget-host").hidden = !hidesHostLink();
  setText(byId("lobby-restricted"), info.locked ? t("lobbyLocked") : info.waitingRoom ? t("lobbyWaitingRoom") : "");
  byId("lobby-media").hidden = byId("lobby-devices").hidden = !usesDevices();
  drawWaiting();
  if (refusedByLock && !info.locked) setLobbyMessage(t("unlocked"), false);
  const uses = usesText(info.recording, info.streaming);
  byId("lobby-notice").hidden = !uses;
  setText(byId("lobby-notice"), uses);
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
  title = reason ? t("noLongerInCall") : t("youHaveLeft");
  const next = info.locked && !info.host ? t("closeTab") : lacksName() ? t("returnWithName") : t("returnOrClose");
  setLobbyMessage(sentences(reason || next, more), false);
  if (usesDevices()) pauseDevices();
}

/** @param {unknown} error of a join */
async function showRefusal(error) {
  const { code, status } = /** @type {{code?: string, status?: number}} */ (error);
  const stoppedWaiting = code === "not-connected";
  setLobbyMessage(stoppedWaiting ? "" : explain(error), true);
  if (code !== "room-locked" && status !== 423) return;

  await loadInfo().catch(() => {}); // the last response may be from before the lock
  refusedByLock = !isJoining();
}

function giveUpWaiting() {
  call.disconnect({ keepDevices: true });
  stopWaiting();
}

/** Stops a join at any of its steps. */
export function giveUpJoining() {
  joining.abort();
  if (call.state.waiting) giveUpWaiting();
  else call.disconnect();
}

function forgetHost() {
  dropRole(); // so that the name goes too
  endVisit("over");
  return forgetHostLink();
}

/** @param {boolean} waiting */
function setWaiting(waiting) {
  buttons.enter.disabled = buttons.listen.disabled = find("language", HTMLSelectElement).disabled = waiting;
  buttons.enter.textContent = waiting ? t("connecting") : t("join");
  drawOffer();
}

/** @param {(onlyListens: boolean) => void} joined */
export function startLobby(joined) {
  const enter = async (/** @type {boolean} */ onlyListen) => {
    storeName();
    offered = undefined;
    joining = new AbortController();
    for (const device of onlyListen ? [call.camera, call.microphone] : []) {
      void turn(device, false);
      device.stop();
    }
    resumeDevices(usesDevices());
    title = t("lobbyTitle");
    void call.startAudio(); // iOS allows audio only from a tap
    setLobbyMessage("", false);
    setWaiting(true);
    try {
      await join(readName(), joining.signal);
      joined(onlyListen);
    } catch (error) {
      void showRefusal(error);
    }
    setWaiting(false);
    if (!byId("lobby").hidden) buttons.enter.focus();
    void refreshOffer();
  };
  const enterByName = (/** @type {boolean} */ onlyListen) => {
    followVisit();
    if (!lacksName()) return void enter(onlyListen);
    setLobbyMessage(t("nameNeeded"), true);
    byId("name").focus();
  };
  startName();
  byId("join").onsubmit = (event) => {
    event.preventDefault();
    enterByName(false);
  };
  buttons.listen.onclick = () => enterByName(true);
  byId("continue").onclick = () => {
    setName(offered ?? "");
    void enter(false);
  };
  for (const device of [call.microphone, call.camera]) {
    byId(`lobby-${device.source}`).onclick = () => turn(device, !isSwitchedOn(device)).catch(() => {}); // the picker shows `error`
  }
  call.attach(call.camera, preview);
  onPress(byId("forget-host"), forgetHost);
  byId("stop-waiting").onclick = giveUpWaiting;
  // With an expired link, only its token lets a guest wait again after a reload.
  addEventListener("pagehide", () => call.state.waiting && !info.expired && giveUpWaiting());
  if (usesDevices()) restoreDevices();
  void refreshOffer();
}
