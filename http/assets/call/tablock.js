// @ts-check
// Tells the browser's other tabs which peer this one uses. Without HTTPS there are no locks, and the server refuses a second tab instead.

/** @typedef {import("./remembered.js").Peer} Peer */

/** @type {{name: string, release: () => void} | undefined} */
let held;

/** @param {Peer} peer */
const lockOf = ({ peer }) => `call ${peer.id}`;

/** Lets another tab take over this tab's peer. */
export function releasePeer() {
  held?.release();
  held = undefined;
}

/**
 * Holds a lock until the next peer, `releasePeer` or the end of the tab.
 * @param {Peer} peer
 * @returns {Promise<unknown>} settles once the browser has decided
 */
export function holdPeer(peer) {
  const name = lockOf(peer);
  if (held?.name === name) return Promise.resolve();
  releasePeer();

  return new Promise((decided) => {
    const request = navigator.locks?.request(name, { ifAvailable: true }, (lock) => {
      const kept = lock && new Promise((done) => (held = { name, release: () => done(undefined) }));
      decided(undefined);
      return kept;
    });
    Promise.resolve(request).then(decided, decided);
  });
}

/** @param {Peer} [peer] */
export async function isInOtherTab(peer) {
  if (!peer || held?.name === lockOf(peer)) return false;

  const locks = await navigator.locks?.query().catch(() => undefined); // a browser that blocks storage refuses
  return Boolean(locks?.held?.some(({ name }) => name === lockOf(peer)));
}
