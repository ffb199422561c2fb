// @ts-check
// The host's panel: settings, muting everyone, the waiting room, raised hands, viewers and the end of the call.
import { listedName } from "./attendees.js";
import { chime } from "./audio.js";
import { confirmed } from "./confirm.js";
import { matcher, onPress, scrollUnasked } from "./dom.js";
import { arrange, byId, find, make, makeBadge, setButton, setText, setUnavailable } from "./elements.js";
import { explain } from "./errors.js";
import { info, renewed, request, revokeLinks } from "./invitation.js";
import { confirmNextGuest } from "./nextguest.js";
import { attempt, setViewers, showHint } from "./notices.js";
import { refreshRecordings } from "./recordings.js";
import { call } from "./session.js";
import { copyLink, deadLinkText } from "./sharing.js";
import { format, Refusal, sentences, t } from "./texts.js";

/** @typedef {{id: string, name?: string, identity?: string, verified?: boolean, hand?: boolean | number, host?: boolean, viewer?: boolean, pass?: string, leftAt?: string | null}} Entry */
/** @typedef {import("./texts.js").Key} Key */
/** @typedef {{text: Key, label: Key, path?: string, forViewers?: boolean}} Action In `path`, % stands for the id. Removal has no path. */

const POLL_MS = 2000;
const MAX_ROWS = 50; // of each list
const settings = /** @type {const} */ (["locked", "waitingRoom", "joinMuted"]);
const search = find("viewer-search", HTMLInputElement);
const awaySearch = find("away-search", HTMLInputElement);

/** @type {{waiting: Entry[], viewers: Entry[], muted?: Record<string, string[]>} & Partial<Record<typeof settings[number], boolean>>} */
let meeting = { waiting: [], viewers: [] };
/** @type {Entry[]} */
let raised = [];
/** @type {Entry[]} Those who may return. */
let away = [];
// A response is outdated if a later request has begun, or while a change is in flight.
let [requests, changing] = [0, 0];
let guests = 0;
let changed = () => {};
/** @type {(peer: {id: string, name: string, verified: boolean}) => Promise<void>} */
let confirmRemoval;

export const waitingCount = () => (byId("call").hidden ? 0 : meeting.waiting.length);

/** @param {string} peerId */
export const mutedSources = (peerId) => meeting.muted?.[peerId] ?? [];

/** @param {string} text why the lists are outdated, or "" */
function setTrouble(text) {
  if (text && text !== byId("host-trouble").textContent) showHint(text, () => byId("host-trouble").textContent === text);
  setText(byId("host-trouble"), text);
}

async function refresh() {
  const own = ++requests;
  let trouble = "";
  const load = (/** @type {string} */ path, /** @type {Key} */ outdated) =>
    request(path).catch((error) => {
      trouble ||= sentences(t(outdated), explain(error));
    });
  /** @type {[typeof meeting | undefined, Entry[] | undefined]} */
  const [next, nextAway] = await Promise.all([load("meeting", "waitingOutdated"), byId("host").hidden ? [] : load("away", "awayOutdated")]);
  if (own !== requests || changing || byId("call").hidden) return;
  setTrouble(trouble);
  const known = new Set([...meeting.waiting, ...meeting.viewers.filter(({ hand }) => hand)].map(({ id }) => id));
  meeting = next ?? meeting;
  away = nextAway ?? away;
  if (meeting.waiting.some(({ id }) => !known.has(id))) {
    showHint(byId("host").hidden ? t("guestWaitsOpenTools") : t("guestWaits"), () => meeting.waiting.length > 0);
    chime();
  } else if (meeting.viewers.some(({ id, hand }) => hand && !known.has(id))) showHint(t("viewerRaisedHand"), () => meeting.viewers.some(({ hand }) => hand));
  for (const name of settings) find(`host-${name}`, HTMLInputElement).checked = Boolean(meeting[name]);
  setViewers(meeting.viewers.length);
  drawLists();
  changed();
}

/** @param {string} path */
export async function change(path, done = "") {
  changing++;
  await attempt(() => request(path).then(() => showHint(done)));
  changing--;
  await refresh();
}

/** @param {string} path of "Admit" or "Admit all" */
async function admit(path) {
  if (guests > 0 || (await confirmNextGuest(away))) await change(path);
}

/**
 * @param {Entry} entry
 * @param {Action[]} actions
 */
function makeRow({ id, name, identity, verified, host, viewer }, actions) {
  const who = listedName({ name, identity });
  const offered = actions.filter(({ forViewers }) => viewer || !forViewers);
  const buttons = offered.map(({ text, label, path }) => {
    const press = () => {
      byId("host-title").focus({ preventScroll: true }); // the row is about to go
      if (!path) return confirmRemoval({ id, name: who, verified: Boolean(identity || verified) }).then(refresh);

      const own = path.replace("%", encodeURIComponent(id));
      return path.endsWith("/admit") ? attempt(() => admit(own)) : change(own);
    };
    return onPress(make("button", { type: "button", ariaLabel: t(label, { name: who }) }, t(text)), press);
  });

  const role = host || viewer ? make("span", { className: "role" }, host ? t("host") : t("viewer")) : "";
  return make("li", {}, identity || verified ? makeBadge() : "", make("bdi", {}, who), role, ...buttons);
}

/**
 * @param {string} name
 * @param {Action[]} actions
 */
