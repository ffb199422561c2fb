// @ts-check
// A visit is one user's stay under one name. It owns a token, that name and the tab's chat, and only endVisit ends it.
// A reload, a closed tab and a lost connection interrupt it. A link with a join token has only the chat.
//
// Three kinds of token outlast their visit, because the server knows a browser by nothing else:
// a host's, one that a host has denied, and one that a host has muted.
import { here } from "./api.js";
import { chatKey, info, invitation, keep, lastEntry, ownEntry, personal, request, requestPeer } from "./invitation.js";
import { NAME_KEY, NO_NAME, nameFrom } from "./remembered.js";
import { tabStorage } from "./storage.js";
import { holdPeer, isInOtherTab, releasePeer } from "./tablock.js";

/** @typedef {import("./remembered.js").Peer} Peer */
/** @typedef {import("./remembered.js").Visit} Visit */
/** @typedef {{visit?: Visit, peer?: Peer}} Stay What the tab or the browser has of its last visitor. */

/**
 * @typedef {"left" | "denied" | "replaced" | "over" | "copied"} Cause
 * A visit is "replaced" by one under another name, and "over" if the server has ended it, or its meeting, link or room.
 * It is "copied" in a duplicate of its tab, whose original goes on.
 */

/** @type {((name?: string) => void)[]} */
const listeners = [];

/** @type {Promise<unknown>} */
let leaving = Promise.resolve();

/** @returns {Stay} */
const own = () => ownEntry() ?? {};

/** @returns {Stay} */
const last = () => lastEntry() ?? {};

/** @param {Stay} stay */
const idOf = ({ visit, peer }) => `${visit?.since} ${peer?.peer.id}`;

/** @param {Stay} stay */
const save = ({ visit, peer }) => keep({ visit, peer });

/** @param {(name?: string) => void} listener drops what this tab shows of a visit. It gets the name, unless that stays. */
export const onVisitEnd = (listener) => listeners.push(listener);

/**
 * @param {Cause} cause
 * @param {Stay} stay
 */
function storeEnd(cause, stay) {
  const peer = stay.peer && cause === "denied" ? { ...stay.peer, denied: true } : stay.peer;
  const hasUse = cause === "left" || cause === "denied" || (info.host && cause === "over"); // a host still downloads recordings
  const inTab = { visit: undefined, peer: hasUse ? peer : undefined };
  if (cause === "copied") return keep(inTab, {});

  // A guest's other tokens stay only in their tab, for a return after a mistaken "Leave".
  const isBrowsers = hasUse && (info.host || peer?.denied || peer?.muted);
  const inBrowser = { visit: undefined, peer: isBrowsers ? peer : undefined };

  // The tab and the browser may each have another visit.
  const isStoredIn = (/** @type {Stay} */ store) => idOf(store) === idOf(stay);
  const hasPlace = isStoredIn(last()) || (isBrowsers && !last().visit);
  const ended = [...(lastEntry()?.ended ?? []), { id: idOf(stay), at: Date.now() }];
  keep(isStoredIn(own()) ? inTab : {}, hasPlace ? { ...inBrowser, ended } : { ended });
}

/** @param {string} [name] of the visit. The next guest may have typed another already. */
function clearTab(name) {
  const dropped = info.host ? undefined : name;
  if (nameFrom(tabStorage.get(NAME_KEY)) === dropped) tabStorage.set(NAME_KEY, null);
  tabStorage.set(chatKey, null);
  releasePeer();
  for (const listener of listeners) listener(dropped);
}

/**
 * Ends a visit, whatever the cause. Nothing of it reaches the next user of the tab or the browser.
 * @param {Cause} cause
 * @param {Stay} stay It is this tab's, or that of a closed one.
 */
export function endVisit(cause, stay = own()) {
  const isOfThisTab = idOf(stay) === idOf(own());

  // If the request fails, the pass lapses by itself.
  const givesUpPass = cause === "left" || (cause === "replaced" && !info.host);
  const hasPass = personal || (stay.visit && stay.peer);
  if (givesUpPass && hasPass) leaving = request("leave", { token: stay.peer?.token }).catch(() => {});

  if (stay.visit) storeEnd(cause, stay);
  if (isOfThisTab) clearTab(stay.visit?.name);
}

/** Is "Leave" in the lobby. The pass of a join token may be for a later hour or another device, so that stays. */
export const abandonVisit = () => endVisit(personal ? "over" : "left");

/** Settles once the server knows of the last visit that has given up its pass. */
export const hasLeft = () => leaving;

/** @param {Stay} stay */
const isOfEndedMeeting = ({ visit }) => (info.lastEnd ?? 0) > (visit?.lastEnd ?? Infinity);

/** Catches up with an end that has happened while this tab was out of the call. */
export function followVisit() {
  const stay = own();
  if (!stay.visit) return;

  if (lastEntry()?.ended?.some(({ id }) => id === idOf(stay))) endVisit("copied");
  else if (isOfEndedMeeting(stay)) endVisit("over");
}

/** The server refuses the link with every token that this page has for it. */
export function endRefusedVisits() {
  endVisit("over");
  if (last().visit) endVisit("over", last());
}

