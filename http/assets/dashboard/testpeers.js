// Peers in this page: they send a test picture or the camera, and show what they get.
import { $, el } from "./dom.js";
import { Call } from "./fjord.js";
import { short } from "./format.js";
import { noCamera, startDevices, startTestPicture } from "./media.js";
import { invite } from "./invite.js";
import { request } from "./session.js";
import { action, guarded, say } from "./view.js";

const groups = new Map(); // a room's id → the list of its peers in this page

// join puts a peer into a room {id, path, place}, and shows it.
export function join(room) {
  location.hash = "test-peers";
  return guarded(() => enter(room));
}

// enter has the picture first: without a camera nobody is left in the room.
async function enter(room) {
  let label = "a peer";
  const call = new Call({ adaptive: false }); // it is traffic to look at in the other parts of the page
  call.camera.constraints = { video: { width: 640, height: 360 } };
  if ($("source").value === "camera") await startDevices(call);
  else startTestPicture(call, () => label);
  const end = () => call.removeAllListeners().leave();
  try {
    const added = await request("POST", `${room.path}/peer`, { type: "webrtc" });
    label = `peer ${short(added.peer.id)}`;
    await call.join(added.peer_websocket_url, added.token, { name: label });
  } catch (e) {
    end();
    throw e.remedy ? new Error(e) : e;
  }
  show(room, call, label, end);
}

function show(room, call, label, end) {
  const videos = el("div", { className: "videos" });
  const state = el("span", { role: "status" }, "joined");
  const traffic = el("span");
  const card = el("li", {}, el("h4", {}, label), videos, el("div", { className: "dim" }, state, traffic),
    el("div", { className: "row" }, action(`leave ${label}`, "Leave", call.leave)));
  groupOf(room).append(card);
  const hide = call.show(videos);
  const timer = setInterval(async () => {
    const { sendKbps, receiveKbps } = await call.getQuality();
    traffic.textContent = `, ${sendKbps} kbit/s up, ${receiveKbps} kbit/s down`;
  }, 1000);
  call.on("message", ({ message }) => (state.textContent = `got a message: ${JSON.stringify(message)}`));
  call.on("stateChanged", ({ status, text, error }) => {
    state.textContent = status === "connected" ? "joined" : text;
    if (status !== "disconnected") return;
    clearInterval(timer);
    hide();
    end();
    card.remove();
    tidy(room.id);
    say(`${label}: ${String(error?.cause ?? error ?? "closed").replace(/\.?$/, ".")}${error ? " To try again, press “Add a peer here” on a room." : ""}`, error ? "bad" : "");
  });
}

// groupOf is the list of a room's peers, below the room's name.
function groupOf(room) {
  if (!groups.has(room.id)) {
    const list = el("ul", { className: "cards" });
    $("here").append(el("section", {},
      el("h3", { title: room.id }, `Room ${short(room.id)}`, room.place && ` on ${room.place}`),
      el("div", { className: "row" },
        action(`again ${room.id}`, "Add a peer here", () => join(room)),
        action(`show ${room.id}`, "Invite", () => invite(room.path))),
      list));
    groups.set(room.id, list);
  }
  return groups.get(room.id);
}

function tidy(id) {
  if (groups.get(id).children.length) return;
  groups.get(id).parentElement.remove();
  groups.delete(id);
}

export function startTestPeers() {
  const warn = () => ($("no-camera").textContent = $("source").value === "camera" ? noCamera : "");
  $("source").onchange = warn;
  warn();
}
