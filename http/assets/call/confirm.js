// @ts-check
// Asks before a host's action that cannot be undone.
import { byId, find } from "./elements.js";

const dialog = find("confirm", HTMLDialogElement);

/**
 * @param {string} label of the button that confirms
 * @param {(Node | string)[]} question
 * @returns {Promise<boolean>}
 */
export function confirmed(label, ...question) {
  byId("confirm-question").replaceChildren(...question);
  byId("confirm-action").textContent = label;
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((resolve) => (dialog.onclose = () => resolve(dialog.returnValue === "yes")));
}
