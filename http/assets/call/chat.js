// @ts-check
// The chat. A message is {chat: text}; the backend's announcements are plain strings.
import { byId, find, make, makeBadge, setButton, setText } from "./elements.js";
import { explain } from "./errors.js";
import { chatKey } from "./invitation.js";
import { withLinks } from "./links.js";
import { showHint } from "./notices.js";
import { namesOf } from "./attendees.js";
import { call } from "./session.js";
import { tabStorage } from "./storage.js";

const MAX_MESSAGES = 500;

const log = byId("messages");
const input = find("message", HTMLInputElement);
let unread = 0;
let restored = false; // and not shown since
let failure = "";
/** @type {Parameters<typeof add>[]} What the log shows. The tab keeps it across a reload. */
let kept = [];

/**
 * @param {string} sender
 * @param {string} text
 */
function add(sender, text, { className = "", remark = "", own = false, verified = false, at = Date.now() } = {}) {
  kept = [...kept.slice(1 - MAX_MESSAGES), [sender, text, { className, remark, verified, at }]];
  const atEnd = own || log.scrollHeight - log.scrollTop - log.clientHeight < 40;
  const time = new Date(at).toLocaleTimeString([], { timeStyle: "short" });
  const heading = make("small", {}, verified ? makeBadge() : "", make("bdi", {}, sender), ` ${time}${remark}`);
  log.append(make("p", { className }, heading, make("span", { className: "text", dir: "auto" }, ...withLinks(text))));
  while (log.children.length > MAX_MESSAGES) log.firstElementChild?.remove();
  if (atEnd) log.scrollTop = log.scrollHeight;
  if (byId("chat").hidden) unread++;
  drawChat();
}

/** @param {import("./fjord.js").ReceivedMessage} received */
function receive({ from, message, private: onlyToUs }) {
  const remark = onlyToUs ? " · only to you" : "";
  if (!from) {
    if (typeof message !== "string") return;
    add("Announcement", message, { className: "announcement", remark });
    showHint(`Host: ${message}`);
    return;
  }
  const text = /** @type {{chat?: unknown} | null} */ (message)?.chat;
  if (typeof text !== "string" || !text.trim()) return; // another application's message
  const { name: sender, verified } = namesOf(call.getRemotePeers()[from]);
  add(sender, text, { remark, verified });
  if (byId("chat").hidden) showHint(`Message from ${sender}: ${[...text].length > 80 ? `${[...text].slice(0, 80).join("")}…` : text}`);
}

async function send() {
  const text = input.value.trim();
  if (!text) return;
  input.value = "";
  try {
    await call.sendMessage({ chat: text });
    failure = "";
    add("You", text, { own: true });
  } catch (error) {
    input.value = `${text} ${input.value}`.trim(); // nothing that was typed is lost
    failure = `Not sent. ${explain(error)}`;
    drawChat();
  }
}

export function drawChat() {
  const button = byId("show-chat");
  const allowed = call.permissions.sendMessages;
  if ((unread || restored) && !byId("chat").hidden) {
    [unread, restored] = [0, false];
    log.scrollTop = log.scrollHeight;
  }
  setButton(button, "chat", "Chat");
  button.ariaLabel = "Chat";
  button.ariaDescription = unread ? `${unread} unread` : null;
  if (unread) button.dataset.count = String(unread);
  else delete button.dataset.count;
  byId("chat-form").hidden = !allowed;
  const idle = log.children.length ? "" : "Only those who are in the call now see your messages.";
  setText(byId("chat-note"), allowed ? failure || idle : "Your link does not allow sending messages.");
}

export function startChat() {
  for (const message of JSON.parse(tabStorage.get(chatKey) ?? "[]")) add(.../** @type {Parameters<typeof add>} */ (message));
  [unread, restored] = [0, true];
  addEventListener("pagehide", () => tabStorage.set(chatKey, kept.length ? JSON.stringify(kept) : null));
  call.on("message", receive);
  byId("chat-form").onsubmit = (event) => {
    event.preventDefault();
    void send();
  };
}
