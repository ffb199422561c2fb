// @ts-check
// The invitation or join token in this page's link, and the requests that it authorizes.
import { here } from "./api.js";
import { post } from "./node.js";
import { browserStorage, tabStorage } from "./storage.js";
import { chatKeyOf, dropLastPeer, findVisit, forgetRoom, hostInvitationOf, remember } from "./visits.js";

/**
 * @typedef {object} Info The response to POST /call/info.
 * @property {string} room
 * @property {string} [name] of a join token's user
 * @property {boolean} [host]
 * @property {boolean} [recordable]
 * @property {boolean} [recording]
 * @property {boolean} [streaming]
 * @property {string} [guestInvitation]
 * @property {string} [viewerInvitation]
 * @property {boolean} [viewer]
 * @property {boolean} [expired] also if it was revoked
 * @property {boolean} [revoked]
 * @property {number} [lastEnd] when a host last ended the call
 * @property {string[]} [hosts] ids of peers
 * @property {boolean} [locked]
 * @property {boolean} [waitingRoom]
 * @property {string} [recordingAdvice]
 */

/** @typedef {import("./visits.js").Peer} Peer */

const TOKEN_MS = 24 * 60 * 60 * 1000; // for which a peer token can start a session

// Mail and chat programs add punctuation and spaces to the end of a link.
const linked = /^#(?:%20|%3C)*(ey[\w=-]+\.[\w=-]+\.[\w-]+|[\w-]*)/.exec(location.hash)?.[1] ?? "";
const invitation = hostInvitationOf(linked) ?? linked;
let shown = linked; // in the address bar

const ownVisit = () => findVisit(tabStorage, invitation);
const lastVisit = () => findVisit(browserStorage, invitation);

/** The host's invitation after it has revoked the links. The visit stays that of the first one. */
export const renewed = () => lastVisit()?.renewed ?? ownVisit()?.renewed;

export const chatKey = chatKeyOf(invitation);

export const invited = Boolean(invitation);

/** A join token names its user, so its link must not be passed on. */
export const personal = invitation.includes(".");

/** @type {Info} */
export let info = { room: "" };

/** @param {Partial<import("./visits.js").Visit>} change */
const keep = (change) => remember(invitation, { room: info.room, ...change });

const ownPeer = () => ownVisit()?.peer;

/** The peer of the tab that has last joined with this link, which may be closed. */
function lastPeer() {
  const peer = lastVisit()?.peer;
  if (!peer || Date.now() - (peer.issued ?? 0) < TOKEN_MS) return peer;
  dropLastPeer(invitation);
  return undefined;
}

/**
 * The token keeps the invitation's rights after that has expired or was revoked.
 * @param {string} path
 */
export const request = (path, fields = {}) => post(`/call/${path}`, { invitation: renewed() ?? invitation, token: (ownPeer() ?? lastPeer())?.token, ...fields });

/**
 * A node responds with 503 while it starts or takes over a room, and the browser tries no other then.
 * @returns {Promise<Info>}
 */
function requestInfo(retries = 10) {
  return request("info").catch(async (error) => {
    if (error.status !== 503 || !retries) throw error;
    await new Promise((resolve) => setTimeout(resolve, 500));
    return requestInfo(retries - 1);
  });
}

/** It is retried only once, because a failed request may have added a peer. */
function requestPeer(name = "") {
  return request("join", { name }).catch(async (error) => {
    if (error.status !== 503) throw error;
    await requestInfo();
    return request("join", { name });
  });
}

export const guestLink = () => new URL(`#${shown}`, location.href).href;

/** The page has replaced a host's link in the address bar. */
export const hidesHostLink = () => shown !== invitation;

/** @param {import("./visits.js").Visit} visit */
async function roomOf(visit) {
  const { room } = await post("/call/info", { invitation: visit.renewed ?? visit.invitation, token: visit.peer?.token });
  return room;
}

/** Another tab that is open stays a host's until it reloads. */
export async function forgetHostLink() {
  await forgetRoom(info.room, roomOf);
  addEventListener("pagehide", () => tabStorage.set(chatKey, null)); // after the chat has saved itself
  location.reload();
}

