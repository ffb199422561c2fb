// @ts-check
// Copies the links to this call, if they still admit guests.
import { copy } from "./dom.js";
import { byId } from "./elements.js";
import { info, loadInfo } from "./invitation.js";
import { Refusal, t } from "./texts.js";

/** Why this page's link admits no further guest, or "". */
export const deadLinkText = () => (!info.expired ? "" : info.revoked ? t("linkRevoked") : t("linkExpired"));

/** @param {() => string | undefined} invitation */
async function validLink(invitation) {
  await loadInfo().catch((error) => error.status === 410 && Promise.reject(error));
  if (info.expired) throw new Refusal(deadLinkText());

  const link = new URL(`#${invitation()}`, location.href);
  link.searchParams.delete("lang"); // its next holder may read another language
  return link.href;
}

/** @param {() => string | undefined} invitation is called once the server has confirmed the link */
export const copyLink = (invitation) => copy(validLink(invitation), byId("call"));
