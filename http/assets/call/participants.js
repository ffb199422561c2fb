// @ts-check
// The list of participants, with a host's buttons.
import { confirmed } from "./confirm.js";
import { matcher, onPress } from "./dom.js";
import { byId, find, make, makeBadge, setButton, setSymbol, setText } from "./elements.js";
import { explain } from "./errors.js";
import { change, mutedSources, replaceLinks } from "./host.js";
import { info, loadInfo, removePeer, request } from "./invitation.js";
import { attempt } from "./notices.js";
import { isLive } from "./attendees.js";
import { VisibleRows } from "./rows.js";
import { call, PAGE_SIZE } from "./session.js";
import { around, format, Refusal, sentences, t } from "./texts.js";

/** @typedef {import("./attendees.js").Attendee} Attendee */

/** @param {{id: string, name: string, verified: boolean}} peer a participant or a viewer */
export async function confirmRemoval({ id, name, verified }) {
  const [revoke, waitingRoom] = [find("removal-revoke", HTMLInputElement), find("removal-waiting", HTMLInputElement)];
  revoke.checked = byId("removal-options").hidden = false;
  waitingRoom.checked = !verified; // or the link would let them in again
  revoke.disabled = Boolean(info.revoked);
  byId("removal-links").hidden = verified; // the backend has let them in, not a link
  byId("removal-note").hidden = verified || !revoke.disabled;
  const removes = await confirmed(t("remove"), ...around("removeQuestion", make("bdi", {}, name)));
  byId("removal-options").hidden = true;
  if (!removes) return;
  byId("participants-title").focus(); // the row is about to go
  // These come first, so that the participant cannot return in between. If one fails, the removal still follows.
  await attempt(async () => {
    try {
      if (waitingRoom.checked) await request("settings?waitingRoom=true");
      if (revoke.checked) await replaceLinks();
    } catch (error) {
      void loadInfo().catch(() => {}); // another host may have revoked this one's link
      throw new Refusal(sentences(t("removedButCanReturn", { name }), explain(error)));
    } finally {
      await removePeer(id);
    }
  });
}

/**
 * The host's button for a source of an attendee. It mutes it, or undoes that.
 * @param {HTMLButtonElement} button
 * @param {Attendee} attendee
 * @param {"microphone" | "camera" | "screen"} source
 * @param {Record<"mute" | "allow", [import("./elements.js").Icon, string]>} looks
 */
function drawMuteButton(button, { id, own, component, tracks, screen, screenAudio }, source, { mute, allow }) {
  const sourceOf = (/** @type {import("./attendees.js").Track} */ track) =>
    track === screen || track === screenAudio ? "screen" : track.kind === "audio" ? "microphone" : "camera";
  const ofSource = tracks.filter((track) => sourceOf(track) === source);
  const mutes = !own && ofSource.some(isLive);
  // A track shows a mute sooner than the next poll. A screen's audio is also muted with everyone's.
  const isMuted = mutedSources(id).includes(source) || ofSource.some((track) => track.mutedBy === "server" && track !== screenAudio);

  button.hidden = !info.host || component || !(mutes || isMuted);
  setSymbol(button, ...(mutes ? mute : allow), !mutes);
  onPress(button, () => change(`peer/${encodeURIComponent(id)}/${mutes ? "mute" : "unmute"}?source=${source}`));
}

/**
 * How loud this browser plays an attendee.
 * @param {HTMLInputElement} slider
 * @param {Attendee} attendee
 */
function drawVolume(slider, attendee) {
  slider.hidden = attendee.own || !call.permissions.subscribe;
  slider.ariaLabel = slider.title = t("volumeOf", { name: attendee.name });
  slider.value = String(Math.round(100 * call.getVolume(attendee)));
  slider.ariaValueText = `${slider.value}%`;
  slider.oninput = () => call.setVolume(attendee, slider.valueAsNumber / 100);
}

function makeRow() {
  const symbol = (/** @type {string} */ className) => make("span", { role: "img", className });
  const button = () => make("button", { type: "button" });
  const [badge, name, hand, muted] = [makeBadge(), make("bdi"), symbol("hand"), symbol("muted")];
  const [you, audio, video, screen, remove] = [make("span", { className: "dim" }, ` ${t("ownRow")}`), button(), button(), button(), button()];
  const role = make("span", { className: "role" });
  const volume = make("input", { type: "range", min: "0", max: "100", step: "5" });
  const person = make("span", { className: "person" }, badge, make("span", { className: "name" }, name, you), role, volume);
  setSymbol(hand, "hand", t("handRaised"));
  setSymbol(muted, "microphoneOff", t("muted"));
  return {
    item: make("li", {}, person, hand, muted, screen, audio, video, remove),
    /** @param {Attendee} attendee */
    draw(attendee) {
      setText(name, attendee.name);
      const who = { name: attendee.name };
      drawMuteButton(audio, attendee, "microphone", { mute: ["microphone", t("muteName", who)], allow: ["microphoneOff", t("unmuteName", who)] });
      drawMuteButton(video, attendee, "camera", { mute: ["camera", t("stopVideoName", who)], allow: ["cameraOff", t("startVideoName", who)] });
      drawMuteButton(screen, attendee, "screen", { mute: ["screen", t("hideScreenName", who)], allow: ["screen", t("shareScreenName", who)] });
      if (attendee.phone) video.hidden = screen.hidden = true;
      setSymbol(remove, "remove", t("removeName", who));
      onPress(remove, () => confirmRemoval(attendee));
      remove.hidden = !info.host || attendee.own || attendee.component;
      badge.hidden = !attendee.verified;
      drawVolume(volume, attendee);
      setText(role, attendee.agent ? t("agent") : t("host"));
      role.hidden = !attendee.agent && !info.hosts?.includes(attendee.id);
      you.hidden = !attendee.own;
      hand.hidden = !attendee.hand;
      muted.hidden = !attendee.muted || attendee.component || !audio.hidden;
    },
  };
}

const search = find("participant-search", HTMLInputElement);
/** @type {VisibleRows<Attendee>} */
const rows = new VisibleRows(byId("participant-list"), makeRow);
/** @type {Attendee[]} */
let listed = [];

/** Raised hands come first, in the order in which they were raised. */
function drawList() {
  const rank = (/** @type {Attendee} */ { hand }) => hand || Number.MAX_VALUE;
  const matches = matcher(search.value);
  const found = listed.filter(({ name }) => matches(name));
  rows.draw(found.sort((a, b) => rank(a) - rank(b)));
  setText(byId("participants-found"), !search.value.trim() ? "" : found.length ? t("found", { count: found.length }) : t("noneFound"));
}

search.oninput = () => {
  byId("participant-list").scrollTop = 0;
  drawList();
};

/** @param {Attendee[]} attendees */
export function drawParticipants(attendees) {
  const { hidden } = byId("participants");
  if (hidden) search.value = "";
  listed = hidden && attendees.length > PAGE_SIZE ? [] : attendees;
  drawList();
  const button = byId("show-participants");
  setButton(button, "people", t("participants"));
  button.ariaLabel = t("participants");
  button.dataset.count = button.ariaDescription = attendees.length ? format(attendees.length) : "0"; // the lobby does not wait for Intl
}
