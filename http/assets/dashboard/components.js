// The components of a room: cameras, files and streams.
import { $, el, onSubmit } from "./dom.js";
import { short } from "./format.js";
import { control } from "./session.js";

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
        c.properties.playable ? control(`watch ${c.id}`, "Watch", watch, "small") : "",
        control(`component ${c.id}`, "Remove", () => remove(`${name} ${source || short(c.id)}`), "bad small"))),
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
