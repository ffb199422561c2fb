// @ts-check
// The links and tokens that this browser remembers. Each room has one entry, so that all of them can be deleted together.
// The tab has an entry too, because two tabs with one link are two peers.
import { browserStorage, tabStorage } from "./storage.js";

/** @typedef {typeof tabStorage} Store */
/** @typedef {{token: string, peer_websocket_url: string, peer: {id: string}, issued?: number, leftAs?: string, leftMuted?: boolean}} Peer */

/**
 * @typedef {object} Visit What has come from one invitation.
 * @property {string} invitation
 * @property {string} room
 * @property {string[]} guestLinks that have replaced this host's invitation in the address bar
 * @property {string} [renewed] the host's invitation after it has revoked the links
 * @property {Peer} [peer]
 * @property {boolean} [shared] in a tab: the browser has stored the visit too
 */

const PREFIX = "call room-1 ";
const UNKNOWN_ROOM = ""; // of a visit from the loose keys, until its link is opened
const LOOSE_KEY = /^call (?:(host|renewed|room|chat) )?([\w.=-]{20,})$/;

let closed = false; // a response that arrives after forgetRoom must store nothing

/** @type {(store: Store, room: string) => Visit[]} The latest comes first. */
const read = (store, room) => JSON.parse(store.get(PREFIX + room) ?? "[]");

/** @type {(store: Store, room: string, visits: Visit[]) => boolean} */
const write = (store, room, visits) => store.set(PREFIX + room, visits.length ? JSON.stringify(visits) : null);

/** @param {Store} store */
function allVisits(store) {
  const rooms = store.keys().filter((key) => key.startsWith(PREFIX)).map((key) => key.slice(PREFIX.length));
  return rooms.sort().reverse().flatMap((room) => read(store, room)); // the unknown room has the oldest
}

/** @type {(store: Store, invitation: string) => Visit | undefined} */
export const findVisit = (store, invitation) => allVisits(store).find((visit) => visit.invitation === invitation);

/** @type {(store: Store, room: string, invitation: string) => Visit[]} */
const otherVisits = (store, room, invitation) => read(store, room).filter((visit) => visit.invitation !== invitation);

/**
 * @param {Store} store
 * @param {string} invitation
 * @param {Partial<Visit>} change Its guestLinks are added to the earlier ones.
 */
function update(store, invitation, change) {
  const before = findVisit(store, invitation);
  const room = change.room || before?.room || UNKNOWN_ROOM;
  const guestLinks = [...new Set([...(before?.guestLinks ?? []), ...(change.guestLinks ?? [])])];

  const saved = write(store, room, [{ ...before, ...change, invitation, room, guestLinks }, ...otherVisits(store, room, invitation)]);
  if (saved && before && before.room !== room) write(store, before.room, otherVisits(store, before.room, invitation));
  return saved;
}

/**
 * Whether another tab has had the browser forget this visit.
 * @param {Visit} [own]
 */
const isForgotten = (own) => Boolean(own?.shared && !findVisit(browserStorage, own.invitation));

/**
 * @param {string} invitation
 * @param {Partial<Visit>} change
 */
export function remember(invitation, change) {
  if (closed) return;
  const shared = isForgotten(findVisit(tabStorage, invitation)) || update(browserStorage, invitation, change);
  update(tabStorage, invitation, { ...change, shared });
}

/** @param {string} invitation */
export const dropLastPeer = (invitation) => update(browserStorage, invitation, { peer: undefined });

/**
 * The host's invitation that a guests' link stands for in this browser.
 * @param {string} link
 */
export const hostInvitationOf = (link) => [tabStorage, browserStorage].flatMap(allVisits).find(({ guestLinks }) => guestLinks.includes(link))?.invitation;

/**
 * A visit of an unknown room stays only if the server places it in another room.
 * @param {string} room
 * @param {(visit: Visit) => Promise<string>} roomOf
 */
export async function forgetRoom(room, roomOf) {
  const unplaced = read(browserStorage, UNKNOWN_ROOM);
  closed = true;
  for (const store of [tabStorage, browserStorage]) {
    write(store, room, []);
    write(store, UNKNOWN_ROOM, []);
  }

  await Promise.all(unplaced.map(async (visit) => {
    const found = await roomOf(visit).catch(() => room);
    if (found !== room) update(browserStorage, visit.invitation, { ...visit, room: found });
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

gatherLooseKeys(browserStorage);
gatherLooseKeys(tabStorage);
for (const { room, invitation } of allVisits(tabStorage).filter(isForgotten)) write(tabStorage, room, otherVisits(tabStorage, room, invitation));
