// @ts-check
// The links, tokens and visits that this browser remembers. Each room has one key, so that all of them can be deleted together.
// The tab has such keys too, because two tabs with one link are two peers.
import { browserStorage, tabStorage } from "./storage.js";

/** @typedef {typeof tabStorage} Store */

/**
 * @typedef {object} Peer The response to POST /call/join, and what the page has learned since.
 * @property {string} token
 * @property {string} peer_websocket_url
 * @property {{id: string}} peer
 * @property {string} name that the token has in it, and that hosts see while it waits
 * @property {number} [issued]
 * @property {boolean} [muted] by a host
 * @property {boolean} [denied]
 */

/**
 * @typedef {object} Visit One user's stay, as visit.js describes it.
 * @property {boolean} [joinsMuted] until it has entered, because a host has muted the browser's last guest
 * @property {string} name
 * @property {number} since
 * @property {number} [lastEnd] names the meeting that it has entered
 */

/**
 * @typedef {object} Entry What has come from one invitation. The format is call-storage-3 of docs/develop/formats.md.
 * @property {string} invitation
 * @property {string} room
 * @property {string[]} guestLinks that have replaced this host's invitation in the address bar
 * @property {string} [renewed] the host's invitation after it has revoked the links
 * @property {Visit} [visit] that has not ended
 * @property {Peer} [peer] of that visit, or left by an earlier one
 * @property {{id: string, at: number}[]} [ended] visits, of which a restored or duplicated tab may have a copy
 * @property {boolean} [shared] in a tab: the browser has stored the entry too
 */

/** What others receive for a guest without a name. Each page shows it in its own language. */
export const NO_NAME = "Guest";

/** In the tab, it has the text of the name's field. In the browser, it has a name that its user has asked to keep. */
export const NAME_KEY = "call name";

const PREFIX = "call room-1 ";
const UNKNOWN_ROOM = ""; // of an entry from the loose keys, until its link is opened
const LOOSE_KEY = /^call (?:(host|renewed|room|chat) )?([\w.=-]{20,})$/;
const TOKEN_MS = 24 * 60 * 60 * 1000; // for which a peer token can start a session

let closed = false; // a response that arrives after forgetRoom must store nothing

/** @param {string | null} text of the name's field */
export const nameFrom = (text) => text?.trim() || NO_NAME;

/** @type {(store: Store, room: string) => Entry[]} The latest comes first. */
const read = (store, room) => JSON.parse(store.get(PREFIX + room) ?? "[]");

/** @type {(store: Store, room: string, entries: Entry[]) => boolean} */
const write = (store, room, entries) => store.set(PREFIX + room, entries.length ? JSON.stringify(entries) : null);

/** @param {Store} store */
const roomsOf = (store) => store.keys().filter((key) => key.startsWith(PREFIX)).map((key) => key.slice(PREFIX.length));

/** @param {Store} store */
const allEntries = (store) => roomsOf(store).sort().reverse().flatMap((room) => read(store, room)); // the unknown room has the oldest

/** @type {(store: Store, invitation: string) => Entry | undefined} */
export const findEntry = (store, invitation) => allEntries(store).find((entry) => entry.invitation === invitation);

/** @type {(store: Store, room: string, invitation: string) => Entry[]} */
const otherEntries = (store, room, invitation) => read(store, room).filter((entry) => entry.invitation !== invitation);

/**
 * @param {Store} store
 * @param {string} invitation
 * @param {Partial<Entry>} change Its guestLinks are added to the earlier ones.
 */
function update(store, invitation, change) {
  const before = findEntry(store, invitation);
  const room = change.room || before?.room || UNKNOWN_ROOM;
  const guestLinks = [...new Set([...(before?.guestLinks ?? []), ...(change.guestLinks ?? [])])];

  const saved = write(store, room, [{ ...before, ...change, invitation, room, guestLinks }, ...otherEntries(store, room, invitation)]);
  if (saved && before && before.room !== room) write(store, before.room, otherEntries(store, before.room, invitation));
  return saved;
}

/**
 * Whether another tab has had the browser forget this entry.
 * @param {Entry} [own]
 */
