// @ts-check
// The chat. A message is {chat: text, id, name}; the backend's announcements are plain strings.
import { byId, find, make, makeBadge, setButton, setText } from "./elements.js";
import { explain } from "./errors.js";
import { chatKey, info } from "./invitation.js";
import { withLinks } from "./links.js";
import { followMeeting, hasEntered, hasMeetingEnded, onMeetingEnd, restoreMeeting } from "./meeting.js";
import { showHint } from "./notices.js";
import { namesOf } from "./attendees.js";
import { FjordError } from "./fjord.js";
import { call, isInOwnMeeting, joinedAt, messageCursor, self, voidCursor } from "./session.js";
import { tabStorage } from "./storage.js";
import { format, locale, sentences, t } from "./texts.js";
import { onVisitEnd } from "./visit.js";

/**
 * @typedef {object} Details
 * @property {number} at
 * @property {string} [id] chosen by the sender, so that it can repeat the message
 * @property {number} [order] its place among the room's messages, which is the same for everyone
 * @property {string} [from] the sender's peer
 * @property {string} [className]
 * @property {string} [remark]
 * @property {boolean} [verified]
 * @property {boolean} [pending] it is our own, and the server has not confirmed it
 */

/** @typedef {{sender: string, text: string, details: Details, row: HTMLElement}} Line */

const MAX_MESSAGES = 500;
const MAX_ID_LENGTH = 64;
const RETRY_MS = 1000;
const STALE_MS = 2 * 60 * 1000; // after a longer absence, the conversation has moved on

// A stored line is the same in every language: its class and these remarks stand for texts.
const [PRIVATE, UNSURE] = [" · only to you", " · may not have been sent"];
/** @type {Record<string, string | undefined>} */
const remarks = { [PRIVATE]: t("onlyToYou"), [UNSURE]: t("maybeUnsent") };
/** @type {Record<string, string | undefined>} */
const senders = { own: t("you"), announcement: t("announcement") };

const log = byId("messages");
const input = find("message", HTMLTextAreaElement);
let unread = 0;
let failure = "";
let following = true; // the log keeps its end in view
let sending = false;
let isKept = false; // the log or the field has a text from before this join
/** @type {Line[]} What the log shows. The tab keeps it across a reload. */
const lines = [];

function follow() {
  if (following) log.scrollTop = log.scrollHeight;
}

/** Only scrolling up stops the following. A log that shrinks, as for a phone's keyboard, has also left its end. */
function startFollowing() {
  let top = 0;
  log.onscroll = () => {
    const atEnd = log.scrollHeight - log.scrollTop - log.clientHeight < 40;
    following = atEnd || (following && log.scrollTop >= top);
    top = log.scrollTop;
  };
  new ResizeObserver(follow).observe(log);
}

/** @param {Line} line */
function drawRemark({ details: { at, remark = "", pending }, row }) {
  const time = new Date(at).toLocaleTimeString(locale, { timeStyle: "short" });
  const note = pending ? t("sending") : remarks[remark];
  row.querySelector(".remark")?.replaceChildren(note ? ` ${time} · ${note}` : ` ${time}`);
}

/**
 * Puts a line into the server's order. One without an order follows the last, and pending ones come after all.
 * @param {Line} line
 */
function place(line) {
  if (lines.includes(line)) lines.splice(lines.indexOf(line), 1);

  const { order = Infinity, id = "", pending } = line.details;
  const isLater = (/** @type {Details} */ other) => other.pending || (other.order ?? 0) > order || (other.order === order && (other.id ?? "") > id);
  const next = pending ? undefined : lines.find(({ details }) => isLater(details));
  lines.splice(next ? lines.indexOf(next) : lines.length, 0, line);
  log.insertBefore(line.row, next?.row ?? null);
}

/**
 * @param {string} sender
 * @param {string} text
 * @param {Details} details
 */
function add(sender, text, details) {
  const { className = "", verified } = details;
  const heading = make("small", {}, verified ? makeBadge() : "", make("bdi", {}, senders[className] ?? sender), make("span", { className: "remark" }));
  const content = className === "gap" ? [t("chatGap")] : withLinks(text);
  const row = make("p", { className }, heading, make("span", { className: "text", dir: "auto" }, ...content));
  const line = { sender, text, details, row };
  drawRemark(line);

  place(line);
  if (lines.length > MAX_MESSAGES) lines.shift()?.row.remove();
  drawChat();
  follow();
}

/**
 * @param {Line} line
 * @param {number} [order]
 */
function reorder(line, order) {
  if (order === undefined || !lines.includes(line)) return;
  line.details.order = order;
  place(line);
  follow();
}

/** @param {import("./fjord.js").ReceivedMessage} received */
function receive({ from, message, order, private: onlyToUs }) {
  const details = { at: Date.now(), order, remark: onlyToUs ? PRIVATE : "" };
  if (!from) {
    if (typeof message !== "string") return;
    unread++;
    add("", message, { ...details, className: "announcement" });
    showHint(t("hostSays", { text: message }));
    return;
  }

  const { chat: text, id: given, name } = /** @type {{chat?: unknown, id?: unknown, name?: unknown}} */ (message ?? {});
  if (typeof text !== "string" || !text.trim()) return; // another application's message
  const id = typeof given === "string" && given.length <= MAX_ID_LENGTH ? given : undefined;
  const known = id && lines.find((line) => line.details.id === id);
  if (known) return known.details.from === from ? reorder(known, order) : undefined; // its sender knows only the last order

  // The roster has neither viewers nor those who have left.
  const { name: sender, verified } = namesOf(call.getRemotePeers()[from] ?? { type: "webrtc", metadata: { name } });
  unread++;
  add(sender, text, { ...details, id, from, verified });

  const isUnread = () => Boolean(byId("chat").hidden);
  const beginning = [...text].length > 80 ? `${[...text].slice(0, 80).join("")}…` : text;
  if (isUnread()) showHint(t("messageFrom", { name: sender, text: beginning }), isUnread);
}

