// The peers of all nodes, those with the worst connection first.
import { $, el } from "./dom.js";
import { delay, rate, share, short, unknown } from "./format.js";
import { pager } from "./pager.js";
import { request } from "./session.js";
import { fill, mark, peerName, qualityMark, showMissing } from "./view.js";

const sizes = { l: "small", m: "medium", h: "large" };
const paths = { udp: "UDP", tcp: "TCP", tls: "TLS" };

// The columns: a heading, and what stands below it. Peers send what the node counts as in.
const columns = [
  ["Quality", (p) => [p.noMedia ? mark("bad", "no media") : qualityMark(p.quality), p.why ? el("div", { className: "why" }, p.why) : ""]],
  ["Peer", (p) => [p.name ? el("span", { title: p.peer }, peerName(p.name, p.verified)) : el("span", { className: "id", title: p.peer }, short(p.peer)), el("div", { className: "dim" }, "room ", el("span", { className: "id", title: p.room }, short(p.roomName ?? p.room)), p.node && ` on ${p.node}`)]],
  ["Sends", (p) => [rate(p.bitsIn)]],
  ["Loss", (p) => [share(p.lossIn)]],
  ["Receives", (p) => [rate(p.bitsOut)]],
  ["Loss", (p) => [share(p.lossOut)]],
  ["Round trip", (p) => [delay(p.roundTrip)]],
  ["Jitter", (p) => [delay(p.jitter)]],
  ["Layers", (p) => [layers(p.layers)]],
  ["Path", (p) => [paths[p.path] ?? unknown]],
];

// layers are how many pictures of each size a peer gets.
function layers(counts) {
  const known = Object.entries(counts ?? {}).filter(([, n]) => n);
  return known.map(([name, n]) => `${n} ${sizes[name] ?? name}`).join(", ") || unknown;
}

const pages = pager("peers-pages", 25, refreshPeers);

export async function refreshPeers() {
  const { total, peers, missingNodes } = await request("GET", `/cluster/peers?limit=${pages.limit}&offset=${pages.offset}`);
  pages.show(total);
  showMissing("peers-missing", "Peers", missingNodes);
  $("peers-none").textContent = `${missingNodes.length ? "The remaining nodes have no peers." : "No peers."} New ones appear within 20 seconds.`;
  $("peers-none").hidden = total > 0;
  $("peers-table").hidden = !total;
  // With explicit roles it stays a table for screen readers where it is shown as cards.
  const cells = (p) => columns.map(([heading, content]) => {
    const cell = el("td", { role: "cell" }, ...content(p));
    cell.dataset.heading = heading;
    return cell;
  });
  fill($("peers"), peers.map((p) => el("tr", { role: "row" }, ...cells(p))));
}

export function startPeers() {
  $("peers-head").replaceChildren(...columns.map(([heading]) => el("th", { role: "columnheader", scope: "col" }, heading)));
}
