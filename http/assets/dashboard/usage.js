// The minutes of a month, day by day, and as a file.
import { now } from "./api.js";
import { $, el, onPress } from "./dom.js";
import { may, request } from "./session.js";
import { fill, guarded } from "./view.js";

const months = 14; // this one, and those that the nodes keep
const minutes = new Intl.NumberFormat("en", { minimumFractionDigits: 2, maximumFractionDigits: 2 });

function query() {
  const [month, project] = [$("usage-month").value, $("usage-project").value];
  return new URLSearchParams({ from: month, to: month, ...(project && { project }) }).toString();
}

// offer keeps the reader's choice, also if that is no longer among the values.
function offer(select, values, label) {
  const chosen = select.selectedIndex < 0 ? values[0] : select.value;
  fill(select, [...new Set([...values, chosen])].map((value) => el("option", { value }, label(value))));
  select.value = chosen;
}

function offerMonths() {
  const today = new Date(now());
  const month = (_, back) => new Date(Date.UTC(today.getUTCFullYear(), today.getUTCMonth() - back)).toISOString().slice(0, 7);
  offer($("usage-month"), Array.from({ length: months }, month), (value) => new Date(value).toLocaleDateString("en-GB", { month: "long", year: "numeric", timeZone: "UTC" }));
}

export async function refreshUsage() {
  offerMonths();
  const asked = query();
  const [usage, projects] = await Promise.all([request("GET", `/usage?${asked}`), may.seeServer ? request("GET", "/project") : []]);
  if (asked !== query()) return; // a later request is under way

  const names = new Map(projects.map(({ id, name }) => [id, name]));
  const nameOf = (id) => names.get(id) ?? id;
  offer($("usage-project"), ["", ...names.keys()], (id) => nameOf(id) || "all");
  $("usage-missing").textContent = usage.missingNodes.length ? `The latest usage of ${usage.missingNodes.join(", ")} may be missing.` : "";
  showDays(usage, nameOf);
}

function showDays(usage, nameOf) {
  const ofAll = may.seeServer && !$("usage-project").value;
  const row = (first, project, { participantMinutes, recordedMinutes }) => el("tr", {},
    el("th", { scope: "row" }, first), ofAll ? el("td", {}, project) : "",
    el("td", {}, minutes.format(participantMinutes)), el("td", {}, minutes.format(recordedMinutes)));
  const headings = ["Day (UTC)", ...(ofAll ? ["Project"] : []), "Participant minutes", "Recorded minutes"];

  fill($("usage"), [
    el("tr", {}, ...headings.map((heading) => el("th", { scope: "col" }, heading))),
    ...usage.days.map((day) => row(day.date, nameOf(day.project) ?? "no project", day)),
    row("Total", "", usage),
  ]);
}

// openUsage goes to that part, with a project chosen.
export function openUsage(project) {
  $("usage-project").replaceChildren(el("option", { value: project }, project));
  fill($("usage"), []);
  location.hash = "usage";
}

// download fetches the file, because a link cannot carry the key.
async function download(partial) {
  const name = ["usage", may.project || $("usage-project").value, $("usage-month").value, partial && "partial"].filter(Boolean).join("-");
  const file = await request("GET", `/usage.csv?${query()}&partial=${partial}`).catch((e) => {
    $("usage-partial").hidden = !String(e.body?.errors).includes("partial=true");
    throw e;
  });
  $("usage-partial").hidden = true;

  const href = URL.createObjectURL(file);
  el("a", { href, download: `${name}.csv` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000); // a browser may ask where to save it
}

export function startUsage() {
  $("usage-month").onchange = $("usage-project").onchange = () => {
    fill($("usage"), []); // if the request fails, they would pass for those of the new choice
    $("usage-partial").hidden = true;
    return guarded(refreshUsage);
  };
  onPress($("usage-csv"), () => guarded(() => download(false)));
  onPress($("usage-partial"), () => guarded(() => download(true)));
}
