// The stored streams: those of all nodes, unless routing is off.
import { $, el } from "./dom.js";
import { bytes, dateTime, roughly } from "./format.js";
import { playStream } from "./player.js";
import { recordingList } from "./recordings.js";
import { nameOf } from "./roomnames.js";
import { control } from "./session.js";

// For a size, the node reads the entry of each segment. This keeps it near 1 % of a core.
const waitPerByte = 0.5e-6; // ms

const refresh = recordingList({
  id: "streams", route: "/stored-stream", field: "streams", what: "Streams", card,
  none: "None yet. A stream is stored if you add it with “keep it as a recording”.",
});

export async function refreshStreams() {
  const page = await refresh();
  if (!page) return; // a newer answer follows

  $("streams-title").textContent = page.ownStreamsOnly ? "Stored streams of this node" : "Stored streams";
  return waitPerByte * page.streams.reduce((sum, { size }) => sum + size, 0);
}

function card({ node, roomId, path, endedAt, durationMs, size }, remove) {
  const name = nameOf(roomId);
  const facts = [`until ${dateTime(endedAt)}`, durationMs && roughly(durationMs / 1000), bytes(size)];
  return el("li", {},
    el("h4", { className: "id", title: roomId }, name),
    el("div", {}, facts.filter(Boolean).join(" · ")),
    node && el("div", { className: "dim" }, `on ${node}`),
    el("div", { className: "row" },
      control(`play ${path}`, "Play the stream", () => playStream(name, path, { isLive: false }), "small"),
      control(`delete ${path}`, "Delete the stream", () => remove(`the stream of ${name} that ended on ${dateTime(endedAt)}`, path), "bad small")));
}
