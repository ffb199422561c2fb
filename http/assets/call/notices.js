// @ts-check
// The status line, the recording notice, and announcements for screen readers.
import { chime } from "./audio.js";
import { byId, setText } from "./elements.js";
import { explain, noWebRTC } from "./errors.js";
import { info, personal } from "./invitation.js";
import { call } from "./session.js";
import { listOf, sentences, t } from "./texts.js";

const HINT_MS = 6000;
const MAX_NEWS = 10; // a screen reader would otherwise read each page of the roster
const SMALL_CALL = 8; // participants; in a larger call, each arrival would disturb

const always = () => true;

let hint = "";
let hintHolds = always;
/** @type {number | undefined} */
let hintTimer;
let alone = false;
let viewers = 0; // as far as a host knows
let wasInCall = false; // at the last drawing
/** @type {number | undefined} */
let arrivalTimer;
/** @type {Map<string, import("./attendees.js").Attendee>} */
let before = new Map();

/** @param {import("./fjord.js").Device} device that a host has muted */
export const mutedText = ({ source }) => t(info.host ? `hostMuted-${source}` : `muted-${source}`);

/** What the host or the system has decided about this participant, if anything. */
function restriction() {
  if (!call.permissions.subscribe) return t("notSubscribed");
  if (call.hidden) return t("viewerNotice");
  for (const device of [call.microphone, call.camera, call.screen]) {
    const { source } = device;
    if (device.mutedBy === "server") return mutedText(device);
    if (source === "screen") continue;
    if (!device.permitted) return t(`forbidden-${source}`);
    if (device.interrupted) return t(`paused-${source}`);
  }
  return "";
}

/** Only hosts know of viewers, so the text does not say that a participant is alone. */
function aloneText() {
  const advice = personal || info.expired ? t("keepOpenForOthers") : t("inviteOthers");
  return sentences(t("alone"), viewers ? t("viewersWatch", { count: viewers }) : advice);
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
  setText(byId("arrival"), t("arrived", { names: listOf(names), count: names.length }));
  clearTimeout(arrivalTimer);
  arrivalTimer = setTimeout(setText, HINT_MS, byId("arrival"), "");
}

function drawStatus() {
  if (!hintHolds()) hint = "";

  const { status, error, waiting } = call.state;
  const lasting = error?.code === "unsupported" && !hint ? noWebRTC : "";
  const outage = waiting ? t("waitingForHost") : t("reconnecting");
  const trouble = status !== "reconnecting" ? lasting : error ? explain(error) : outage;
  setText(byId("status"), trouble || hint || restriction() || (alone ? aloneText() : ""));
  byId("status").className = trouble ? "bad" : hint.includes(location.origin) ? "selectable" : ""; // a link that could not be copied
}

/**
 * Shows a text for a few seconds.
 * @param {string} text
 * @param {() => boolean} holds ends it sooner, when its cause has gone
 */
export function showHint(text, holds = always) {
  [hint, hintHolds] = [text, holds];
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
    const failed = [call.microphone, call.camera, call.screen].find((device) => device.error === error);
    showHint(explain(error), () => !failed || failed.error === error);
  }
}

export function usesText(isRecorded = false, isStreamed = false) {
  if (isRecorded) return isStreamed ? t("recordedAndStreamed") : t("recorded");
  return isStreamed ? t("streamed") : "";
}

/** @param {string} type */
export const hasComponent = (type) => Object.values(call.getRemoteComponents()).some((component) => component.type === type);

/** @param {import("./attendees.js").Attendee[]} attendees */
export function drawNotices(attendees) {
  const now = new Map(attendees.filter(({ own }) => !own).map((attendee) => [attendee.id, attendee]));
  const news = [...before.values()].filter(({ id }) => !now.has(id)).map(({ name }) => t("hasLeft", { name }));
  for (const { id, name } of now.values()) if (!before.has(id)) news.push(t("isHere", { name }));
  const raised = [...now.values()].find(({ id, hand }) => hand && before.get(id)?.hand === 0);

  const isInCall = attendees.length > 0 && call.state.status === "connected";
  const arrived = [...now.values()].filter(({ id, component }) => !before.has(id) && !component).map(({ name }) => name);
  if (wasInCall && isInCall && arrived.length && attendees.length <= SMALL_CALL) announceArrival(arrived);
  wasInCall = isInCall;

  before = now;
  if (raised) showHint(t("raisedHand", { name: raised.name }), () => Boolean(before.get(raised.id)?.hand));
  alone = !now.size;
  if (news.length) byId("news").textContent = news.length > MAX_NEWS ? t("participantCount", { total: attendees.length }) : news.join(" ");
  const uses = usesText(hasComponent("recording"), ["hls", "rtmp"].some(hasComponent));
  // Full screen would hide a new notice.
  if (uses && uses !== byId("recorded").textContent && document.fullscreenElement) void document.exitFullscreen();
  setText(byId("recorded"), uses);
  drawStatus();
}