function markGap() {
  const last = lines.filter(({ details }) => !details.pending).at(-1);
  if (last?.details.className !== "gap") add("", "", { at: Date.now(), className: "gap" });
}

/** @param {Line} line */
function settle(line, remark = "") {
  Object.assign(line.details, { pending: false, remark });
  drawRemark(line);
}

/**
 * Returns a refused message to the field, so that nothing that was typed is lost.
 * @param {Line} line
 * @param {unknown} error
 */
function takeBack(line, error) {
  if (!lines.includes(line)) return; // its visit or its meeting has ended
  lines.splice(lines.indexOf(line), 1);
  line.row.remove();
  input.value = `${line.text}\n${input.value}`.trim();
  failure = sentences(t("notSent"), explain(error));
  drawChat();
}

/** Sends one message at a time, which keeps their order through a repetition. */
async function sendPending() {
  const line = lines.find(({ details }) => details.pending);
  if (!line || sending || !isInOwnMeeting) return;

  sending = true;
  try {
    const { order } = await call.sendMessage({ chat: line.text, id: line.details.id, name: info.name ?? self.name });
    settle(line);
    reorder(line, order);
  } catch (error) {
    const passes = error instanceof FjordError && ["not-connected", "too-many-messages"].includes(error.code);
    if (passes) await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    else takeBack(line, error);
  }
  sending = false;
  void sendPending();
}

/** The next meeting may have other participants, also in this tab, so neither it nor they get the chat of the last. */
function dropMeeting() {
  const hasJoined = call.state.status === "connected" && !hasMeetingEnded(); // the next one, before this page knew of the end
  const isCurrent = (/** @type {Line} */ { details }) => hasJoined && details.at >= joinedAt;
  lines.splice(0, Infinity, ...lines.filter(isCurrent));
  log.replaceChildren(...lines.map(({ row }) => row));
  [unread, failure, input.value] = [lines.length, "", ""];

  if (hasJoined) return;
  voidCursor();
  store();
}

/** The tab's next user must not read it. */
function dropVisit() {
  lines.length = 0;
  log.replaceChildren();
  [unread, failure, input.value] = [0, "", ""];
  voidCursor();
}

export const hasUnsentMessage = () => lines.some(({ details }) => details.pending);

/** The page learns only after a join whether the meeting of what it has kept is still running. */
const mayBeOfEndedMeeting = () => isKept && !hasEntered();

/** Continues with what a reload, an outage or a lost connection has left pending. */
export function resumeChat() {
  const stale = lines.filter(({ details }) => details.pending && details.at < joinedAt - STALE_MS);
  for (const line of stale) settle(line, UNSURE);
  drawChat();
  follow();
  void sendPending();
}

function send() {
  const text = input.value.trim();
  if (!text) return;

  input.value = failure = "";
  following = true;
  const id = crypto.getRandomValues(new Uint32Array(3)).join("-"); // randomUUID needs HTTPS
  add("", text, { at: Date.now(), id, className: "own", pending: true });
  void sendPending();
}

export function drawChat() {
  const button = byId("show-chat");
  const allowed = call.permissions.sendMessages;
  const isHeldBack = mayBeOfEndedMeeting();
  if (!byId("chat").hidden) unread = 0;
  else if (unread) following = true;
  setButton(button, "chat", t("chat"));
  button.ariaLabel = t("chat");
  button.ariaDescription = unread ? t("unread", { count: unread }) : null;
  if (unread) button.dataset.count = format(unread);
  else delete button.dataset.count;
  log.hidden = isHeldBack;
  byId("chat-form").hidden = !allowed || isHeldBack;
  const idle = log.children.length ? "" : t("chatIdle");
  setText(byId("chat-note"), allowed ? failure || idle : t("chatForbidden"));
}

/**
 * The format is call-chat-2 of docs/develop/formats.md.
 * @param {import("./fjord.js").SavedMessageCursor} [cursor]
 */
function store(cursor) {
  const lastEnd = followMeeting();
  const messages = lines.map(({ sender, text, details }) => [sender, text, details]);
  tabStorage.set(chatKey, JSON.stringify({ messages, cursor, lastEnd, draft: input.value }));
}

function restore() {
  const stored = JSON.parse(tabStorage.get(chatKey) ?? "[]");
  const messages = Array.isArray(stored) ? stored : stored.messages; // call-chat-0 is only the list
  for (const [sender, text, details] of messages) add(sender, text, details);
  input.value = stored.draft ?? "";
  restoreMeeting(stored.lastEnd);
}

export function startChat() {
  onMeetingEnd(dropMeeting);
  onVisitEnd(dropVisit);
  restore();
  addEventListener("pagehide", () => store(messageCursor()));

  startFollowing();
  call.on("message", receive).on("messagesMissed", markGap);
  call.on("stateChanged", ({ status }) => {
    if (status === "connecting") isKept = lines.length > 0 || input.value !== "";
  });
  byId("chat-form").onsubmit = (event) => {
    event.preventDefault();
    send();
    input.focus();
  };
  byId("chat-form").querySelector("button")?.addEventListener("mousedown", (event) => event.preventDefault()); // a phone would close its keyboard
  input.onkeydown = (event) => {
    // Safari ends a composition before its Enter, which then has only this key code.
    const composing = event.isComposing || event.keyCode === 229;
    if (event.key !== "Enter" || event.shiftKey || composing) return;
    event.preventDefault();
    send();
  };
}
