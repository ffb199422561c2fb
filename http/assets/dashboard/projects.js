// The projects and their keys, and the read-only keys of the whole server.
import { $, el, matcher, onPress, onSubmit } from "./dom.js";
import { dateTime, whole } from "./format.js";
import { pager } from "./pager.js";
import { askForKey, askForSettings, showSecrets } from "./projectdialogs.js";
import { exactFirst } from "./search.js";
import { control, may, request } from "./session.js";
import { openUsage } from "./usage.js";
import { action, fill, guarded, mark, say } from "./view.js";

const pages = pager("projects-pages", 12, drawProjects);
let projects = [];

// The server's text about each deletion that a node has not confirmed, by path. The lists no longer have these.
const unconfirmed = new Map();

export async function refreshProjects() {
  let gaps = [];
  const [all, keys] = await Promise.all([request("GET", "/project", undefined, (warnings) => (gaps = warnings)), request("GET", "/key")]);
  $("projects-missing").textContent = gaps.map((text) => `${text[0].toUpperCase()}${text.slice(1)}.`).join(" ");
  projects = all;
  drawProjects();
  fill($("server-keys"), keys.length ? keys.map((key) => keyItem(key)) : [el("li", { className: "dim" }, "None.")]);
}

function drawProjects() {
  const matches = matcher($("projects-search").value);
  const namesOf = ({ id, name, keys }) => [id, name, ...keys.flatMap((key) => [key.id, key.label])];
  const found = exactFirst(projects.filter((project) => matches(namesOf(project).join(" "))), $("projects-search").value, namesOf);
  const none = projects.length ? "No project matches. Check the spelling, or clear the search." : "No projects yet.";
  pages.show(found.length);
  fill($("projects"), found.length ? found.slice(pages.offset, pages.offset + pages.limit).map(card) : [el("li", { className: "dim" }, none)]);
}

const pathOf = (project) => (project ? `/project/${encodeURIComponent(project.id)}` : "");
const labeled = (button, label) => button && Object.assign(button, { ariaLabel: label });

function card(project) {
  const { id, name, maxRooms, maxPeers, maxRequestsPerSecond, webhookUrl, livekitWebhookUrl, keys } = project;
  const limit = (n) => (n === null ? "no limit" : whole(n));
  const facts = [["Rooms", limit(maxRooms)], ["Peers", limit(maxPeers)], ["Requests a second", whole(maxRequestsPerSecond)]];
  if (may.change) facts.push(["Webhook", webhookUrl ?? "none"], ["LiveKit webhook", livekitWebhookUrl ?? "none"]); // the node withholds them from others

  return el("li", {},
    el("h3", {}, name),
    el("div", { className: "id dim" }, id),
    el("dl", {}, ...facts.flatMap(([term, value]) => [el("dt", { className: "dim" }, term), el("dd", {}, value)])),
    keys.length ? el("ul", { className: "peers" }, ...keys.map((key) => keyItem(key, project))) : el("p", { className: "dim" }, "No keys."),
    el("div", { className: "row" },
      labeled(action(`usage ${id}`, "Usage", () => openUsage(id)), `Usage of ${name}`),
      labeled(control(`settings ${id}`, "Settings", () => changeSettings(project)), `Settings of ${name}`),
      labeled(control(`add key ${id}`, "Add a key", () => addKey(project)), `Add a key to ${name}`),
      labeled(control(`delete ${id}`, "Delete", () => deleteProject(project), "bad"), `Delete ${name}`)));
}

// keyItem has no project for a key of the whole server.
function keyItem(key, project) {
  return el("li", {},
    el("div", { className: "row" },
      el("span", {}, key.label && el("bdi", {}, key.label), key.label && " ", el("span", { className: "id" }, key.id)),
      labeled(control(`revoke ${key.id}`, "Revoke", () => revoke(key, project), "bad small"), `Revoke ${key.label || key.id}`)),
    el("div", { className: "dim" }, key.readOnly ? "read-only, " : "", `created ${dateTime(key.createdAt)}`));
}

const keySecrets = ({ id, secret }) => [["Key ID", id], ["Key secret", secret]];

async function create() {
  const { name, key, webhookSecret } = await request("POST", "/project", { name: $("project-name").value });
  showSecrets(`Secrets of ${name}`, [...keySecrets(key), ["Webhook secret", webhookSecret]]);
  $("project-name").value = "";
  $("projects-search").value = projects.length < pages.limit ? "" : name; // it would be on any of many pages
  await refreshProjects();
}

const changeSettings = (project) => askForSettings(project, async (changes) => {
  const { webhookSecret } = await request("PATCH", pathOf(project), changes);
  if (webhookSecret) showSecrets(`New webhook secret of ${project.name}`, [["Webhook secret", webhookSecret]]);
  guarded(refreshProjects);
});

const addKey = (project) => askForKey(project, async (fields) => {
  const key = await request("POST", `${pathOf(project)}/key`, fields);
  showSecrets(`New key of ${project?.name ?? "the whole server"}`, keySecrets(key));
  guarded(refreshProjects);
});

function revoke({ id, label, readOnly }, project) {
  const ends = readOnly
    ? "Its requests are refused, and its connections close."
    : "Its requests and tokens are refused, and everyone who has joined with such a token is disconnected. Its rooms stay.";
  const signs = project?.livekitWebhookKey === id && project.livekitWebhookUrl ? " It no longer signs LiveKit's webhooks." : "";
  return confirm(`Revoke the key ${label ? `“${label}” (${id})` : id}? ${ends}${signs}`) && end(`${pathOf(project)}/key/${encodeURIComponent(id)}`, `The key ${id} is revoked.`);
}

function deleteProject(project) {
  const ends = "Its keys stop working, its rooms end and everyone in them is disconnected, and its ingresses and agents stop. This cannot be undone.";
  return confirm(`Delete the project ${project.name}? ${ends}`) && end(pathOf(project), `The project ${project.name} is deleted.`);
}

const end = (path, done) => guarded(async () => {
  try {
    await request("DELETE", path);
    unconfirmed.delete(path);
    say(done);
  } catch (e) {
    if (e.status !== 503) throw e;
    unconfirmed.set(path, { text: e.message, done });
  }

  fill($("unconfirmed"), Array.from(unconfirmed, unconfirmedItem));
  if (unconfirmed.has(path)) $("unconfirmed").scrollIntoView({ block: "nearest" });
  await refreshProjects();
});

const unconfirmedItem = ([path, { text, done }]) =>
  el("p", {}, mark("warn", "Not confirmed"), ` ${text} `, action(`repeat ${path}`, "Repeat the request", () => end(path, done), "small"));

export function startProjects() {
  $("projects-search").oninput = () => pages.go(0);
  onSubmit($("create-project"), () => guarded(create));
  onPress($("add-server-key"), () => addKey());
}
