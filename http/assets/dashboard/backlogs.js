// The webhook receivers that fail or are slow.
import { $, el } from "./dom.js";
import { clock, count, roughly, whole } from "./format.js";
import { request } from "./session.js";
import { action, fill, guarded, say } from "./view.js";

export function showBacklogs({ backlogs = [] }, refresh) {
  $("backlogs-section").hidden = !backlogs.length;
  fill($("backlogs"), backlogs.map((b) => backlog(b, refresh)));
}

function backlog({ receiver, nodes, waiting, setAside, oldestSeconds, lastError, failedAt }, refresh) {
  const where = nodes[0] ? ` on ${nodes.join(", ")}` : "";
  return el("li", {},
    el("div", { className: "row" }, el("b", {}, receiver), retryButton(receiver, refresh)),
    el("p", {}, `${count(waiting, "webhook")} waiting${where}, the oldest for ${roughly(oldestSeconds)}.`),
    setAside ? el("p", {}, `The receiver refuses ${whole(setAside)} of them while it accepts others.`) : "",
    el("p", { className: lastError ? "bad" : "dim" }, lastError ? `Last error at ${clock(failedAt, true)}: ${lastError}` : "No attempt has failed: the receiver is slow."));
}

function retryButton(receiver, refresh) {
  const button = action(`retry ${receiver}`, "Retry now", () => guarded(async () => {
    const { waiting, missingNodes } = await request("POST", "/webhooks/retry", { receiver });
    say([`Retrying ${count(waiting, "webhook")} to ${receiver}.`, ...missingNodes.map((m) => `Not on ${m.node}: ${m.reason}. Press the button again when it is back.`)].join(" "));
    await refresh();
  }), "small");
  button.ariaLabel = `Retry now: ${receiver}`;
  return button;
}
