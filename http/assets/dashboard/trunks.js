// What crosses between nodes, where rooms span them.
import { $, el } from "./dom.js";
import { delay, rate } from "./format.js";
import { fill, mark } from "./view.js";

const names = { audio: "audio", l: "small video", m: "medium video", h: "large video" };
let before = new Map(); // "from → to" → {bytes, at}

// Of two such nodes, each answers for the rooms of the other, also after its death.
export const shareRooms = (from, to) => before.has(`${from} → ${to}`);

export function showTrunks({ trunks = [] }) {
  const at = performance.now() / 1000;
  const now = new Map(trunks.map((t) => [`${t.from} → ${t.to}`, { ...t, at }]));
  $("trunks-section").hidden = !trunks.length;
  const news = [...now].filter(([, t]) => t.state !== "up" || Object.keys(t.sending).length);
  fill($("trunks"), news.length ? news.map(([name, t]) => el("li", {}, `${name}: `, ...describe(t, before.get(name)))) : [el("li", { className: "dim" }, "Nothing at present.")]);
  before = now;
}

function describe(t, earlier) {
  if (t.state !== "up") return [mark("bad", "no trunk"), ` ${t.reason}`];
  const parts = Object.entries(t.sending).map(([kind, n]) => `${n} × ${names[kind] ?? kind}`);
  if (earlier?.bytesSent <= t.bytesSent) parts.push(rate((8 * (t.bytesSent - earlier.bytesSent)) / (t.at - earlier.at)));
  return [[...parts, `round trip ${delay(t.roundTrip)}`].join(", ")];
}
