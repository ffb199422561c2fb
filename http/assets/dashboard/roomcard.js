// The card of a room: its peers with their tracks, and what can be done with it.
import { componentItem } from "./components.js";
import { el } from "./dom.js";
import { short } from "./format.js";
import { rateText } from "./rates.js";
import { action, mark, peerName, unfold } from "./view.js";

const most = 8; // peers that are shown without a click

export function roomCard(place, room, { join, invite, add, watch, change, message, removePeer, removeComponent, removeRoom }) {
  const peers = room.peers.map((p) => peer(room, p, { change, message, removePeer }));
  const list = (items) => el("ul", { className: "peers" }, ...items);
  return el("li", {},
    el("h3", { className: "id" }, room.id),
    el("div", { className: "dim" }, place && `on ${place}`, room.config.videoCodec ? `, ${room.config.videoCodec}` : ""),
    peers.length ? list(peers.slice(0, most)) : el("p", { className: "dim" }, "No peers."),
    room.components.length ? list(room.components.map((c) => componentItem(c, { remove: () => removeComponent(c.id), watch }))) : "",
    peers.length > most ? unfold(`more ${room.id}`, `${peers.length - most} more`, list(peers.slice(most))) : "",
    el("div", { className: "row" },
      action(`invite ${room.id}`, "Invite", invite),
      action(`join ${room.id}`, "Add a peer here", join),
      action(`add ${room.id}`, "Add a camera or a stream", add),
      peers.length ? action(`message ${room.id}`, "Message to all", () => message()) : "",
      action(`end ${room.id}`, "End the room", removeRoom, "bad")));
}

// Permissions: the name in REST, the default, and the label.
const permissions = [
  ["publishAudio", true, "speak"], ["publishVideo", true, "use a camera"], ["publishScreen", true, "share a screen"],
  ["subscribe", true, "see and hear the others"], ["sendMessages", false, "send messages"],
];

const shorten = (name) => (typeof name === "string" ? [...name.trim()].slice(0, 40).join("") : "");

function peer(room, p, { change, message, removePeer }) {
  const verified = shorten(p.attributes?.name) || shorten(p.identity);
  const name = verified || (shorten(p.metadata?.name).includes(short(p.id)) ? "" : shorten(p.metadata?.name));
  const track = (t) => {
    const muted = t.mutedBy === "server";
    const state = t.mutedBy ? mark("warn", muted ? "muted by the host" : "muted") : t.speaking ? mark("good", "speaks") : "";
    return el("div", { className: "row" },
      el("span", { className: "dim" }, t.type, rateText(room.id, p.id, t.id), " ", state),
      action(`mute ${p.id} ${t.id}`, `${muted ? "Unmute" : "Mute"} ${t.type}`, () => change(p.id, { muted: !muted }, t.id), "small"));
  };
  const permission = ([key, usual, label]) => {
    const may = p.permissions?.[key] ?? usual;
    return el("div", { className: "row" }, el("span", {}, `${may ? "may" : "may not"} ${label}`),
      action(`${key} ${p.id}`, may ? "Forbid" : "Allow", () => change(p.id, { permissions: { [key]: !may } }), "small"));
  };
  return el("li", {},
    el("div", { className: "row" },
      el("span", { title: p.id }, name && peerName(name, verified), name && " ", el("span", { className: name ? "id dim" : "id" }, short(p.id)), " ", el("span", { className: p.status === "connected" ? "good" : "dim" }, p.status), p.hidden ? ", hidden viewer" : "", p.node && ` on ${p.node}`),
      action(`peer ${p.id}`, "Remove", () => removePeer(p.id), "bad small")),
    ...(p.tracks.length ? p.tracks.map(track) : [el("div", { className: "dim" }, "no tracks")]),
    unfold(`moderate ${p.id}`, "Permissions and messages", ...permissions.filter(([key]) => !p.hidden || !key.startsWith("publish")).map(permission),
      el("div", { className: "row" },
        action(`message ${p.id}`, "Send a message", () => message(p.id), "small"),
        action(`reason ${p.id}`, "Remove with a reason", () => removePeer(p.id, true), "bad small"))));
}
