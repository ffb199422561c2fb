// @ts-check
// Keyboard shortcuts. Each needs Alt and Shift, so that typing or dictation never turns a microphone on.
import { byId } from "./elements.js";

/** @type {Record<string, string>} The button that each letter presses. */
const buttons = { M: "microphone", V: "camera", H: "hand", U: "show-participants", C: "show-chat", L: "layout" };

/** @param {KeyboardEvent} event */
function press(event) {
  if (!event.altKey || !event.shiftKey || event.ctrlKey || event.metaKey || event.repeat || event.isComposing) return;
  // With a Mac's Option key or another alphabet, only the key's position is known. A Mac types characters that way.
  const latin = /^[a-z]$/i.test(event.key);
  const typing = event.target instanceof HTMLInputElement || event.target instanceof HTMLTextAreaElement;
  if (!latin && /Mac/.test(navigator.userAgent) && typing) return;
  const id = buttons[latin ? event.key.toUpperCase() : event.code.replace("Key", "")];
  if (!id || byId(id).closest("[hidden]") || document.querySelector("dialog[open]")) return;
  event.preventDefault();
  byId(id).click();
}

export function startShortcuts() {
  for (const [letter, id] of Object.entries(buttons)) byId(id).ariaKeyShortcuts = byId(id).title = `Alt+Shift+${letter}`;
  document.addEventListener("keydown", press);
}
