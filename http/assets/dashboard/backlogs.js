// The webhook receivers that fail or are slow.
import { $, el } from "./dom.js";
import { clock, count, roughly, whole } from "./format.js";
import { nameOf } from "./roomnames.js";
import { control, may, request } from "./session.js";
import { action, fill, guarded, say } from "./view.js";

export function showBacklogs({ backlogs = [] }, refresh) {
  $("backlogs-section").hidden = !backlogs.length;
  fill($("backlogs"), backlogs.map((b) => backlog(b, refresh)));
}

function backlog({ receiver, nodes, waiting, setAside, oldestSeconds, lastError, failedAt, rooms = [] }, refresh) {
  const where = nodes[0] ? ` on ${nodes.join(", ")}` : "";
  const unlisted = waiting - rooms.reduce((sum, room) => sum + room.waiting, 0);
  const roomItem = (room) => el("li", { className: "row" },
    el("span", {}, "Room ", el("span", { className: "id" }, nameOf(room.roomId)), `: ${count(room.waiting, "webhook")}`),
    giveUpButton("Give up", { receiver, roomId: room.roomId }, refresh));

  return el("li", {},
    el("div", { className: "row" }, el("b", {}, receiver), may.change ? retryButton(receiver, refresh) : ""),
    el("p", {}, `${count(waiting, "webhook")} waiting${where}, the oldest for ${roughly(oldestSeconds)}.`),
    setAside ? el("p", {}, `The receiver refuses ${whole(setAside)} of them while it accepts others.`) : "",
    el("p", { className: lastError ? "bad" : "dim" }, lastError ? `Last error at ${clock(failedAt, true)}: ${lastError}` : "No attempt has failed: the receiver is slow."),
    el("ul", { className: "peers" }, ...rooms.map(roomItem)),
    unlisted > 0 ? el("p", { className: "dim" }, `Other rooms: ${count(unlisted, "webhook")}`) : "",
    rooms.length > 1 || unlisted > 0 ? el("p", {}, giveUpButton("Give up all", { receiver }, refresh)) : "");
}

const notOn = (missingNodes) => missingNodes.map((m) => `Not on ${m.node}: ${m.reason}. Press the button again when it is back.`);

function giveUpButton(label, which, refresh) {
  const what = `the webhooks ${which.roomId ? `of the room ${nameOf(which.roomId)}` : "of all rooms"} that wait for ${which.receiver}`;
  const button = control(`give up ${which.receiver} ${which.roomId}`, label, () => guarded(async () => {
    if (!confirm(`Give up ${what}? It will never get them. Later ones are sent as usual.`)) return;
    const { waiting, missingNodes } = await request("POST", "/webhooks/give_up", which);
    say([`Gave up ${count(waiting, "webhook")} to ${which.receiver}.`, ...notOn(missingNodes)].join(" "));
    await refresh();
  }), "bad small");
  return button && Object.assign(button, { ariaLabel: `${label}: ${what}` });
}

function retryButton(receiver, refresh) {
  const button = action(`retry ${receiver}`, "Retry now", () => guarded(async () => {
    const { waiting, missingNodes } = await request("POST", "/webhooks/retry", { receiver });
    say([`Retrying ${count(waiting, "webhook")} to ${receiver}.`, ...notOn(missingNodes)].join(" "));
    await refresh();
  }), "small");
  button.ariaLabel = `Retry now: ${receiver}`;
  return button;
}
