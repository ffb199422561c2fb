// @ts-check
// A host's recordings, with their downloads. The list is in the host's panel during the call, and otherwise in the lobby.
import { onPress } from "./dom.js";
import { arrange, byId, make, setText } from "./elements.js";
import { explain, explainCode } from "./errors.js";
import { info, loadInfo, request } from "./invitation.js";
import { atNode } from "./node.js";
import { hasComponent, showHint } from "./notices.js";
import { call } from "./session.js";
import { hasText, locale, sentences, t } from "./texts.js";

/** @typedef {{id: string, startedAt: string, state: "recording" | "processing" | "finished", problemCode?: string, problemDetail?: string, warningCode?: string, warningDetail?: string}} Recording */
/** @typedef {{files: {name: string, path: string, size: number}[], unavailableParts: number}} Files */

const POLL_MS = 2000;
const PAGE = 20;

/** @type {Recording[] | undefined} */
let recordings;
/** @type {Map<string, HTMLElement>} */
let rows = new Map();
let trouble = "";
let outdated = true;
let oldId = ""; // of the newest recording that had finished when the page was loaded
let earlierId = ""; // likewise, at the last join
let dismissed = "";
let hasEarlier = false; // than those in recordings
const earlierButton = onPress(make("button", { type: "button" }), loadEarlier);
let redraw = drawRecordings;

const inCall = () => !byId("call").hidden;

/** @param {number} bytes */
function size(bytes) {
  const power = Math.min(3, Math.max(1, Math.floor(Math.log10(bytes || 1) / 3)));
  const unit = ["kilobyte", "megabyte", "gigabyte"][power - 1];
  return Math.max(0.1, bytes / 1000 ** power).toLocaleString(locale, { style: "unit", unit, maximumFractionDigits: 1 });
}

/** The detail is the server's technical cause, for the operator. */
function describe(code = "", detail = "") {
  const key = `recording-${code}`;
  return code && t(hasText(key) ? key : "recording-has-problem", { detail });
}

/** @param {Recording} [recording] */
const problemOf = (recording) => describe(recording?.problemCode, recording?.problemDetail);

/** @param {Recording} recording */
const warningOf = ({ warningCode, warningDetail }) => describe(warningCode, warningDetail);

/** @param {Recording} recording */
function makeRow(recording, newest = false) {
  const { id, startedAt, state } = recording;
  const [downloads, failure] = [make("div"), make("p", { className: "bad", role: "alert" })];
  /** @param {(found: Files) => void} use A path expires, so each click requests new ones. */
  const withFiles = async (use) => {
    failure.textContent = "";
    await request(`recordings/${encodeURIComponent(id)}`).then(use, (error) => (failure.textContent = explain(error)));
  };
  /** @param {Files} found */
  const show = ({ files, unavailableParts }) => {
    const buttons = files.map(({ name, path, size: bytes }) => {
      const unsigned = (/** @type {string} */ signed) => signed.replace(/[^/]+(?=\/[^/]+$)/, "");
      const download = () => withFiles((now) => make("a", { href: atNode(now.files.find((f) => unsigned(f.path) === unsigned(path))?.path ?? path, { isRecording: true }), download: "" }).click());
      return make("div", { className: "file" }, onPress(make("button", { type: "button" }, t("download", { name })), download), size(bytes));
    });
    const meeting = /^meeting\.(mp4|ogg)$/.test(files[0]?.name ?? "") ? buttons.splice(0, 1) : [];
    meeting[0]?.firstElementChild?.classList.add("primary");
    downloads.replaceChildren(...meeting, ...(meeting.length && buttons.length ? [make("details", {}, make("summary", {}, t("filesOfEach")), ...buttons)] : buttons));
    if (unavailableParts) failure.textContent = t("partUnavailable");
    else if (!files.length) failure.textContent = t("noFiles");
  };
  if (state === "finished") downloads.append(onPress(make("button", { type: "button" }, t("showFiles")), () => withFiles(show)));
  if (state === "finished" && newest) void withFiles(show);
  const time = new Date(startedAt).toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" });
  return make("li", {}, make("p", {}, t(`recordingOf-${state}`, { time })), make("p", { className: "bad" }, sentences(problemOf(recording), warningOf(recording))), downloads, failure);
}

/** A recording has run since the page was loaded. */
export const hasNewRecording = () => Boolean(recordings?.length) && ![oldId, earlierId].includes(recordings?.[0]?.id ?? "");

/** A recording that has finished before a join is not that of the call. */
export function noteJoin() {
  if (recordings?.[0]?.state === "finished") earlierId = recordings[0].id;
}

/** The message about a recording that has ended without a host's request. */
function alertText() {
  const [id, problem] = [recordings?.[0]?.id ?? "", problemOf(recordings?.[0])];
  return id === oldId || `${id} ${problem}` === dismissed ? "" : problem;
}

