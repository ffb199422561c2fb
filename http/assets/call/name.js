// @ts-check
// The guest's name. A tab keeps it for one visit, and the browser only at the guest's request.
import { byId, find } from "./elements.js";
import { hasPeer, info, NO_NAME, noteDeparture, personal } from "./invitation.js";
import { call, self } from "./session.js";
import { browserStorage, tabStorage } from "./storage.js";

const [NAME, KEEP] = ["call name", "call name kept"];

const field = find("name", HTMLInputElement);
const keep = find("keep-name", HTMLInputElement);

export const readName = () => (self.name = field.value.trim() || NO_NAME);

export function storeName() {
  if (personal) return;
  tabStorage.set(NAME, field.value || null);
  browserStorage.set(NAME, keep.checked ? field.value : null);
  browserStorage.set(KEEP, keep.checked ? "yes" : null);
}

/** Is for the end of a visit. The next guest may have typed another name already. */
export function forgetName() {
  if (personal || !hasPeer()) return;

  const name = tabStorage.get(NAME) ?? "";
  const isMuted = [call.microphone, call.camera, call.screen].some(({ mutedBy }) => mutedBy === "server");
  noteDeparture(name.trim() || NO_NAME, isMuted && call.state.status !== "disconnected");
  if (keep.checked || field.value !== name) return;

  field.value = "";
  storeName();
}

export function startName() {
  field.value = info.name ?? tabStorage.get(NAME) ?? browserStorage.get(NAME) ?? "";
  field.readOnly = byId("name-choice").hidden = personal;
  keep.checked = Boolean(browserStorage.get(KEEP));
  field.oninput = readName;
  keep.onchange = storeName;
  readName();
}
