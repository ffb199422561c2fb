// @ts-check
// The chat. A message is {chat: text, id, name}; the backend's announcements are plain strings.
import { byId, find, make, makeBadge, setButton, setText } from "./elements.js";
import { explain } from "./errors.js";
import { chatKey, hasEndedSince, info } from "./invitation.js";
import { withLinks } from "./links.js";
import { showHint } from "./notices.js";
import { namesOf } from "./attendees.js";
import { FjordError } from "./fjord.js";
import { call, isInOwnMeeting, joinedAt, messageCursor, voidCursor } from "./session.js";
import { tabStorage } from "./storage.js";

/**
 * @typedef {object} Details
 * @property {number} at
 * @property {string} [id] chosen by the sender, so that it can repeat the message
 * @property {string} [className]
 * @property {string} [remark]
 * @property {boolean} [verified]
 * @property {boolean} [pending] it is our own, and the server has not confirmed it
 */

/** @typedef {{sender: string, text: string, details: Details, row: HTMLElement}} Line */

const MAX_MESSAGES = 500;
const MAX_ID_LENGTH = 64;
const RETRY_MS = 1000;
const STALE_MS = 2 * 60 * 1000; // a later visit may be another meeting

const allSinceEntering = { since: 0, last: [] };

const log = byId("messages");
const input = find("message", HTMLTextAreaElement);
let unread = 0;
let failure = "";
let following = true; // the log keeps its end in view
let sending = false;
/** @type {Line[]} What the log shows. The tab keeps it across a reload. */
const lines = [];
/** @type {number | undefined} That of /call/info, for the meeting to which the lines belong. */
let lastEnd;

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
  const time = new Date(at).toLocaleTimeString([], { timeStyle: "short" });
  row.querySelector(".remark")?.replaceChildren(` ${time}${pending ? " · sending…" : remark}`);
}

/**
 * @param {string} sender
 * @param {string} text
 * @param {Details} details
 */
function add(sender, text, details) {
  const heading = make("small", {}, details.verified ? makeBadge() : "", make("bdi", {}, sender), make("span", { className: "remark" }));
  const row = make("p", { className: details.className ?? "" }, heading, make("span", { className: "text", dir: "auto" }, ...withLinks(text)));
  const line = { sender, text, details, row };
  drawRemark(line);

  lines.push(line);
  log.append(row);
  if (lines.length > MAX_MESSAGES) lines.shift()?.row.remove();
  drawChat();
  follow();
}

/** @param {import("./fjord.js").ReceivedMessage} received */
function receive({ from, message, private: onlyToUs }) {
  const details = { at: Date.now(), remark: onlyToUs ? " · only to you" : "" };
  if (!from) {
    if (typeof message !== "string") return;
    unread++;
    add("Announcement", message, { ...details, className: "announcement" });
    showHint(`Host: ${message}`);
    return;
  }

  const { chat: text, id: given, name } = /** @type {{chat?: unknown, id?: unknown, name?: unknown}} */ (message ?? {});
  if (typeof text !== "string" || !text.trim()) return; // another application's message
  const id = typeof given === "string" && given.length <= MAX_ID_LENGTH ? given : undefined;
  if (id && lines.some((line) => line.details.id === id)) return;

  // The roster has neither viewers nor those who have left.
  const { name: sender, verified } = namesOf(call.getRemotePeers()[from] ?? { type: "webrtc", metadata: { name } });
  unread++;
  add(sender, text, { ...details, id, verified });
  if (byId("chat").hidden) showHint(`Message from ${sender}: ${[...text].length > 80 ? `${[...text].slice(0, 80).join("")}…` : text}`);
}

function markGap() {
  if (lines.at(-1)?.details.className !== "gap") add("", "Some messages may be missing here.", { at: Date.now(), className: "gap" });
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
  if (lines.includes(line)) lines.splice(lines.indexOf(line), 1);
  line.row.remove();
  input.value = `${line.text}\n${input.value}`.trim();
  failure = `Not sent. ${explain(error)}`;
  drawChat();
}

