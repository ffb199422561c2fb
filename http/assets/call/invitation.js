// @ts-check
// The invitation or join token in this page's link, and the requests that it authorizes.
// It runs before the texts have arrived, so its errors have codes.
import { post } from "./node.js";
import { chatKeyOf, findEntry, forgetRoom, hostInvitationOf, remember } from "./remembered.js";
import { browserStorage, tabStorage } from "./storage.js";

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
 * @property {number} [lastEnd] when the room's last meeting ended
 * @property {string[]} [hosts] ids of peers
 * @property {boolean} [locked]
 * @property {boolean} [waitingRoom]
 * @property {string} [recordingAdviceCode]
 * @property {boolean} [recordsAudioOnly]
 * @property {string[]} [frameOrigins] as in frame-ancestors
 * @property {{title?: string, logo?: string, accent?: {light: string, dark: string}}} [appearance]
 */

/** @typedef {import("./remembered.js").Entry} Entry */

// Mail and chat programs add punctuation and spaces to the end of a link.
const linked = /^#(?:%20|%3C)*(ey[\w=-]+\.[\w=-]+\.[\w-]+|[\w-]*)/.exec(location.hash)?.[1] ?? "";
export const invitation = hostInvitationOf(linked) ?? linked;
let shown = linked; // in the address bar

export const ownEntry = () => findEntry(tabStorage, invitation);

/** It has the peer of the tab that has last joined with this link, which may be closed. */
export const lastEntry = () => findEntry(browserStorage, invitation);

/** The host's invitation after it has revoked the links. The entry stays that of the first one. */
export const renewed = () => lastEntry()?.renewed ?? ownEntry()?.renewed;

export const chatKey = chatKeyOf(invitation);

export const invited = Boolean(invitation);

/** A join token names its user, so its link must not be passed on. */
export const personal = invitation.includes(".");

/** @type {Info} */
export let info = { room: "" };

/**
 * @param {Partial<Entry>} inTab
 * @param {Partial<Entry>} inBrowser
 */
export const keep = (inTab, inBrowser = inTab) => remember(invitation, { room: info.room, ...inTab }, { room: info.room, ...inBrowser });

/**
 * The token keeps the invitation's rights after that has expired or was revoked.
 * @param {string} path
 */
export const request = (path, fields = {}) => post(`/call/${path}`, { invitation: renewed() ?? invitation, token: (ownEntry()?.peer ?? lastEntry()?.peer)?.token, ...fields });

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
export function requestPeer(name = "", muted = false) {
  const fields = { name, muted: muted ? "true" : undefined };
  return request("join", fields).catch(async (error) => {
    if (error.status !== 503) throw error;
    await requestInfo();
    return request("join", fields);
  });
}

/** The guests' invitation, as far as this page knows it. */
export const shownInvitation = () => shown;

/** The page has replaced a host's link in the address bar. */
export const hidesHostLink = () => shown !== invitation;

/** @param {Entry} entry */
async function roomOf(entry) {
  const { room } = await post("/call/info", { invitation: entry.renewed ?? entry.invitation, token: entry.peer?.token });
  return room;
}

/** Another tab that is open stays a host's until it reloads. */
export async function forgetHostLink() {
  await forgetRoom(info.room, roomOf);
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

  if (hidesHostLink() && !ownEntry()?.guestLinks.includes(shown)) keep({ guestLinks: [shown] });
  else if (lastEntry()?.room === "") keep({});
}

/** The link and its session give no role any more, because the server has refused them or the user has given them up. */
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

/** @param {string} peerId */
export const removePeer = (peerId) => request(`peer/${encodeURIComponent(peerId)}/remove`);

/** @param {boolean} on */
export const record = (on) => request(`recording/${on ? "start" : "stop"}`);
