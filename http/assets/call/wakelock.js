// @ts-check
// Keeps the screen on in a call and in the waiting room. A phone that plays no video would lock otherwise.
import { call } from "./session.js";

/** @type {WakeLockSentinel | undefined} */
let lock;
let requesting = false;

const wanted = () => call.state.status !== "disconnected" && !document.hidden;

async function update() {
  if (!navigator.wakeLock || requesting) return;
  if (wanted() && (!lock || lock.released)) {
    requesting = true;
    lock = await navigator.wakeLock.request("screen").catch((error) => void console.info(`Fjord: the screen may lock: ${error}`));
    requesting = false;
  }
  if (wanted()) return;
  void lock?.release();
  lock = undefined;
}

export function startWakeLock() {
  call.on("stateChanged", update);
  // Browsers release the lock of a hidden page, and Safari may grant one only after a tap.
  for (const event of ["visibilitychange", "click"]) document.addEventListener(event, update);
}
