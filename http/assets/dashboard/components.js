// The components of a room: cameras, files and streams.
import { here } from "./api.js";
import { $, el, onSubmit } from "./dom.js";
import { dateTime, short } from "./format.js";
import { request } from "./session.js";
import { action, guarded } from "./view.js";

const names = { rtsp: "Camera", file: "File", hls: "Stream", recording: "Recording", sip: "Phone", rtmp: "RTMP stream" };

// state says in words how a component is, and what it is about.
function state({ type, properties: p, tracks }) {
  if (p.problem) return [p.problem, "bad"];
  if (p.segments) return ["of an egress", "dim"]; // it never becomes playable, because Fjord does not serve it
  switch (type) {
    case "hls": return p.playable ? ["live", "good"] : ["waiting for video or audio", "dim"];
    case "rtmp": return p.live ? ["live", "good"] : ["connects", "dim"];
    case "rtsp": return tracks.length ? ["plays", "good"] : ["connects", "dim"];
    case "file": return [tracks.length ? "plays" : "begins", "good"];
    case "sip": return [p.call?.state ?? "idle", p.call?.state === "answered" ? "good" : "dim"];
  }
  return ["", "dim"];
}

export function componentItem(c, { remove, watch }) {
  const [word, kind] = state(c);
  const name = names[c.type] ?? c.type;
  const source = c.properties.sourceUri ?? c.properties.filePath ?? "";
  return el("li", {},
    el("div", { className: "row" },
      el("span", { title: c.id }, name, " ", el("span", { className: kind }, word)),
      el("span", { className: "row" },
        c.properties.playable ? action(`watch ${c.id}`, "Watch", watch, "small") : "",
        action(`component ${c.id}`, "Remove", () => remove(`${name} ${source || short(c.id)}`), "bad small"))),
    el("div", { className: "dim" }, source));
}

// addComponent asks what to add, and calls add with it.
export function addComponent(add) {
  const form = $("component-form");
  const shown = () => {
    for (const field of form.querySelectorAll("[data-for]")) field.hidden = field.dataset.for !== $("component-type").value;
  };
  $("component-type").onchange = shown;
  shown();
  $("component-fault").textContent = "";
  onSubmit(form, async () => {
    const options = {
      rtsp: { sourceUri: $("camera-uri").value, anyCodec: true },
      file: { filePath: $("file-path").value },
      hls: { lowLatency: $("hls-quick").checked, persistent: $("hls-keep").checked, transcode: true },
    };
    const type = $("component-type").value;
    await add({ type, options: options[type] }).then(() => $("component").close(), (e) => ($("component-fault").textContent = e.message));
  });
  $("component-cancel").onclick = () => $("component").close();
  $("component").showModal();
}

let library; // promise of hls.js

const load = () => (library ??= new Promise((done, failed) => {
  const onerror = () => {
    library = undefined;
    failed(new Error("The player has not loaded. Check your connection, and try again. If the server was upgraded, reload this page."));
  };
  const integrity = HLS_INTEGRITY; // set by client/pages.mjs
  document.head.append(el("script", { src: here("/dashboard/hls.js"), integrity, onload: () => done(globalThis.Hls), onerror }));
}));

// play shows the live or stored stream in a folder of this page's node. It prefers the address
// that does not expire, if the node allows it. The options are those of a signed URL.
export const play = (title, folder, options) => guarded(async () => {
  const [Hls, signed] = await Promise.all([load(), request("POST", `${folder}/url`, { validSeconds: 24 * 60 * 60, ...options })]);
  const path = signed.required ? signed.path : `${folder}/index.m3u8`;
  const video = $("player-video");
  $("player-title").textContent = title;
  $("player-fault").textContent = "";
  $("player-link").href = $("player-link").textContent = here(path);
  $("player-expiry").textContent = signed.required ? `(valid until ${dateTime(signed.expiresAt)})` : "";
  $("player").showModal();
  const hls = new Hls({ enableWorker: false });
  hls.on(Hls.Events.ERROR, (_, e) => {
    if (e.fatal) $("player-fault").textContent = e.response?.code === 404 ? "The stream is over. If it was kept, play it under “Stored streams”." : `It doesn't play: ${e.details}. Open it again, or try the link below in another player.`;
  });
  hls.loadSource(here(path));
  hls.attachMedia(video);
  $("player").onclose = () => hls.destroy();
});
