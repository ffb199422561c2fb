// @ts-check
// The device picker, which is in the lobby before the call and in a dialog during it.
import { choose, chosenId, sendsTest, TEST } from "./devices.js";
import { byId, find, make, setText } from "./elements.js";
import { explain, explainDevices, noWebRTC } from "./errors.js";
import { listDevices } from "./fjord.js";
import { showLevel } from "./level.js";
import { call, hasWebRTC } from "./session.js";
import { browserStorage } from "./storage.js";
import { sentences, t } from "./texts.js";

const picker = byId("devices");
const trouble = byId("device-trouble");
const dialog = find("settings", HTMLDialogElement);
const speaker = find("choose-speaker", HTMLSelectElement);
const inputs = [
  { device: call.microphone, select: find("choose-microphone", HTMLSelectElement), test: t("testTone") },
  { device: call.camera, select: find("choose-camera", HTMLSelectElement), test: t("testPattern") },
];

/** @type {unknown} */
let speakerError;
let listedFor = "";
const canChooseSpeaker = call.setSpeaker("").then(
  () => true,
  ({ code }) => code !== "unsupported",
);

/**
 * Before a device is open, browsers give it no name and no id.
 * @param {HTMLSelectElement} select
 * @param {MediaDeviceInfo[]} devices
 * @param {string[]} preferred
 * @param {HTMLOptionElement[]} more
 */
function fill(select, devices, preferred, ...more) {
  const named = devices.filter(({ deviceId, label }) => deviceId && label);
  const options = named.map(({ deviceId, label }) => make("option", { value: deviceId }, label));
  select.replaceChildren(...(options.length ? options : [make("option", { value: "" }, t("defaultDevice"))]), ...more);
  const current = preferred.find((id) => [...select.options].some(({ value }) => id && value === id));
  if (current) select.value = current;
}

async function list() {
  const { cameras, microphones, speakers } = await listDevices().catch(() => ({ cameras: [], microphones: [], speakers: [] }));
  for (const { device, select, test } of inputs) {
    const current = sendsTest(device) ? TEST : (device.deviceId ?? "");
    fill(select, device === call.camera ? cameras : microphones, [current, chosenId(device)], make("option", { value: TEST }, test));
  }
  if (!(await canChooseSpeaker)) return;

  const saved = browserStorage.get("call speaker id") ?? "";
  fill(speaker, speakers, [saved]);
  byId("speaker-choice").hidden = speaker.options.length < 2;
  if (saved) await useSpeaker(speaker.value === saved ? saved : ""); // "" if it is unplugged
}

/** @param {string} id */
async function useSpeaker(id) {
  speakerError = await call.setSpeaker(id).catch((error) => error);
  drawPicker();
}

export function drawPicker() {
  const inLobby = !byId("lobby").hidden;
  const place = byId(inLobby ? "lobby-devices" : "settings-devices");
  if (picker.parentElement !== place) {
    place.append(picker);
    (inLobby ? byId("lobby-notice") : place).before(trouble); // in the lobby, the lists may be below the screen's edge
  }
  showLevel((inLobby || dialog.open) && !call.microphone.muted ? call.microphone.track : null);
  const errors = sentences(explainDevices(call.microphone.error, call.camera.error), speakerError ? explain(speakerError) : "");
  setText(trouble, hasWebRTC ? errors : noWebRTC);
  const open = inputs.map(({ device }) => device.deviceId).join();
  if (open !== listedFor) void list();
  listedFor = open;
}

export function openPicker() {
  dialog.showModal();
  drawPicker();
}

for (const { device, select } of inputs) {
  select.onchange = () => choose(device, select.value, !dialog.open).catch(() => {}).finally(list); // `error` reports a failure
}
speaker.onchange = () => {
  browserStorage.set("call speaker id", speaker.value);
  void useSpeaker(speaker.value);
};
dialog.onclose = drawPicker;
navigator.mediaDevices?.addEventListener("devicechange", list);
