// @ts-check
// The connection indicator.
import { byId, setSymbol } from "./elements.js";
import { call } from "./session.js";

const PERIOD_MS = 3000;
const labels = { good: "Connection: good", fair: "Connection: fair", bad: "Connection: poor", unknown: "Connection: not measured yet" };

/** @param {import("./fjord.js").Quality["level"]} level */
function draw(level) {
  setSymbol(byId("connection"), level, labels[level]);
  byId("connection").dataset.level = level;
}

export function startConnectionIndicator() {
  draw("unknown");
  call.on("stateChanged", ({ status }) => draw(status === "reconnecting" ? "bad" : "unknown"));
  setInterval(async () => {
    if (call.state.status !== "connected" || document.hidden) return;
    const quality = await call.getQuality().catch(() => undefined); // the connection was replaced meanwhile
    if (!quality) return;
    draw(quality.level);
    byId("connection").title = quality.text;
  }, PERIOD_MS);
}
