// @ts-check
// The status line, the recording notice, and announcements for screen readers.
import { chime } from "./audio.js";
import { byId, setText } from "./elements.js";
import { explain, noWebRTC } from "./errors.js";
import { info, personal } from "./invitation.js";
import { call } from "./session.js";

const HINT_MS = 6000;
const MAX_NEWS = 10; // a screen reader would otherwise read each page of the roster
const SMALL_CALL = 8; // participants; in a larger call, each arrival would disturb
const hostActions = { microphone: "muted you", camera: "stopped your video", screen: "hidden your screen" };

let hint = "";
/** @type {number | undefined} */
let hintTimer;
let alone = false;
let viewers = 0; // as far as a host knows
let wasInCall = false; // at the last drawing
/** @type {number | undefined} */
let arrivalTimer;
/** @type {Map<string, import("./attendees.js").Attendee>} */
let before = new Map();

/** What the host or the system has decided about this participant, if anything. */
function restriction() {
  if (!call.permissions.subscribe) return "The host does not let you see and hear the others. Raise your hand to ask for it.";
  if (call.hidden) return "You are a viewer. Raise your hand to ask to speak.";
  for (const device of [call.microphone, call.camera, call.screen]) {
    if (device.mutedBy === "server") return `The host has ${hostActions[device.source]}. Raise your hand to ask them to undo that.`;
    if (!device.permitted && device !== call.screen) return `The host does not let you use your ${device.source}. Raise your hand to ask for it.`;
    if (device.interrupted) return `Your system has paused your ${device.source}.`;
  }
  return "";
}

/** Only hosts know of viewers, so the text does not say that a participant is alone. */
function aloneText() {
  if (viewers) return `No other participant is here. ${viewers === 1 ? "One viewer is" : `${viewers} viewers are`} watching.`;
  return `No other participant is here. ${personal || info.expired ? "Keep this page open until they join." : "Copy the link to invite others."}`;
}

/** @param {number} count */
export function setViewers(count) {
  viewers = count;
}

/**
 * It has its own line, so that it replaces no hint.
 * @param {string[]} names
 */
function announceArrival(names) {
  chime();
  setText(byId("arrival"), `${new Intl.ListFormat("en").format(names)} ${names.length > 1 ? "have" : "has"} joined.`);
  clearTimeout(arrivalTimer);
  arrivalTimer = setTimeout(setText, HINT_MS, byId("arrival"), "");
}

function drawStatus() {
  const { status, error, waiting, text } = call.state;
  const lasting = error?.code === "unsupported" && !hint ? noWebRTC : "";
  const outage = waiting ? text : "Connection lost. Reconnecting…";
  const trouble = status !== "reconnecting" ? lasting : error ? explain(error) : outage;
  setText(byId("status"), trouble || hint || restriction() || (alone ? aloneText() : ""));
  byId("status").className = trouble ? "bad" : hint.includes(location.origin) ? "selectable" : ""; // a link that could not be copied
}

/**
 * Shows a text for a few seconds.
 * @param {string} text
 */
export function showHint(text) {
  hint = text;
  clearTimeout(hintTimer);
  if (text) hintTimer = setTimeout(showHint, HINT_MS + 40 * Math.min(text.length, 250), "");
  drawStatus();
}

/**
 * Runs what a button does, and shows why it failed.
 * @param {() => unknown} action
 */
export async function attempt(action) {
  showHint("");
  try {
    await action();
  } catch (error) {
    showHint(explain(error));
  }
}

/** @param {string} type */
export const hasComponent = (type) => Object.values(call.getRemoteComponents()).some((component) => component.type === type);

/** @param {import("./attendees.js").Attendee[]} attendees */
export function drawNotices(attendees) {
  const now = new Map(attendees.filter(({ own }) => !own).map((attendee) => [attendee.id, attendee]));
  const news = [...before.values()].filter(({ id }) => !now.has(id)).map(({ name }) => `${name} has left.`);
  for (const { id, name, hand } of now.values()) {
    if (!before.has(id)) news.push(`${name} is here.`);
    else if (hand && !before.get(id)?.hand) showHint(`${name} has raised a hand.`);
  }

  const isInCall = attendees.length > 0 && call.state.status === "connected";
  const arrived = [...now.values()].filter(({ id, component }) => !before.has(id) && !component).map(({ name }) => name);
  if (wasInCall && isInCall && arrived.length && attendees.length <= SMALL_CALL) announceArrival(arrived);
  wasInCall = isInCall;

  before = now;
  alone = !now.size;
  if (news.length) byId("news").textContent = news.length > MAX_NEWS ? `Participants: ${attendees.length}.` : news.join(" ");
  const uses = [hasComponent("recording") && "recorded", ["hls", "rtmp"].some(hasComponent) && "streamed"].filter(Boolean).join(" and ");
  // Full screen would hide a new notice.
  if (uses && !byId("recorded").textContent?.endsWith(uses) && document.fullscreenElement) void document.exitFullscreen();
  setText(byId("recorded"), uses && `This call is being ${uses}`);
  drawStatus();
}
