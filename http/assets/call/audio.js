// @ts-check
// Plays the audio of the other participants, independently of the layout.
import { byId, make } from "./elements.js";
import { call } from "./session.js";

/** @type {Map<string, () => void>} What stops each track, by its id. */
const playing = new Map();

/** @param {import("./attendees.js").Attendee[]} attendees */
export function playAudio(attendees) {
  const tracks = attendees.flatMap(({ own, tracks }) => (own ? [] : tracks.filter(({ kind }) => kind === "audio")));
  for (const [id, stop] of playing) {
    if (tracks.some(({ trackId }) => trackId === id)) continue;
    stop();
    playing.delete(id);
  }
  for (const { trackId, endpoint } of tracks.filter(({ trackId }) => !playing.has(trackId))) {
    const element = byId("audio").appendChild(make("audio"));
    element.dataset.peer = endpoint.id;
    const detach = call.attach(trackId, element);
    playing.set(trackId, () => {
      detach();
      element.remove();
    });
  }
  byId("start-audio").hidden = !call.soundBlocked;
}

byId("start-audio").onclick = () => call.startAudio();
