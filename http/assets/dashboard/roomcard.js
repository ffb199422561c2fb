// The card of a room: its peers with their tracks, and what can be done with it.
import { componentItem } from "./components.js";
import { el } from "./dom.js";
import { short } from "./format.js";
import { peerTable } from "./peertable.js";
import { rateText } from "./rates.js";
import { nameOf } from "./roomnames.js";
import { control, may } from "./session.js";
import { fill, mark, peerName, qualityMark, unfold } from "./view.js";

const most = 8; // a room with more peers gets a table

// The cards with a table, by place and room. They outlast a refresh, which would interrupt typing in the search field.
const large = new Map();

function largeCard(key, id, above, rows, below) {
  if (!large.has(key)) {
    const table = peerTable(nameOf(id), ["Peer", "Tracks", "Permissions", ...(may.change ? ["Actions"] : [])]);
    large.set(key, { table, item: el("li", { className: "large" }, el("div"), table.element, el("div")) });
  }
  const { table, item } = large.get(key);
  fill(item.firstElementChild, above);
  table.update(rows);
  fill(item.lastElementChild, below);
  return item;
}

// forgetCards releases the tables that are no longer on the page.
export function forgetCards() {
  for (const [key, { item }] of large) if (!item.isConnected) large.delete(key);
}

export function roomCard(place, room, { join, invite, streamKey, add, watch, change, message, removePeer, removeComponent, removeRoom }) {
  const peers = room.peers.map((p) => ({
    names: [shorten(p.attributes?.name), p.identity, shorten(p.metadata?.name), p.id, p.node],
    cells: () => peerCells(room, p, { change, message, removePeer }),
  }));
  const list = (items) => el("ul", { className: "peers" }, ...items);
  const above = [
    el("h3", { className: "id", title: room.id }, nameOf(room.id)),
    el("div", { className: "dim" }, [place && `on ${place}`, room.config.videoCodec].filter(Boolean).join(", ")),
    ...(room.worst ? [el("div", { className: "quality" }, "Worst connection: ", qualityMark(room.worst.quality), " ", el("span", { className: "dim" }, room.worst.why))] : []),
    ...(room.locked || room.waitingRoom ? [el("div", {}, mark("warn", room.locked ? "locked: new guests are refused" : "waiting room is on"))] : []),
  ];
  const below = [
    room.components.length ? list(room.components.map((c) => componentItem(c, { remove: (name) => removeComponent(c.id, name), watch }))) : "",
    el("div", { className: "row" },
      control(`invite ${room.id}`, "Invite", invite),
      control(`join ${room.id}`, "Add a peer here", join),
      control(`add ${room.id}`, may.seeServer ? "Add a camera or a stream" : "Add a stream", add),
      control(`key ${room.id}`, "Make a stream key", streamKey),
      peers.length ? control(`message ${room.id}`, "Message to all", () => message()) : "",
      control(`end ${room.id}`, "End the room", removeRoom, "bad")),
  ].filter(Boolean);
  if (peers.length > most) return largeCard(`${place} ${room.id}`, room.id, above, peers, below);
  const item = ([name, tracks, more, remove = []]) => el("li", {}, el("div", { className: "row" }, ...name, ...remove), ...tracks, ...more);
  return el("li", {}, ...above, peers.length ? list(peers.map(({ cells }) => item(cells()))) : el("p", { className: "dim" }, may.change ? "No peers. Press “Invite” for a link." : "No peers."), ...below);
}

// Permissions: the name in REST, the default, and the label.
const permissions = [
  ["publishAudio", true, "speak"], ["publishVideo", true, "use a camera"], ["publishScreen", true, "share a screen"],
  ["subscribe", true, "see and hear the others"], ["sendMessages", false, "send messages"],
];

const shorten = (name) => (typeof name === "string" ? [...name.trim()].slice(0, 40).join("") : "");

function peerCells(room, p, { change, message, removePeer }) {
  const verified = shorten(p.attributes?.name) || shorten(p.identity);
  const name = verified || (shorten(p.metadata?.name).includes(short(p.id)) ? "" : shorten(p.metadata?.name));
  const target = name ? `“${name}” (${short(p.id)})` : `the peer ${short(p.id)}`;
  const track = (t) => {
    const muted = t.mutedBy === "server";
    const state = t.mutedBy ? mark("dim", muted ? "muted by the host" : "muted") : t.speaking ? mark("good", "speaks") : "";
    return el("div", { className: "row" },
      el("span", { className: "dim" }, t.type, rateText(room.id, p.id, t.id), " ", state),
      control(`mute ${p.id} ${t.id}`, `${muted ? "Unmute" : "Mute"} ${t.type}`, () => change(p.id, { muted: !muted }, t.id), "small"));
  };
  const permission = ([key, usual, label]) => {
    const allowed = p.permissions?.[key] ?? usual;
    return el("div", { className: "row" }, el("span", {}, `${allowed ? "may" : "may not"} ${label}`),
      control(`${key} ${p.id}`, allowed ? "Forbid" : "Allow", () => change(p.id, { permissions: { [key]: !allowed } }), "small"));
  };
  return [
    [el("span", { title: p.id }, name && peerName(name, verified), name && " ", el("span", { className: name ? "id dim" : "id" }, short(p.id)), " ", el("span", { className: p.status === "connected" ? "good" : "dim" }, p.status), p.hidden ? ", hidden viewer" : "", p.node && ` on ${p.node}`)],
    p.tracks.length ? p.tracks.map(track) : [el("div", { className: "dim" }, "no tracks")],
    [unfold(`moderate ${p.id}`, may.change ? "Permissions and messages" : "Permissions", ...permissions.filter(([key]) => !p.hidden || !key.startsWith("publish")).map(permission),
      el("div", { className: "row" },
        control(`message ${p.id}`, "Send a message", () => message(p.id), "small"),
        control(`reason ${p.id}`, "Remove with a reason", () => removePeer(p.id, target, true), "bad small")))],
    ...(may.change ? [[control(`peer ${p.id}`, "Remove", () => removePeer(p.id, target), "bad small")]] : []),
  ];
}