let [infoRequests, loadedInfo] = [0, 0];

export async function loadInfo() {
  const own = ++infoRequests;
  const response = await requestInfo();
  if (own < loadedInfo) return; // it may be that of a link which this page has replaced since
  [info, loadedInfo] = [response, own];

  // Hosts copy the address bar and share their screens, so it shows the guests' link. They also bookmark it.
  if (info.guestInvitation && shown !== info.guestInvitation) {
    shown = info.guestInvitation;
    history.replaceState(null, "", guestLink());
  }

  if (hidesHostLink() && !ownVisit()?.guestLinks.includes(shown)) keep({ guestLinks: [shown] });
  else if (lastVisit()?.room === "") keep({});
}

/** The server has refused the link and its session, so they give no role any more. */
export function dropRole() {
  info = { ...info, host: false };
}

/**
 * Whether the last response shows that a host has ended the call since an earlier one.
 * @param {number} [lastEnd] of that earlier one
 */
export const hasEndedSince = (lastEnd) => (info.lastEnd ?? 0) > (lastEnd ?? Infinity);

/** Resolves to whether the host has got new links. */
export async function revokeLinks() {
  const { hostInvitation } = await request("revoke_invitations");
  if (hostInvitation) keep({ renewed: hostInvitation });
  await loadInfo();
  return Boolean(hostInvitation);
}

/** Why this page's link admits no further guest, or "". */
export function deadLinkText() {
  if (!info.expired) return "";
  if (info.revoked) return "The link to this call was revoked, so new guests cannot join with it. Ask a host or the operator for the new one.";
  return "The link to this call has expired, so new guests cannot join with it. The operator can make a new one.";
}

/** Rejects if the link that the page has offered for copying admits no further guest. */
export async function requireValidLink() {
  await loadInfo().catch((error) => error.status === 410 && Promise.reject(error));
  if (info.expired) throw new Error(deadLinkText());
}

/** A room's id is its name, unless the server has generated it. */
export const roomName = () => (/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/.test(info.room) ? `Room ${info.room.slice(0, 8)}` : info.room);

/**
 * Holds a lock while this tab is open, and resolves to false if a tab has it already. Without HTTPS there
 * are no locks, and the server refuses the second tab instead.
 * @param {Peer} peer
 * @returns {Promise<boolean>}
 */
const claim = ({ peer }) =>
  new Promise((resolve) => {
    const held = navigator.locks?.request(`call ${peer.id}`, { ifAvailable: true }, (lock) => {
      resolve(Boolean(lock));
      return lock && new Promise(() => {});
    });
    Promise.resolve(held).catch(() => {}).then(() => resolve(true));
  });

/** @param {Peer} peer */
function use(peer) {
  void claim(peer);
  keep({ peer });
  return { token: peer.token, url: [peer.peer_websocket_url, here("/")] }; // the node's own address first
}

export const newCredentials = async (name = "") => use({ ...(await requestPeer(name)), issued: Date.now() });

/** A tab keeps its peer across reloads, and takes over that of a closed tab, which passes the lock and the waiting room. */
export async function credentials(name = "") {
  if (personal) return { token: invitation, url: [here("/")] };
  const [own, last] = [ownPeer(), lastPeer()];
  if (own) return use(own);
  if (last && (await claim(last))) return use(last);

  return newCredentials(name).catch((error) => {
    const isLockedOut = last && error.status === 423;
    throw isLockedOut ? new Error("This call is locked, and another tab of this browser has your place in it. Close that tab, and then join here.") : error;
  });
}

export function forgetPeer() {
  if (ownPeer()) keep({ peer: undefined });
}

/** The token has the guest's name, so the next attempt gets a new one. A beacon outlasts the tab. */
export function stopWaiting() {
  const body = JSON.stringify({ invitation, token: ownPeer()?.token });
  navigator.sendBeacon(here("/call/stop_waiting"), new Blob([body], { type: "application/json" }));
  forgetPeer();
}

/** @param {string} peerId */
export const removePeer = (peerId) => request(`peer/${encodeURIComponent(peerId)}/remove`);

/** @param {boolean} on */
export const record = (on) => request(`recording/${on ? "start" : "stop"}`);