/** Sends one message at a time, which keeps their order through a repetition. */
async function sendPending() {
  const line = lines.find(({ details }) => details.pending);
  if (!line || sending || !isInOwnMeeting) return;

  sending = true;
  try {
    await call.sendMessage({ chat: line.text, id: line.details.id, name: namesOf(call.getLocalEndpoint()).plainName });
    settle(line);
  } catch (error) {
    const passes = error instanceof FjordError && ["not-connected", "too-many-messages"].includes(error.code);
    if (passes) await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    else takeBack(line, error);
  }
  sending = false;
  void sendPending();
}

/** The next meeting may have other participants, also in this tab, so neither it nor they get the chat of the last. */
function followMeeting() {
  const hasEnded = hasEndedSince(lastEnd);
  if (hasEnded || lastEnd === undefined) lastEnd = info.lastEnd;
  if (!hasEnded) return;

  const hasJoined = call.state.status === "connected"; // before this page knew of the end
  const isCurrent = (/** @type {Line} */ { details }) => hasJoined && details.at >= joinedAt;
  lines.splice(0, Infinity, ...lines.filter(isCurrent));
  log.replaceChildren(...lines.map(({ row }) => row));
  [unread, failure, input.value] = [lines.length, "", ""];

  if (hasJoined) return;
  voidCursor();
  store(allSinceEntering);
}

/** The tab's next user must not read it. The cursor stays, so that the server does not send it again. */
export function forgetChat() {
  lines.length = 0;
  log.replaceChildren();
  [unread, failure, input.value] = [0, "", ""];
  store(messageCursor());
}

/** Continues with what a reload, an outage or the last visit has left pending. */
export function resumeChat() {
  followMeeting();
  const stale = lines.filter(({ details }) => details.pending && details.at < joinedAt - STALE_MS);
  for (const line of stale) settle(line, " · may not have been sent");
  void sendPending();
}

function send() {
  const text = input.value.trim();
  if (!text) return;

  input.value = failure = "";
  following = true;
  const id = crypto.getRandomValues(new Uint32Array(3)).join("-"); // randomUUID needs HTTPS
  add("You", text, { at: Date.now(), id, className: "own", pending: true });
  void sendPending();
}

export function drawChat() {
  followMeeting();
  const button = byId("show-chat");
  const allowed = call.permissions.sendMessages;
  if (!byId("chat").hidden) unread = 0;
  else if (unread) following = true;
  setButton(button, "chat", "Chat");
  button.ariaLabel = "Chat";
  button.ariaDescription = unread ? `${unread} unread` : null;
  if (unread) button.dataset.count = String(unread);
  else delete button.dataset.count;
  byId("chat-form").hidden = !allowed;
  const idle = log.children.length ? "" : "Those who join later do not see your messages.";
  setText(byId("chat-note"), allowed ? failure || idle : "Your link does not allow sending messages.");
}

/**
 * The format is call-chat-1 of docs/develop/formats.md.
 * @param {import("./fjord.js").SavedMessageCursor} [cursor]
 */
function store(cursor) {
  const messages = lines.map(({ sender, text, details }) => [sender, text, details]);
  tabStorage.set(chatKey, JSON.stringify({ messages, cursor, lastEnd }));
}

function restore() {
  const stored = JSON.parse(tabStorage.get(chatKey) ?? "[]");
  const messages = Array.isArray(stored) ? stored : stored.messages; // call-chat-0 is only the list
  lastEnd = stored.lastEnd;
  for (const [sender, text, details] of hasEndedSince(lastEnd) ? [] : messages) add(sender, text, details);
  followMeeting();

  // This tab may take over the peer of a closed one, so it asks for all messages since that entered.
  if (!messages.length && !stored.cursor) store(allSinceEntering);
}

export function startChat() {
  restore();
  addEventListener("pagehide", () => store(messageCursor()));

  startFollowing();
  call.on("message", receive).on("messagesMissed", markGap);
  byId("chat-form").onsubmit = (event) => {
    event.preventDefault();
    send();
  };
  input.onkeydown = (event) => {
    // Safari ends a composition before its Enter, which then has only this key code.
    const composing = event.isComposing || event.keyCode === 229;
    if (event.key !== "Enter" || event.shiftKey || composing) return;
    event.preventDefault();
    send();
  };
}
