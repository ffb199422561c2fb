// @ts-check
// The page's one Call, and what this participant publishes about itself.
import { Call, FjordError } from "./fjord.js";
import { chatKey, loadInfo, personal } from "./invitation.js";
import { chooseMeeting, enterMeeting, hasEntered, hasMeetingEnded } from "./meeting.js";
import { followWebsocket } from "./node.js";
import { tabStorage } from "./storage.js";
import { abandonVisit, credentials, endVisit, hasBorrowedToken, noteEntry, noteMute, renewCredentials, stopWaiting, visitBegan } from "./visit.js";

/** @typedef {import("./errors.js").Failure} Failure */

/** @type {Failure | undefined} Why the server has issued no new token. */
let refusal;

/** This connection is known to lead to the meeting that the user has entered, and not to the room's next one. */
export let isInOwnMeeting = false;

/** When the user last pressed "Join". */
export let joinedAt = 0;

let cursorIsVoid = false;

/** The join has stopped, because the token of an earlier guest had to wait. */
let needsOwnToken = false;

const RETRY_MS = 1000;

/** After these errors, a visit cannot be continued. */
const FINAL_CODES = ["removed", "room-ended", "link-expired", "link-revoked"];

/** A link that the server refuses tells nothing, and the session may outlast it. */
const loadInfoIfValid = () => loadInfo().catch((error) => (error.status < 500 ? undefined : Promise.reject(error)));

/** Replaces a token that has expired, or that another tab uses. */
async function renewToken() {
  if (personal) return null; // only the backend can sign another
  try {
    // Only the user may enter the room's next meeting.
    if (hasEntered()) await loadInfoIfValid();
    if (hasMeetingEnded()) return null;
    return await renewCredentials();
  } catch (error) {
    const { status = 500 } = /** @type {{status?: number}} */ (error);
    if (status >= 500 && call.state.status !== "connecting") throw error; // the client asks again later
    refusal = /** @type {Failure} */ (error);
    return null;
  }
}

/** Without it, a guest can still join for the chat. */
export const hasWebRTC = typeof RTCPeerConnection === "function";

/** How many tiles a page of the stage has. A pinned video or the speaker may come on top. */
export const PAGE_SIZE = 16;

/** @type {Call<unknown, unknown>} Other peers choose their metadata, so nothing is known of it. */
export const call = new Call({ reconnect: { renewToken }, pool: { video: PAGE_SIZE + 1 }, rosterPages: true, dtx: true, pixelDensity: "auto" });
followWebsocket(call);

/** @type {{name: string, hand?: number, connection?: "fair" | "bad"}} `hand` is the time at which it was raised. */
export const self = { name: "" };

/** The chat stores it with its messages, so a reload neither loses nor repeats one. */
export const messageCursor = () => (cursorIsVoid ? undefined : call.getMessageCursor()) ?? JSON.parse(tabStorage.get(chatKey) ?? "null")?.cursor;

/** The client's cursor is of a visit or a meeting that has ended. */
export function voidCursor() {
  cursorIsVoid = true;
}

/**
 * @param {string} name
 * @param {AbortSignal} signal stops the join until the client has begun it
 * @returns {Promise<void>}
 */
export async function join(name, signal) {
  [refusal, joinedAt, needsOwnToken] = [undefined, Date.now(), false];
  chooseMeeting();
  Object.assign(self, { name, hand: undefined, connection: undefined });
  const { url, token } = await credentials(name);
  if (signal.aborted) {
    abandonVisit();
    throw new FjordError("not-connected", "The join was given up.");
  }

  // A new tab has no cursor, so it asks for all messages of the visit that it continues.
  const cursor = messageCursor() ?? { since: visitBegan(), last: [] };
  try {
    await call.join(url, token, { ...self }, { keepDevices: true, messageCursor: cursor });
  } catch (error) {
    if (!needsOwnToken) throw refusal ?? error;
    await join(name, signal);
  }
}

/** Unlike a reload or a closed tab, it gives up the right to return past a lock. */
export function leave() {
  endVisit("left");
  call.leave();
}

/**
 * A token can outlast its meeting, so a client that has missed the end may reconnect to the next one. It then leaves.
 * @param {() => void} confirmed is called after each connection to the participant's own meeting
 */
export function watchMeeting(confirmed) {
  let connections = 0;

  const check = async (/** @type {number} */ connection) => {
    const loaded = await loadInfoIfValid().then(
      () => true,
      () => false,
    );
    if (connection !== connections) return;
    if (!loaded) return void setTimeout(check, RETRY_MS, connection);

    if (!enterMeeting()) return call.leave();
    isInOwnMeeting = true;
    noteEntry();
    confirmed();
  };

  call.on("stateChanged", ({ status }) => {
    isInOwnMeeting = false;
    connections++;
    if (status !== "connected") return;
    cursorIsVoid = false;
    void check(connections);
  });
}

/** @returns {Failure | undefined} Why the call has ended; undefined if this participant has left. */
export function endReason() {
  const known = refusal ?? call.state.error;

  // Only a close reason says who has ended a meeting. One that was empty for long ends by itself.
  const hasMissedEnd = hasMeetingEnded() && known?.reason !== "meeting-ended";
  return hasMissedEnd ? { code: "removed", reason: "meeting-over" } : known;
}

/** @param {boolean} raised */
export function setHand(raised) {
  self.hand = raised ? Date.now() : undefined;
  call.updatePeerMetadata({ ...self });
}

call.on("handLowered", () => (self.hand = undefined));
call.on("promoted", () => self.hand && setHand(false));

call.on("changed", () => {
  if (call.state.status === "connected") noteMute([call.microphone, call.camera, call.screen].some(({ mutedBy }) => mutedBy === "server"));
});

// A host must not admit one guest under the name of another.
call.on("stateChanged", ({ status, waiting }) => {
  if (status !== "connecting" || !waiting || !hasBorrowedToken()) return;
  needsOwnToken = true;
  call.disconnect({ keepDevices: true });
  stopWaiting();
});

call.on("disconnected", () => {
  const { code = "" } = endReason() ?? {};
  if (code === "entry-denied") endVisit("denied");
  else if (FINAL_CODES.includes(code)) endVisit("over");
});
