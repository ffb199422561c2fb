// The files that recording components have left on the disks of all nodes.
import { here } from "./api.js";
import { $, el } from "./dom.js";
import { bytes, dateTime } from "./format.js";
import { pager } from "./pager.js";
import { deleteRecording } from "./recordings.js";
import { nameOf } from "./roomnames.js";
import { find } from "./search.js";
import { request } from "./session.js";
import { action, fill, guarded, mark, showMissing } from "./view.js";

// A page costs a node about 0.04 ms for each of its recordings, so this keeps it near 1 % of a core.
const waitPerRecording = 3; // ms

const pages = pager("local-recordings-pages", 12, () => guarded(refreshLocalRecordings));
const marks = { recording: "good", uploading: "warn", finished: "dim" };
let searched = ""; // the text for which pages has its place

export async function refreshLocalRecordings() {
  if (searched !== $("search").value) pages.offset = 0;
  searched = $("search").value;
  const list = (search) => request("GET", `/local-recording?limit=${pages.limit}&offset=${pages.offset}&search=${encodeURIComponent(search)}`);
  const found = await find($("search"), list, ({ total }) => !total);
  if (!found) return;

  const { total, recordings, missingNodes } = found;
  $("local-recordings-section").hidden = !total && !missingNodes.length;
  showMissing("local-recordings-missing", "Recordings", missingNodes);
  pages.show(total);
  fill($("local-recordings"), recordings.map(card));
  return waitPerRecording * total;
}

function card({ node, roomId, path, startedAt, state, size, files, parts }) {
  const started = dateTime(startedAt);
  const remove = () => deleteRecording(`the recording of ${nameOf(roomId)} from ${started}`, path, refreshLocalRecordings);
  return el("li", {},
    el("h3", { className: "id", title: roomId }, nameOf(roomId)),
    el("div", {}, mark(marks[state], state), ` · ${bytes(size)}`),
    el("div", { className: "dim" }, node ? `${started} on ${node}` : started),
    ...(parts ? parts.flatMap(partItems) : [fileList(files)]),
    state === "recording" ? "" : el("div", { className: "row" }, action(`delete ${path}`, "Delete the recording", remove, "bad small")));
}

const fileList = (files) => el("ul", { className: "peers" }, ...files.map(fileItem));

const partItems = ({ node, state, files }, i) => [el("div", { className: "dim" }, `Part ${i + 1}${node ? ` on ${node}` : ""}: ${state}`), fileList(files)];

const fileItem = ({ name, path, size }) => el("li", {},
  el("div", { className: "row" },
    el("span", {}, name, " ", el("span", { className: "dim" }, bytes(size))),
    action(`download ${path}`, "Download", () => download(path), "small")));

// download uses a signed URL, because a link cannot carry the API token.
const download = (path) => guarded(async () => {
  const signed = await request("POST", `${path}/url`);
  el("a", { href: here(signed.path), download: "" }).click();
});
