// @ts-check
// The list of participants, with a host's buttons.
import { confirmed } from "./confirm.js";
import { matcher, onPress } from "./dom.js";
import { byId, find, make, makeBadge, setButton, setSymbol, setText } from "./elements.js";
import { replaceLinks } from "./host.js";
import { info, muteTrack, removePeer, request } from "./invitation.js";
import { attempt } from "./notices.js";
import { isLive } from "./attendees.js";
import { VisibleRows } from "./rows.js";
import { PAGE_SIZE } from "./session.js";

/** @typedef {import("./attendees.js").Attendee} Attendee */

/** @param {{id: string, name: string}} peer a participant or a viewer */
export async function confirmRemoval({ id, name }) {
  const [revoke, waitingRoom] = [find("removal-revoke", HTMLInputElement), find("removal-waiting", HTMLInputElement)];
  revoke.checked = waitingRoom.checked = byId("removal-options").hidden = false;
  const removes = await confirmed("Remove", "Remove ", make("bdi", {}, name), " from the call?");
  byId("removal-options").hidden = true;
  if (!removes) return;
  byId("participants-title").focus(); // the row is about to go
  // These come first, so that the participant cannot return in between. If one fails, the removal still follows.
  await attempt(async () => {
    try {
      if (waitingRoom.checked) await request("settings?waitingRoom=true");
      if (revoke.checked) await replaceLinks();
    } finally {
      await removePeer(id);
    }
  });
}

/**
 * The host's button for some of an attendee's tracks. It mutes them, or undoes that.
 * @param {HTMLButtonElement} button
 * @param {Attendee} attendee
 * @param {import("./attendees.js").Track[]} tracks
 * @param {Record<"mute" | "allow", [import("./elements.js").Icon, string]>} looks
 */
function drawMuteButton(button, { id, own, component }, tracks, { mute, allow }) {
  const live = own ? [] : tracks.filter(isLive);
  const mutes = live.length > 0;
  const affected = mutes ? live : tracks.filter(({ mutedBy }) => mutedBy === "server");
  button.hidden = !info.host || component || !affected.length;
  setSymbol(button, ...(mutes ? mute : allow), !mutes);
  onPress(button, () => attempt(() => Promise.all(affected.map(({ trackId }) => muteTrack(id, trackId, mutes)))));
}

function makeRow() {
  const symbol = (/** @type {string} */ className) => make("span", { role: "img", className });
  const button = () => make("button", { type: "button" });
  const [badge, name, hand, muted] = [makeBadge(), make("bdi"), symbol("hand"), symbol("muted")];
  const [you, audio, video, screen, remove] = [make("span", { className: "dim" }, " (you)"), button(), button(), button(), button()];
  setSymbol(hand, "hand", "hand raised");
  setSymbol(muted, "microphoneOff", "muted");
  return {
    item: make("li", {}, badge, make("span", { className: "name" }, name, you), hand, muted, screen, audio, video, remove),
    /** @param {Attendee} attendee */
    draw(attendee) {
      setText(name, attendee.name);
      const who = attendee.name;
      const shared = attendee.tracks.filter((track) => track === attendee.screen || track === attendee.screenAudio);
      const others = (/** @type {string} */ kind) => attendee.tracks.filter((track) => track.kind === kind && !shared.includes(track));
      drawMuteButton(audio, attendee, others("audio"), { mute: ["microphone", `Mute ${who}`], allow: ["microphoneOff", `Let ${who} unmute`] });
      drawMuteButton(video, attendee, others("video"), { mute: ["camera", `Stop video of ${who}`], allow: ["cameraOff", `Let ${who} start video`] });
      drawMuteButton(screen, attendee, shared, { mute: ["screen", `Hide screen of ${who}`], allow: ["screen", `Let ${who} share a screen`] });
      if (attendee.phone) video.hidden = screen.hidden = true;
      setSymbol(remove, "remove", `Remove ${attendee.name}`);
      onPress(remove, () => confirmRemoval(attendee));
      remove.hidden = !info.host || attendee.own || attendee.component;
      badge.hidden = !attendee.verified;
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
  setText(byId("participants-found"), !search.value.trim() ? "" : found.length ? `${found.length} found` : "No participant matches.");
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
  setButton(button, "people", "Participants");
  button.ariaLabel = "Participants";
  button.dataset.count = button.ariaDescription = String(attendees.length);
}
