// @ts-check
// Which of the room's meetings this tab belongs to. A meeting is named by the `lastEnd` of /call/info during it.
import { info } from "./invitation.js";

/** @type {number | undefined} */
let known;
let isEntered = false; // a connection has led to the known meeting since the user pressed "Join"
let isOver = false; // and that one has ended

/** @type {(() => void)[]} */
const listeners = [];

/** @param {() => void} listener drops what the next meeting must not get, also after an end while the tab was closed */
export const onMeetingEnd = (listener) => listeners.push(listener);

/** Catches up with the last response of /call/info, and returns the name of the present meeting. */
export function followMeeting() {
  const hasEnded = (info.lastEnd ?? 0) > (known ?? Infinity);
  if (hasEnded || known === undefined) known = info.lastEnd;
  if (!hasEnded) return known;

  isOver ||= isEntered;
  for (const listener of listeners) listener();
  return known;
}

/** @param {number} [stored] what followMeeting has returned before a reload */
export function restoreMeeting(stored) {
  known = stored;
  followMeeting();
}

/** The user has pressed "Join", which is for whichever meeting runs then. */
export function chooseMeeting() {
  isEntered = isOver = false;
}

export const hasEntered = () => isEntered;

/** Whether the meeting that the user has entered has ended. */
export function hasMeetingEnded() {
  followMeeting();
  return isOver;
}

/** Notes a connection, and returns false if it leads to a later meeting than the user has entered. */
export function enterMeeting() {
  if (hasMeetingEnded()) return false;

  isEntered = true;
  return true;
}
