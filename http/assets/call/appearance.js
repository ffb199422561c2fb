// @ts-check
// The call's name, and the title, color and logo of the server or the project.
import { here } from "./api.js";
import { byId, find, setText } from "./elements.js";
import { info } from "./invitation.js";
import { t } from "./texts.js";

/** A room's id is its name, unless the server has generated it. */
function roomName() {
  const name = info.room.replace(/^[a-z\d-]+_p[a-z2-7]{10}--/, ""); // a project's prefix means nothing to its guests
  return /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/.test(name) ? t("roomName", { id: name.slice(0, 8) }) : name;
}

/** With a title, only hosts see the room's name, because they may have several. */
export const lobbyName = () => (info.appearance?.title && !info.host ? "" : roomName());

/** @param {number} waiting guests */
export function drawTitle(waiting) {
  const name = info.appearance?.title || roomName() || t("call");
  document.title = waiting ? t("titleWaiting", { count: waiting, name }) : name;
  setText(byId("room"), name);
}

export function startAppearance() {
  const { title = "", logo, accent } = info.appearance ?? {};
  setText(byId("brand-title"), title);
  for (const [scheme, color] of Object.entries(accent ?? {})) document.documentElement.style.setProperty(`--brand-${scheme}`, color);
  if (!logo) return;

  for (const image of [find("lobby-logo", HTMLImageElement), find("logo", HTMLImageElement)]) {
    Object.assign(image, { src: here(logo), hidden: false, onerror: () => (image.hidden = true) });
  }
}
