// The stored streams: those of all nodes, unless routing is off.
import { clusterView } from "./cluster.js";
import { play } from "./components.js";
import { $, el } from "./dom.js";
import { find } from "./search.js";
import { request } from "./session.js";
import { action, fill, guarded } from "./view.js";

// listStreams falls back on this node's streams, because the node refuses a list that lacks another's.
async function listStreams() {
  try {
    return { all: await request("GET", "/recording") };
  } catch (e) {
    if (e.status !== 503) throw e;
    return { all: await request("GET", "/recording?node=self"), partial: true };
  }
}

export async function refreshRecordings() {
  const { all, partial } = await listStreams();
  const ids = await find($("search"), (search) => all.filter((id) => id.toLowerCase().includes(search.toLowerCase())), (found) => !found.length);
  if (!ids) return;

  const { ownStreamsOnly, nodes = [] } = clusterView();
  const onlyOwn = partial || (ownStreamsOnly && nodes.length > 1);
  $("recordings-title").textContent = onlyOwn ? "Stored streams of this node" : "Stored streams";
  $("recordings-missing").textContent = partial ? "Those of the other nodes are not listed, because one is missing. See the problems under “Cluster”." : "";
  $("recordings-section").hidden = !ids.length && !partial;
  fill($("recordings"), ids.map((id) => {
    const path = `/recording/${encodeURIComponent(id)}`;
    return el("li", { className: "row" },
      el("span", { className: "id" }, id),
      action(`play ${id}`, "Play", () => play(id, path, { all: true }), "small"),
      action(`delete ${id}`, "Delete", () => deleteRecording(`the recording ${id}`, path, refreshRecordings), "bad small"));
  }));
}

// deleteRecording asks for confirmation, and a second time if the node refuses because of a
// pending upload: the refusal then names the parameter force.
export const deleteRecording = (name, path, refresh) => guarded(async () => {
  if (!confirm(`Delete ${name}?`)) return;
  try {
    await request("DELETE", path);
  } catch (e) {
    if (e.status !== 409 || !e.message.includes("force=true")) throw e;
    if (!confirm("This recording has not been uploaded yet, so it may be the only copy. Delete it anyway?")) return;
    await request("DELETE", `${path}?force=true`);
  }
  await refresh();
});
