// @ts-check
// The invitation or join token in this page's link, and the requests that it authorizes.
import { ask, here } from "./api.js";
import { tabStorage } from "./storage.js";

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
 */

// Mail and chat programs add punctuation and spaces to the end of a link.
const linked = /^#(?:%20|%3C)*(ey[\w=-]+\.[\w=-]+\.[\w-]+|[\w-]*)/.exec(location.hash)?.[1] ?? "";
const invitation = tabStorage.get(`call host ${linked}`) ?? linked;

const [peerKey, roomKey] = [`call ${invitation}`, `call room ${invitation}`];

export const invited = Boolean(invitation);

/** A join token names its user, so its link must not be passed on. */
export const personal = invitation.includes(".");

/** @type {Info} */
export let info = { room: "" };

/** @param {string} path */
export const request = (path, fields = {}) => ask("", "POST", `/call/${path}`, { invitation, ...fields });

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

export const guestLink = () => new URL(`#${info.guestInvitation ?? linked}`, location.href).href;

export async function loadInfo() {
  info = await requestInfo();
  tabStorage.set(roomKey, info.room);
  if (!info.guestInvitation || location.href === guestLink()) return;
  // Hosts copy the address bar and share their screens, so it shows the guests' link.
  tabStorage.set(`call host ${info.guestInvitation}`, invitation);
  history.replaceState(null, "", guestLink());
}

/**
 * A participant who reloads after the invitation has expired still has a valid peer token.
 * @param {{status?: number}} error of loadInfo
 */
export function resumeExpired(error) {
  if (error.status !== 410 || !tabStorage.get(peerKey)) throw error;
  info = { room: tabStorage.get(roomKey) ?? "" };
}

/** A room's id is its name, unless the server has generated it. */
export const roomName = () => (/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/.test(info.room) ? `Room ${info.room.slice(0, 8)}` : info.room);

/** This tab keeps its peer across reloads. The node's own address is tried first, then this page's. */
export async function credentials(name = "") {
  if (personal) return { token: invitation, url: [here("/")] };
  /** @type {{token: string, peer_websocket_url: string}} */
  const peer = JSON.parse(tabStorage.get(peerKey) ?? "null") ?? (await requestPeer(name));
  tabStorage.set(peerKey, JSON.stringify(peer));
  return { token: peer.token, url: [peer.peer_websocket_url, here("/")] };
}

export const forgetPeer = () => tabStorage.set(peerKey, null);

/** @param {string} peerId */
export const removePeer = (peerId) => request(`peer/${encodeURIComponent(peerId)}/remove`);

/**
 * @param {string} peerId
 * @param {string} trackId
 * @param {boolean} muted
 */
export const muteTrack = (peerId, trackId, muted) =>
  request(`peer/${encodeURIComponent(peerId)}/track/${encodeURIComponent(trackId)}/${muted ? "mute" : "unmute"}`);

/** @param {boolean} on */
export const record = (on) => request(`recording/${on ? "start" : "stop"}`);
