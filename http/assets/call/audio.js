// @ts-check
// Keeps the client's audio elements in the page, and offers a button when the browser blocks them.
import { arrange, byId } from "./elements.js";
import { call } from "./session.js";

export function drawAudio() {
  arrange(byId("audio"), call.getAudioElements());
  byId("start-audio").hidden = !call.soundBlocked;
}

byId("start-audio").onclick = () => call.startAudio();
