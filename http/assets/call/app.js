// The call page: an invitation becomes a peer of its room.
import { ask, here } from "./api.js";
import { $, copy } from "./dom.js";
import { Call } from "./fjord.js";
import { endCall, noCamera, startDevices, startTestPicture } from "./media.js";
import { show } from "./tiles.js";

const invitation = location.hash.slice(1);
const kept = `call ${invitation}`; // where this tab keeps its peer token

let call; // made in the lobby, for the preview
let testPicture; // while that is sent in place of the camera
let refusal = ""; // why the server gives us no new token
let hint = ""; // the answer to a button, or a message of the host
let faded; // the timer that ends it

// The lobby.

async function preview() {
  endCall(call, testPicture);
  const next = new Call({ reconnect: { renewToken } });
  const synthetic = $("join").elements.source.value === "synthetic";
  call = next;
  testPicture = synthetic ? startTestPicture(call, () => $("name").value || "Test pattern") : undefined;
  explain(noCamera, "");
  if (!synthetic) await startDevices(next).catch((e) => call === next && explain(e.message));
  if (call !== next) return; // another choice came first
  $("preview").srcObject = call.camera.stream;
  $("preview").className = synthetic ? "" : "mirrored";
}

function explain(text, className = "bad") {
  Object.assign($("trouble"), { textContent: text, className });
}

async function enter() {
  localStorage.setItem("call name", $("name").value);
  localStorage.setItem("call source", $("join").elements.source.value);
  waiting(true);
  const captures = () => call?.camera.stream || call?.microphone.stream;
  if (!captures() || testPicture) await preview(); // the tone needs this click
  if (!captures()) return waiting(false);
  try {
    const { url, token } = await credentials();
    await call.join(url, token, { name: $("name").value.trim() || "Guest" });
  } catch (e) {
    return back(e.silent ? "The server does not answer. Is this device online?" : e.remedy ? `${e}` : e.message);
  }
  call.on("changed", draw);
  call.on("disconnected", () => back(call.state.text, ""));
  call.on("message", ({ from, message }) => !from && typeof message === "string" && setHint(`Host: ${message}`));
  $("lobby").hidden = true;
  $("call").hidden = false;
  $("microphone").focus();
  draw();
}

function waiting(yes) {
  $("enter").disabled = yes;
  $("enter").textContent = yes ? "Connecting…" : "Join";
}

// back is the lobby after a call, with the reason.
function back(reason, className) {
  if (call.state.error) sessionStorage.removeItem(kept);
  show(call, []);
  endCall(call, testPicture);
  explain(refusal || reason, className);
  call = testPicture = undefined;
  hint = refusal = "";
  waiting(false);
  $("call").hidden = true;
  $("lobby").hidden = false;
  $("preview").srcObject = null;
  $("enter").focus();
}

// credentials are those of this visitor's peer. The node's own address is tried first, then this page's.
async function credentials() {
  const peer = JSON.parse(sessionStorage.getItem(kept)) ?? (await ask("", "POST", "/call/join", { invitation }));
  sessionStorage.setItem(kept, JSON.stringify(peer));
  return { token: peer.token, url: [peer.peer_websocket_url, here("/")] };
}

// renewToken is for a token that is of no use any more, or that another tab uses.
async function renewToken() {
  sessionStorage.removeItem(kept);
  try {
    return await credentials();
  } catch (e) {
    if (e.silent) throw e;
    refusal = e.message;
    return null;
  }
}

// What we send.

const isOn = (device) => Boolean(device.stream) && !device.muted;

function start(device) {
  device.setMuted(false);
  if (device.stream) return;
  return testPicture && device !== call.screen && device.permitted ? testPicture.restart(device) : device.start();
}

// restriction is what the host has decided about us, if anything.
function restriction() {
  if (!call.permissions.subscribe) return "The host does not let you see and hear the others.";
  for (const device of [call.microphone, call.camera]) {
    if (device.mutedBy === "server") return `The host has muted your ${device.source}.`;
    if (!device.permitted) return `The host does not let you use your ${device.source}.`;
  }
  return "";
}

// What is seen.

// Metadata is any JSON value that a peer chooses, and converting an object to a string can throw.
function nameOf({ metadata, type }) {
  const name = typeof metadata?.name === "string" ? metadata.name.trim().slice(0, 60) : "";
  return name || (type === "webrtc" ? "Guest" : type);
}