/** @returns {Promise<Stay>} what a join of this tab may continue, or must take into account */
async function findEarlier() {
  if (own().visit) return own();

  if (last().peer && !(await isInOtherTab(last().peer))) {
    if (isOfEndedMeeting(last())) endVisit("over", last());
    return last();
  }
  return (await isInOtherTab(own().peer)) ? {} : own();
}

/** The name of a closed tab's visit, which the user of this tab may continue. */
export const offeredName = async () => (own().visit ? undefined : (await findEarlier()).visit?.name);

/** Whether an empty name would be an oversight: the link was used here, and this tab has no nameless visit to continue. */
export function needsName() {
  const wasUsed = own().visit || own().peer || last().peer || lastEntry()?.ended?.length;
  return Boolean(wasUsed) && own().visit?.name !== NO_NAME;
}

/** No message from before this time is for the visit, even if its token is older. */
export const visitBegan = () => own().visit?.since ?? 0;

/**
 * @param {string} name
 * @param {boolean} [muted] It joins muted.
 * @returns {Promise<Peer>}
 */
const newPeer = async (name, muted) => ({ ...(await requestPeer(name, muted)), name, muted, issued: Date.now() });

/**
 * A new visit takes over the browser's token only to keep a role, a denial or a mute, or under that token's own name.
 * A muted token would wait under the last guest's name, so in a waiting room a new one joins muted instead.
 * @param {string} name
 * @param {Peer} [earlier]
 */
async function peerOfNewVisit(name, earlier) {
  if (!earlier) return newPeer(name);
  if (info.host) return earlier;

  const isTakenOver = earlier.denied || earlier.name === name || (earlier.muted && !info.waitingRoom);
  if (!isTakenOver) return newPeer(name, earlier.muted);

  // The token must have lost its pass first, and with it the server's copy of the chat.
  try {
    await request("leave", { token: earlier.token });
    return earlier;
  } catch (error) {
    const { status = 500 } = /** @type {{status?: number}} */ (error);
    if (status >= 500) throw error;
    return newPeer(name); // the token has expired
  }
}

/**
 * @param {Visit | undefined} visit
 * @param {Peer} peer
 */
async function use(visit, peer) {
  save({ visit, peer });
  await holdPeer(peer);
  return { token: peer.token, url: [peer.peer_websocket_url, here("/")] }; // the node's own address first
}

/** @param {string} name */
async function continueOrBegin(name) {
  const { visit, peer } = await findEarlier();
  if (visit?.name === name) return use(visit, peer ?? (await newPeer(name, visit.joinsMuted)));

  // The last visit ends only once the next has a token, so that a changed name costs no guest a place in a locked call.
  const isCopy = await isInOtherTab(peer);
  const next = await peerOfNewVisit(name, isCopy ? undefined : peer);
  if (visit) endVisit(isCopy ? "copied" : "replaced", { visit, peer });

  await leaving; // or it could void the pass of this join
  return use({ name, since: Date.now(), joinsMuted: next.muted }, next);
}

/**
 * The same name continues the visit of this tab or of a closed one, which passes the lock and the waiting room.
 * Another name is another visit.
 * @param {string} name
 * @returns {Promise<{token: string, url: string[]}>}
 */
export async function credentials(name) {
  await leaving; // or it could void the pass of this join
  if (personal) return { token: invitation, url: [here("/")] };

  return continueOrBegin(name).catch(async (error) => {
    const isLockedOut = error.status === 423 && (await isInOtherTab(last().peer));
    throw isLockedOut ? Object.assign(error, { code: "other-tab", status: undefined }) : error;
  });
}

/**
 * Replaces the visit's token, which has expired or is used by another tab.
 * @returns {Promise<{token: string, url: string[]} | null>} null if the visit has ended
 */
export async function renewCredentials() {
  const { visit } = own();
  const peer = visit && (await newPeer(visit.name, visit.joinsMuted));
  return peer && own().visit?.since === visit.since ? use(own().visit, peer) : null;
}

/** Whether hosts would see the name of an earlier guest while this one waits. */
export function hasBorrowedToken() {
  const { visit, peer } = own();
  return Boolean(visit && peer && visit.name !== peer.name);
}

/** The visit is in the room's present meeting, and ends with that. */
export function noteEntry() {
  const { visit, peer } = own();
  if (visit && peer) save({ visit: { ...visit, lastEnd: info.lastEnd, joinsMuted: undefined }, peer: { ...peer, denied: undefined } });
}

/** @param {boolean} muted by a host. It is stored at once, because a tab can close without notice. */
export function noteMute(muted) {
  const { visit, peer } = own();
  if (visit && peer && Boolean(peer.muted) !== muted) save({ visit, peer: { ...peer, muted } });
}

/** The server voids the token, so the visit needs a new one, and no other tab can continue it. A beacon outlasts the tab. */
export function stopWaiting() {
  const stay = own();
  const body = JSON.stringify({ invitation, token: stay.peer?.token });
  navigator.sendBeacon(here("/call/stop_waiting"), new Blob([body], { type: "application/json" }));
  if (stay.peer) keep({ peer: undefined }, idOf(last()) === idOf(stay) ? { visit: undefined, peer: undefined } : {});
}
