// The stored streams: those of all nodes, unless routing is off.
import { play } from "./components.js";
import { $, el } from "./dom.js";
import { request } from "./session.js";
import { action, fill, guarded } from "./view.js";

export async function refreshRecordings() {
  const ids = await request("GET", "/recording");
  $("recordings-section").hidden = !ids.length;
  fill($("recordings"), ids.map((id) => {
    const path = `/recording/${encodeURIComponent(id)}`;
    return el("li", { className: "row" },
      el("span", { className: "id" }, id),
      action(`play ${id}`, "Play", () => play(id, path), "small"),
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