let before = new Map(); // who was there: key → name

// tilesOf are those of a peer or component: one for itself, and one for each of its screens.
function tilesOf(endpoint, own) {
  const name = own ? "You" : nameOf(endpoint);
  const person = { key: endpoint.id, name, audio: [], speaks: call.getSpeakers().includes(endpoint.id), mirrored: own && !testPicture };
  const screens = [];
  for (const { trackId, track, metadata, mutedBy, suspended } of endpoint.tracks.values()) {
    const active = metadata?.active !== false && !mutedBy;
    const screen = typeof metadata?.type === "string" && /screen/i.test(metadata.type);
    const note = suspended ? "video paused: your connection is too slow" : undefined;
    if (track?.kind === "audio") {
      if (!own) person.audio.push(trackId);
      if (!active && !screen) person.note = "muted";
    } else if (track && active && screen) {
      screens.push({ key: trackId, name: own ? "Your screen" : `${name}’s screen`, note, video: trackId, screen, whole: true });
    } else if (track && active) {
      Object.assign(person, { video: trackId, whole: metadata?.type === "test picture" }); // words:ok: metadata that released clients send
      person.note ??= note;
    }
  }
  return [person, ...screens];
}

function draw() {
  if (!call?.getLocalEndpoint()?.id) return;
  const present = Object.values(call.getRemoteEndpoints()).filter((other) => other.type === "webrtc" || other.tracks.size);
  const others = present.flatMap((other) => tilesOf(other, false));
  show(call, [...tilesOf(call.getLocalEndpoint(), true), ...others]);
  tell(others);
  button("microphone", isOn(call.microphone), "Mute", "Unmute");
  button("camera", isOn(call.camera), "Camera off", "Camera on");
  button("screen", !isOn(call.screen), "Share screen", "Stop sharing");
  const trouble = call.state.status === "connected" ? "" : call.state.text;
  const blocked = call.soundBlocked ? "Press any button to hear the others." : "";
  write("status", trouble || hint || blocked || restriction() || (others.length ? "" : "You are alone here. Copy the link to invite others."));
  $("status").className = trouble ? "bad" : "";
}

function setHint(text) {
  hint = text;
  clearTimeout(faded);
  if (text) faded = setTimeout(setHint, 10_000, "");
  draw();
}

// write leaves a text that is there: screen readers say what changes.
function write(id, text) {
  if ($(id).textContent !== text) $(id).textContent = text;
}

function button(id, on, label, other) {
  $(id).className = on ? "" : "off";
  const text = $(id).querySelector("span");
  if (text.textContent !== (on ? label : other)) text.textContent = on ? label : other;
}

// tell says who came and who left.
function tell(people) {
  const now = new Map(people.map(({ key, name }) => [key, name]));
  const news = [];
  for (const [key, name] of now) if (!before.has(key)) news.push(`${name} is here.`);
  for (const [key, name] of before) if (!now.has(key)) news.push(`${name} has left.`);
  before = now;
  if (news.length) $("news").textContent = news.join(" ");
}

// press is what a button of the call does.
function press(id, run) {
  $(id).onclick = async () => {
    setHint("");
    try {
      await run();
    } catch (e) {
      if (id !== "screen" || e.code !== "device-denied") setHint(`${e}`); // else the reader has changed their mind
    }
  };
}

press("microphone", () => (isOn(call.microphone) ? call.microphone.setMuted(true) : start(call.microphone)));
for (const name of ["camera", "screen"]) press(name, () => (isOn(call[name]) ? call[name].stop() : start(call[name])));
press("copy", async () => {
  await copy(location.href, $("call"));
  setHint("The link is copied. Whoever opens it joins this call.");
});
$("leave").onclick = () => call.leave();
$("screen").hidden = !navigator.mediaDevices?.getDisplayMedia; // phones have none
$("join").onsubmit = (e) => {
  e.preventDefault();
  enter();
};
$("join").onchange = ({ target }) => target.name === "source" && preview();
window.onhashchange = () => location.reload();

if (invitation) {
  const choice = $("join").elements.source;
  $("name").value = localStorage.getItem("call name") ?? "";
  choice.value = noCamera ? "synthetic" : localStorage.getItem("call source") || "camera";
  choice[0].disabled = Boolean(noCamera);
  $("lobby").hidden = false;
  preview();
} else {
  $("about").hidden = false;
}