const isForgotten = (own) => Boolean(own?.shared && !findEntry(browserStorage, own.invitation));

/**
 * @param {string} invitation
 * @param {Partial<Entry>} inTab
 * @param {Partial<Entry>} inBrowser
 */
export function remember(invitation, inTab, inBrowser) {
  if (closed) return;
  const shared = isForgotten(findEntry(tabStorage, invitation)) || update(browserStorage, invitation, inBrowser);
  update(tabStorage, invitation, { ...inTab, shared });
}

/**
 * The host's invitation that a guests' link stands for in this browser.
 * @param {string} link
 */
export const hostInvitationOf = (link) => [tabStorage, browserStorage].flatMap(allEntries).find(({ guestLinks }) => guestLinks.includes(link))?.invitation;

/**
 * An entry of an unknown room stays only if the server places it in another room.
 * @param {string} room
 * @param {(entry: Entry) => Promise<string>} roomOf
 */
export async function forgetRoom(room, roomOf) {
  const unplaced = read(browserStorage, UNKNOWN_ROOM);
  closed = true;
  for (const store of [tabStorage, browserStorage]) {
    write(store, room, []);
    write(store, UNKNOWN_ROOM, []);
  }

  await Promise.all(unplaced.map(async (entry) => {
    const found = await roomOf(entry).catch(() => room);
    if (found !== room) update(browserStorage, entry.invitation, { ...entry, room: found });
  }));
}

/**
 * The end of an invitation tells it from others, but opens nothing.
 * @param {string} invitation
 */
export const chatKeyOf = (invitation) => `call chat ${invitation.slice(-8)}`;

/**
 * Releases up to 0.8.0 had a key for each value, which was named after a link.
 * @param {Store} store
 */
function gatherLooseKeys(store) {
  const origin = store === tabStorage ? { shared: true } : {};
  for (const key of store.keys()) {
    const [, kind, link] = LOOSE_KEY.exec(key) ?? [];
    const value = store.get(key);
    if (!link || !value) continue;

    store.set(key, null);
    if (kind === "chat") store.set(chatKeyOf(link), value);
    else if (kind === "host") update(store, value, { ...origin, guestLinks: [link] });
    else if (kind) update(store, link, { ...origin, [kind]: value });
    else update(store, link, { ...origin, peer: JSON.parse(value) });
  }
}

/**
 * Releases up to 0.10.0 stored only a peer, with `leftAs` once its visit had ended. The name had a key of its own.
 * @param {Store} store
 * @param {Entry & {peer?: {leftAs?: string, leftMuted?: boolean}}} entry
 * @returns {Entry}
 */
function withVisit(store, entry) {
  if (!entry.peer) return entry;
  const { leftAs, leftMuted, ...peer } = entry.peer;
  if (peer.name && !leftAs) return entry;

  const name = leftAs ?? nameFrom(store.get(NAME_KEY));
  return { ...entry, peer: { ...peer, name, muted: leftMuted }, visit: leftAs ? undefined : { name, since: peer.issued ?? 0 } };
}

/**
 * A closed tab's visit ends with its token at the latest, also if its link is never opened again.
 * @param {Store} store
 * @param {Entry} entry
 * @returns {Entry}
 */
function withoutExpired(store, entry) {
  const isRecent = (at = 0) => Date.now() - at < TOKEN_MS;
  const ended = entry.ended?.filter(({ at }) => isRecent(at));
  const keepsVisit = store === tabStorage || isRecent(entry.peer?.issued);
  return keepsVisit ? { ...entry, ended } : { ...entry, ended, visit: undefined, peer: undefined };
}

for (const store of [browserStorage, tabStorage]) {
  gatherLooseKeys(store);
  for (const room of roomsOf(store)) {
    const entries = read(store, room).map((entry) => withoutExpired(store, withVisit(store, entry)));
    if (JSON.stringify(entries) !== store.get(PREFIX + room)) write(store, room, entries); // a needless write could undo another tab's
  }
}

for (const { room, invitation } of allEntries(tabStorage).filter(isForgotten)) {
  write(tabStorage, room, otherEntries(tabStorage, room, invitation));
  tabStorage.set(chatKeyOf(invitation), null);
}
