// What the two lists of recordings share: the search, the pages and deletion.
import { $, el } from "./dom.js";
import { pager } from "./pager.js";
import { find, nothingFound, onSearch } from "./search.js";
import { request } from "./session.js";
import { fill, guarded, say, showMissing } from "./view.js";

// recordingList returns the function that refreshes the element id with a page of a route, and resolves to that page.
// field names its items, and card gets one of them and a function that deletes it.
export function recordingList({ id, route, field, what, none, card }) {
  const pages = pager(`${id}-pages`, 12, () => guarded(refresh));
  let searched = ""; // the text for which pages has its place
  let absent = [];

  const remove = (name, path) => guarded(async () => {
    if (!confirm(`Delete ${name}?`)) return;
    await deleteRecording(path, absent);
    await refresh();
  });

  async function refresh() {
    const search = $("recordings-search");
    if (searched !== search.value) pages.offset = 0;
    searched = search.value;
    const list = (text) => request("GET", `${route}?limit=${pages.limit}&offset=${pages.offset}&search=${encodeURIComponent(text)}`);
    const found = await find(search, list, ({ total }) => !total);
    if (!found) return;

    absent = found.missingNodes;
    showMissing(`${id}-missing`, what, absent);
    pages.show(found.total);
    fill($(id), found.total ? found[field].map((item) => card(item, remove)) : [el("li", { className: "dim" }, nothingFound(search, absent, none))]);
    return found;
  }
  return refresh;
}

const names = (nodes) => new Intl.ListFormat("en").format(nodes);

// deleteRecording says what has happened while a node is absent.
async function deleteRecording(path, absent) {
  let deletedOn = ["the nodes that respond"];
  let missingNodes = absent; // a forced deletion does not name them
  try {
    const wasForced = await deleteOrForce(path);
    if (!wasForced || !absent.length) return;
  } catch (e) {
    if (!e.body?.deletedOn) throw e;
    ({ deletedOn, missingNodes } = e.body);
  }

  const missing = names(missingNodes.map(({ node }) => node));
  const [does, is] = missingNodes.length > 1 ? ["do", "they are"] : ["does", "it is"];
  if (!deletedOn.length) throw new Error(`Nothing is deleted, because ${missing} ${does} not respond and may have a part or a copy. Delete it when ${is} back.`);
  say(`Deleted on ${names(deletedOn)}. ${missing} ${does} not respond, and may still have a part or a copy. If the list shows one when ${is} back, delete that too.`, "warn");
}

// deleteOrForce asks again if the node refuses because of a pending upload: the refusal then names the parameter force.
async function deleteOrForce(path) {
  try {
    await request("DELETE", path);
    return false;
  } catch (e) {
    if (e.status !== 409 || !e.body.errors.includes("force=true")) throw e;
  }

  if (!confirm("This recording has not been uploaded yet, so it may be the only copy. Delete it anyway?")) return false;
  await request("DELETE", `${path}?force=true`);
  return true;
}

export const startRecordings = (searched) => onSearch($("recordings-search"), searched);
