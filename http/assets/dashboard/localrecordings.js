// The files that recording components have left on the disks of all nodes.
import { here } from "./api.js";
import { el } from "./dom.js";
import { bytes, dateTime } from "./format.js";
import { isPlayable, playFile } from "./player.js";
import { recordingList } from "./recordings.js";
import { nameOf } from "./roomnames.js";
import { control, request } from "./session.js";
import { guarded, mark } from "./view.js";

// A page costs a node about 0.04 ms for each of its recordings, so this keeps it near 1 % of a core.
const waitPerRecording = 3; // ms

const marks = { recording: "good", uploading: "warn", finished: "dim" };

const refresh = recordingList({
  id: "local-recordings", route: "/local-recording", field: "recordings", what: "Recordings", card,
  none: "None on the nodes' disks. A host can press “Record” in a call. Uploaded recordings are only in their bucket.",
});

export const refreshLocalRecordings = async () => waitPerRecording * ((await refresh())?.total ?? 0);

function card({ node, roomId, path, startedAt, state, size, files, parts, problem }, remove) {
  const [room, started] = [nameOf(roomId), dateTime(startedAt)];
  const fileList = (list) => el("ul", { className: "peers" }, ...list.map((file) => fileItem(file, room)));
  const partItems = (part, i) => [el("div", { className: "dim" }, `Part ${i + 1}${part.node ? ` on ${part.node}` : ""}: ${part.state}`), fileList(part.files)];

  return el("li", {},
    el("h4", { className: "id", title: roomId }, room),
    el("div", {}, `${started} · ${bytes(size)}`),
    el("div", {}, problem ? mark("warn", `${state}, with a problem`) : mark(marks[state], state), node && el("span", { className: "dim" }, ` on ${node}`)),
    problem && el("p", { className: "warn problem" }, problem),
    ...(parts ? parts.flatMap(partItems) : [fileList(files)]),
    state === "recording" ? "" : el("div", { className: "row" }, control(`delete ${path}`, "Delete the recording", () => remove(`the recording of ${room} from ${started}`, path), "bad small")));
}

const fileItem = ({ name, path, size }, room) => el("li", {},
  el("div", { className: "row" },
    el("span", { className: "file" }, name, " ", el("span", { className: "dim" }, bytes(size))),
    isPlayable(name) ? control(`play ${path}`, "Play", () => playFile(`${room}: ${name}`, path), "small") : "",
    control(`download ${path}`, "Download", () => download(path), "small")));

// download uses a signed URL, because a link cannot carry the API token.
const download = (path) => guarded(async () => {
  const signed = await request("POST", `${path}/url`);
  el("a", { href: here(signed.path), download: "" }).click();
});
