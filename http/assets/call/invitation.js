// @ts-check
// The invitation or join token in this page's link, and the requests that it authorizes.
// It runs before the texts have arrived, so its errors have codes.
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
 * @property {string} [recordingAdviceCode]
 * @property {boolean} [recordsAudioOnly]
 * @property {string[]} [frameOrigins] as in frame-ancestors
 * @property {{title?: string, logo?: string, accent?: {light: string, dark: string}}} [appearance]
 */

/** @typedef {import("./visits.js").Peer} Peer */

const TOKEN_MS = 24 * 60 * 60 * 1000; // for which a peer token can start a session

/** What others receive for a guest without a name. Each page shows it in its own language. */
export const NO_NAME = "Guest";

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

/** The guests' invitation, as far as this page knows it. */
export const shownInvitation = () => shown;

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
    history.replaceState(null, "", new URL(`#${shown}`, location.href));
  }

  if (hidesHostLink() && !ownVisit()?.guestLinks.includes(shown)) keep({ guestLinks: [shown] });
  else if (lastVisit()?.room === "") keep({});
}

/** The server has refused the link and its session, so they give no role any more. */
export function dropRole() {
  info = { ...info, host: false };
}

/** Resolves to whether the host has got new links. */
export async function revokeLinks() {
  const { hostInvitation } = await request("revoke_invitations");
  if (hostInvitation) keep({ renewed: hostInvitation });
  await loadInfo();
  return Boolean(hostInvitation);
}

let release = () => {};

/** Lets another tab take over this tab's peer. */
export const releasePeer = () => release();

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
      if (!lock) return undefined;

      release(); // of the last guest's peer
      return new Promise((done) => (release = () => done(undefined)));
    });
    Promise.resolve(held).catch(() => {}).then(() => resolve(true));
  });

/** @param {Peer} peer */
function use(peer) {
  void claim(peer);
  keep({ peer: { ...peer, leftAs: undefined, leftMuted: undefined } });
  return { token: peer.token, url: [peer.peer_websocket_url, here("/")] }; // the node's own address first
}

export const newCredentials = async (name = "") => use({ ...(await requestPeer(name)), issued: Date.now() });

/**
 * "Leave" empties the name's field, which alone must not lift a host's mute.
 * @param {string} name
 * @param {Partial<Peer>} peer
 */
const isNextGuest = (name, { leftAs = name, leftMuted } = {}) => !info.host && leftAs !== name && !(leftMuted && name === NO_NAME);

/**
 * A tab keeps its peer across reloads, and takes over that of a closed tab, which passes the lock and the waiting room.
 * @returns {Promise<{token: string, url: string[], isNextGuest?: boolean}>}
 */
export async function credentials(name = "") {
  if (personal) return { token: invitation, url: [here("/")] };
  const [own, last] = [ownPeer(), lastPeer()];

  // A token has its guest's name, which hosts see. An expired link or a lock leaves only that token.
  const fresh = isNextGuest(name, own ?? last) && (await newCredentials(name).catch(() => undefined));
  if (fresh) return { ...fresh, isNextGuest: true };

  if (own) return use(own);
  if (last && (await claim(last))) return use(last);

  return newCredentials(name).catch((error) => {
    const isLockedOut = last && error.status === 423;
    throw isLockedOut ? Object.assign(error, { code: "other-tab", status: undefined }) : error;
  });
}

export const hasPeer = () => Boolean(ownPeer());

/**
 * @param {string} leftAs the name under which the visit has ended
 * @param {boolean} leftMuted by a host
 */
export function noteDeparture(leftAs, leftMuted) {
  const peer = ownPeer();
  if (peer) keep({ peer: { leftAs, leftMuted, ...peer } });
}

/** The token has the guest's name, so the next attempt gets a new one. A beacon outlasts the tab. */
export function stopWaiting() {
  const body = JSON.stringify({ invitation, token: ownPeer()?.token });
  navigator.sendBeacon(here("/call/stop_waiting"), new Blob([body], { type: "application/json" }));
  if (ownPeer()) keep({ peer: undefined });
}

/** @param {string} peerId */
export const removePeer = (peerId) => request(`peer/${encodeURIComponent(peerId)}/remove`);

/** @param {boolean} on */
export const record = (on) => request(`recording/${on ? "start" : "stop"}`);
