// @ts-check
// The quality of this participant's connection, and its report to the others.
import { byId, setSymbol } from "./elements.js";
import { call, self } from "./session.js";
import { locale, t } from "./texts.js";

const PERIOD_MS = 3000;
const labels = { good: t("connectionGood"), fair: t("connectionFair"), bad: t("connectionBad"), unknown: t("connectionUnknown") };

/** @typedef {import("./fjord.js").Quality["level"]} Level */

/** @type {Level} */
export let ownLevel = "unknown";
let repeats = 0;

const rateOf = (kbps = 0) => kbps.toLocaleString(locale, { style: "unit", unit: "kilobit-per-second", maximumFractionDigits: 0 });

/**
 * @param {HTMLElement} element
 * @param {Level} level
 */
export function drawLevel(element, level) {
  if (element.dataset.level === level) return;
  setSymbol(element, level, labels[level]);
  element.dataset.level = level;
}

/** A report goes to the whole room, so only a publisher sends one, and only for trouble that lasts. */
function report() {
  const publishes = [...(call.getLocalEndpoint()?.tracks.values() ?? [])].some(({ mutedBy }) => !mutedBy);
  const connection = publishes && (ownLevel === "fair" || ownLevel === "bad") ? ownLevel : undefined;
  if (!repeats || connection === self.connection || call.state.status !== "connected") return;
  self.connection = connection;
  call.updatePeerMetadata({ ...self });
}

/** @param {() => void} changed */
export function startConnectionIndicator(changed) {
  const draw = (/** @type {Level} */ level) => {
    repeats = level === ownLevel ? repeats + 1 : 0;
    ownLevel = level;
    drawLevel(byId("connection"), level);
    if (!repeats) changed();
  };
  draw("unknown");
  call.on("stateChanged", ({ status }) => draw(status === "reconnecting" ? "bad" : "unknown"));
  setInterval(async () => {
    if (call.state.status !== "connected") return;
    const quality = await call.getQuality().catch(() => undefined); // the connection was replaced meanwhile
    if (!quality) return;
    draw(quality.level);
    byId("connection").title = `${labels[quality.level]} ↑ ${rateOf(quality.sendKbps)} ↓ ${rateOf(quality.receiveKbps)}`;
    report();
  }, PERIOD_MS);
}
