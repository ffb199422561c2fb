// @ts-check
// Asks before a host's action that cannot be undone.
import { byId, find } from "./elements.js";

const dialog = find("confirm", HTMLDialogElement);

/**
 * @param {string} label of the button that confirms
 * @param {(Node | string)[]} content
 * @returns {Promise<boolean>}
 */
export function confirmed(label, ...content) {
  byId("confirm-question").replaceChildren(...content);
  byId("confirm-action").textContent = label;
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((resolve) => (dialog.onclose = () => resolve(dialog.returnValue === "yes")));
}
