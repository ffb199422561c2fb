// @ts-check
// A host who has no guest and admits one may be beginning the next appointment, which the last guest must not enter.
import { listedName } from "./attendees.js";
import { confirmed } from "./confirm.js";
import { byId, find, make } from "./elements.js";
import { request } from "./invitation.js";
import { around, listOf, t } from "./texts.js";

const MAX_NAMES = 3;

/**
 * Asks about those who would enter without waiting, and voids their passes unless the host keeps them.
 * @param {import("./host.js").Entry[]} away
 * @returns {Promise<boolean>} false if the host cancels
 */
export async function confirmNextGuest(away) {
  const returning = away.filter(({ pass, leftAt }) => pass === "valid" && leftAt);
  if (!returning.length) return true;

  const names = returning.slice(0, MAX_NAMES).map(listedName);
  if (returning.length > MAX_NAMES) names.push(t("others"));
  const voids = find("admission-void", HTMLInputElement);
  voids.checked = true;
  byId("admission-options").hidden = false;
  const admits = await confirmed(t("admit"), ...around("mayReturn", make("span", {}, listOf(names)), returning.length));
  byId("admission-options").hidden = true;

  if (admits && voids.checked) await Promise.all(returning.map(({ id }) => request(`peer/${encodeURIComponent(id)}/void_pass`)));
  return admits;
}
