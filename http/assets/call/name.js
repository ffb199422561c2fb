// @ts-check
// The name's field. A tab keeps a guest's name for one visit, and the browser beyond that only at the guest's request.
import { byId, find } from "./elements.js";
import { info, personal } from "./invitation.js";
import { NAME_KEY, NO_NAME, nameFrom } from "./remembered.js";
import { self } from "./session.js";
import { browserStorage, tabStorage } from "./storage.js";
import { t } from "./texts.js";
import { needsName, onVisitEnd } from "./visit.js";

const KEEP_KEY = "call name kept";

const field = find("name", HTMLInputElement);
const keep = find("keep-name", HTMLInputElement);

export const readName = () => (self.name = nameFrom(field.value));

/** @param {string} name */
export function setName(name) {
  field.value = name === NO_NAME ? "" : name;
  readName();
}

/** After a visit, an empty field would turn someone whom the others know into "Guest". */
export const lacksName = () => !field.value.trim() && needsName();

export function storeName() {
  if (personal) return;
  tabStorage.set(NAME_KEY, field.value || null);
  browserStorage.set(NAME_KEY, keep.checked ? field.value : null);
  browserStorage.set(KEEP_KEY, keep.checked ? "yes" : null);
}

export function drawName() {
  const isRequired = needsName();
  field.ariaRequired = String(isRequired);
  field.placeholder = isRequired ? "" : t("guest");
}

export function startName() {
  field.value = info.name ?? tabStorage.get(NAME_KEY) ?? browserStorage.get(NAME_KEY) ?? "";
  field.readOnly = byId("name-choice").hidden = personal;
  keep.checked = Boolean(browserStorage.get(KEEP_KEY));
  field.oninput = readName;
  keep.onchange = storeName;
  readName();
  onVisitEnd((name) => name === nameFrom(field.value) && !keep.checked && setName(""));
}
