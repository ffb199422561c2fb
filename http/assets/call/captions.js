// @ts-check
// Live captions, which each participant turns on for themselves. Nothing of them outlasts its line.
import { namesOf } from "./attendees.js";
import { byId, make, makeBadge, setButton, setText } from "./elements.js";
import { call } from "./session.js";
import { browserStorage } from "./storage.js";
import { t } from "./texts.js";

const MAX_LINES = 3;
const LINE_MS = 7000; // after its last change
const SETTING = "call captions";

const [region, button] = [byId("captions"), byId("show-captions")];
/** @type {Map<string, {row: HTMLElement, text: HTMLElement, timer?: number}>} The oldest comes first. */
const lines = new Map();
let isOn = Boolean(browserStorage.get(SETTING));
let hasArrived = false; // from an agent that may be hidden
let hasAgent = false;

/** @param {string} key */
function drop(key) {
  clearTimeout(lines.get(key)?.timer);
  lines.get(key)?.row.remove();
  lines.delete(key);
}

/** @param {string} speaker */
function makeLine(speaker) {
  const isOwn = speaker === call.getLocalEndpoint()?.id;
  const { name, verified } = isOwn ? { name: t("you"), verified: false } : namesOf(call.getRemotePeers()[speaker] ?? call.getRemoteComponents()[speaker]);
  const text = make("span", { className: "text", dir: "auto" });
  return { row: region.appendChild(make("p", {}, verified ? makeBadge() : "", make("bdi", {}, name), text)), text };
}

function draw() {
  const isOffered = hasAgent || hasArrived;
  button.hidden = !isOffered;
  button.ariaPressed = String(isOn);
  region.hidden = !isOffered || !isOn;
  if (region.hidden) for (const key of lines.keys()) drop(key);
}

/** @param {{id: string, speaker: string, text: string}} caption */
function receive({ id, speaker, text }) {
  hasArrived = true;
  draw();
  if (!isOn) return;

  const key = `${speaker} ${id}`;
  if (!text.trim()) return drop(key);

  const line = lines.get(key) ?? { ...makeLine(speaker), timer: undefined };
  clearTimeout(line.timer);
  lines.set(key, { ...line, timer: setTimeout(drop, LINE_MS, key) });
  setText(line.text, text);

  for (const old of [...lines.keys()].slice(0, -MAX_LINES)) drop(old);
}

/** @param {import("./attendees.js").Attendee[]} attendees */
export function drawCaptions(attendees) {
  hasAgent = attendees.some(({ agent }) => agent);
  hasArrived &&= call.state.status !== "disconnected";
  draw();
}

export function startCaptions() {
  setButton(button, "captions", t("captions"));
  button.onclick = () => {
    isOn = !isOn;
    browserStorage.set(SETTING, isOn ? "yes" : null);
    draw();
  };
  call.on("caption", receive);
}