function makeList(name, ...actions) {
  /** @type {Map<string, HTMLElement>} */
  let rows = new Map();
  return (/** @type {Entry[]} */ entries, total = entries.length) => {
    const key = (/** @type {Entry} */ entry) => `${entry.id} ${entry.viewer} ${entry.name}`;
    rows = new Map(entries.slice(0, MAX_ROWS).map((entry) => [key(entry), rows.get(key(entry)) ?? makeRow(entry, actions)]));
    arrange(byId(`${name}-list`), [...rows.values()]);
    setText(byId(`${name}-count`), rows.size < total ? t("shownOfTotal", { shown: rows.size, total }) : `(${format(total)})`);
    byId(`host-${name}`).hidden = !total;
  };
}

/** @type {Action} */
const promote = { text: "promote", label: "promoteName", path: "peer/%/promote" };
/** @type {Action} */
const remove = { text: "remove", label: "removeName" };

const drawWaiting = makeList("waiting", { text: "admit", label: "admitName", path: "waiting/%/admit" }, { text: "deny", label: "denyName", path: "waiting/%/deny" });
const drawHands = makeList("hands", { ...promote, forViewers: true }, { text: "lower", label: "lowerName", path: "peer/%/lower_hand" });
const drawViewers = makeList("viewers", promote, remove);
const drawAway = makeList("away", remove);

/** A link that has only expired can still revoke the others. */
function drawLinks() {
  const reason = deadLinkText();
  setText(byId("host-links"), reason);
  for (const id of ["viewer-link", "host-link"]) setUnavailable(byId(id), reason);
  setUnavailable(byId("revoke-links"), info.revoked ? reason : "");
}

function drawLists() {
  const { waiting, viewers } = meeting;
  const button = byId("show-host");
  if (waiting.length) button.dataset.count = format(waiting.length);
  else delete button.dataset.count;
  button.ariaDescription = waiting.length ? t("waitingCount", { count: waiting.length }) : null;
  setText(byId("restricted"), meeting.locked ? t("locked") : meeting.waitingRoom ? t("waitingRoom") : "");
  if (byId("host").hidden) return;
  drawLinks();
  const found = viewers.filter(({ name = "" }) => name.toLowerCase().includes(search.value.trim().toLowerCase()));
  const wasEmpty = byId("host-waiting").hidden;
  drawWaiting(waiting);
  if (wasEmpty && waiting.length) scrollUnasked(byId("host"), 0);
  drawHands([...raised, ...viewers.filter(({ hand }) => hand).map((entry) => ({ ...entry, viewer: true }))]);
  drawViewers(found.sort((a, b) => Number(b.hand ?? 0) - Number(a.hand ?? 0)), viewers.length);

  const matches = matcher(awaySearch.value);
  awaySearch.hidden = away.length <= MAX_ROWS && !awaySearch.value;
  drawAway(away.filter((entry) => matches(listedName(entry))), away.length);
}

/** @param {import("./attendees.js").Attendee[]} attendees */
export function drawHost(attendees) {
  const before = guests;
  guests = attendees.filter(({ id, own, component }) => !own && !component && !info.hosts?.includes(id)).length;
  if (byId("host").hidden) return;
  if (guests < before) void refresh(); // the next admission must know who may return
  raised = attendees.filter(({ hand }) => hand).sort((a, b) => a.hand - b.hand);
  drawLists();
}

async function copyViewerLink() {
  await copyLink(() => info.viewerInvitation);
  showHint(t("copiedForViewers"));
}

export async function replaceLinks() {
  const replaced = await revokeLinks();
  byId("host-link").hidden = !replaced;
  showHint(replaced ? t("linksReplaced") : t("linksNotReplaced"));
}

async function confirmRevocation() {
  if (info.revoked) throw new Refusal(deadLinkText());
  if (await confirmed(t("revoke"), t("revokeQuestion"))) await replaceLinks();
}

async function copyHostLink() {
  await copyLink(renewed);
  showHint(t("copiedForHosts"));
}

async function endForEveryone() {
  if (!(await confirmed(t("endCall"), t("endQuestion")))) return;
  await request("end");
  refreshRecordings();
}

async function poll() {
  if (call.state.status === "connected") await refresh();
  setTimeout(poll, POLL_MS);
}

/**
 * @param {() => void} redraw
 * @param {typeof confirmRemoval} confirm
 */
export function startHost(redraw, confirm) {
  if (!info.host) return;
  changed = redraw;
  confirmRemoval = confirm;
  const button = Object.assign(byId("show-host"), { hidden: false, ariaLabel: t("hostTools") });
  setButton(button, "host", t("hostTools"));
  button.addEventListener("click", refresh);
  for (const name of settings) {
    const box = find(`host-${name}`, HTMLInputElement);
    box.onchange = () => change(`settings?${name}=${box.checked}`);
  }
  onPress(byId("mute-all"), () => change(`mute_all?except=${call.getLocalEndpoint()?.id}`, t("mutedAll")));
  onPress(byId("unmute-all"), () => change("unmute_microphones", t("unmutedAll")));
  onPress(byId("admit-all"), () => {
    byId("host-title").focus();
    return attempt(() => admit("admit_all"));
  });
  byId("viewer-link").onclick = () => attempt(copyViewerLink);
  onPress(byId("revoke-links"), () => attempt(confirmRevocation));
  Object.assign(byId("host-link"), { hidden: !renewed(), onclick: () => attempt(copyHostLink) });
  onPress(byId("end-call"), () => attempt(endForEveryone));
  search.oninput = awaySearch.oninput = drawLists;
  void poll();
}
