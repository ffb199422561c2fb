// What the server websocket tells: notifications, newest first.
import { $, el } from "./dom.js";
import { clock, short } from "./format.js";
import { nameOf } from "./roomnames.js";

const most = 100;

export function note(what, room, who) {
  $("events").prepend(el("li", { title: `${room} ${who}`.trim() },
    el("time", { className: "dim" }, clock(Date.now(), true)),
    el("span", {}, what, el("span", { className: "id" }, ` ${short(nameOf(room))}${who && ` · ${short(who)}`}`))));
  while ($("events").children.length > most) $("events").lastChild.remove();
}

// linked shows how the server websocket is.
export function linked(state) {
  if ($("link").textContent === "live" && state !== "live") note("connection lost: notifications are missing until it is back.", "", "");
  $("link").textContent = state;
  $("link").className = state === "live" ? "good" : "bad";
}