export function drawRecordings() {
  if (!info.host) return;
  const [section, place] = [byId("recordings"), byId(inCall() ? "host-recordings" : "lobby")];
  if (section.parentElement !== place) place.append(section);
  const advice = inCall() ? explainCode(info.recordingAdviceCode) : "";
  section.hidden = !rows.size && !advice && !trouble;
  if (!earlierButton.parentElement) section.append(earlierButton);
  setText(earlierButton, t("earlierRecordings"));
  earlierButton.hidden = !hasEarlier;
  setText(byId("recording-advice"), advice);
  setText(byId("recordings-trouble"), trouble);
  setText(byId("recording-problem"), alertText());
  byId("recording-alert").hidden = !alertText();
}

/** @param {Recording[]} list */
function update(list) {
  const [newest] = list;
  if (!recordings && newest?.state === "finished") oldId = newest.id;
  const before = rows;
  rows = new Map(list.map((recording, i) => {
    const key = JSON.stringify(recording);
    return [key, before.get(key) ?? makeRow(recording, i === 0)];
  }));
  arrange(byId("recording-list"), [...rows.values()]);
  const isNew = recordings && !before.has(JSON.stringify(newest));
  if (isNew && newest?.state === "finished" && !newest.problemCode) showHint(sentences(t("recordingReady"), warningOf(newest)));
  recordings = list;
}

/** Whether a host's recording runs. That of the backend is not theirs to stop. */
export const isRecording = () => Boolean(recordings?.some(({ id }) => id in call.getRemoteComponents()));

const isRecorded = () => (inCall() ? hasComponent("recording") : Boolean(info.recording));

/**
 * One more than a page shows whether there is another.
 * @returns {Promise<{page: Recording[], more: boolean}>}
 */
async function requestPage(before = "") {
  /** @type {Recording[]} */
  const list = await request(`recordings?limit=${PAGE + 1}${before && `&before=${encodeURIComponent(before)}`}`);
  const page = list.filter(({ startedAt }, i) => i < PAGE || startedAt === list[PAGE - 1]?.startedAt);
  return { page, more: list.length > PAGE };
}

/** The loaded recordings that began before those of a page. @param {Recording[]} page */
const loadedBefore = (page) => (recordings ?? []).filter(({ startedAt }) => Date.parse(startedAt) < Date.parse(page.at(-1)?.startedAt ?? ""));

async function loadEarlier() {
  try {
    const { page, more } = await requestPage(recordings?.at(-1)?.startedAt);
    const known = recordings ?? [];
    update([...known, ...page.filter(({ id }) => !known.some((other) => other.id === id))]);
    [trouble, hasEarlier] = ["", more];
    /** @type {HTMLElement | null | undefined} */ (rows.get(JSON.stringify(page[0]))?.querySelector("button"))?.focus();
  } catch (error) {
    trouble = explain(error);
  }
  redraw();
}

/** Loads the newest page. The earlier ones stay, unless more than a page has been recorded since. */
export async function loadRecordings() {
  try {
    const { page, more } = await requestPage();
    const adjoins = more && recordings?.some(({ id }) => id === page.at(-1)?.id);
    const earlier = adjoins ? loadedBefore(page) : [];
    if (!earlier.length) hasEarlier = more;
    update([...page, ...earlier]);
    [trouble, outdated] = ["", isRecorded() || page.some(({ state }) => state !== "finished")];
  } catch (error) {
    trouble = sentences(t("recordingsOutdated"), explain(error));
    const { status } = /** @type {Error & {status?: number}} */ (error);
    outdated = true;
    // The room or the session has ended.
    if (!inCall() && (status === 410 || status === 404)) [outdated, info.recording] = [false, false];
  }
  redraw();
}

async function poll() {
  if ((outdated || isRecorded()) && (inCall() || !document.hidden)) await loadRecordings();
  setTimeout(poll, POLL_MS);
}

/** Has the next poll load the list. */
export function refreshRecordings() {
  outdated = true;
}

/** The operator may have followed the advice since the page was loaded. */
export async function refreshAdvice() {
  if (!info.recordingAdviceCode) return;
  await loadInfo().catch(() => {}); // the next connection or recording retries
  redraw();
}

/** @param {() => void} draw the page, whose button depends on the list */
export function startRecordings(draw) {
  if (!info.host) return;
  redraw = draw;
  call.on("stateChanged", ({ status }) => {
    if (status === "connected") void refreshAdvice();
  });
  byId("dismiss-alert").onclick = () => {
    dismissed = `${recordings?.[0]?.id} ${alertText()}`;
    byId("record").focus();
    drawRecordings();
  };
  void poll();
}
