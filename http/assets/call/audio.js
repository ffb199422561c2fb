// @ts-check
// Keeps the client's audio elements in the page, and offers a button when the browser blocks them.
import { arrange, byId } from "./elements.js";
import { call } from "./session.js";

export function drawAudio() {
  arrange(byId("audio"), call.getAudioElements());
  byId("start-audio").hidden = !call.soundBlocked;
}

byId("start-audio").onclick = () => call.startAudio();

/** Plays two short tones. A browser that blocks them also blocks the call's audio, which the button reports. */
export function chime() {
  if (!window.AudioContext) return; // the title and the host tools show who waits
  const context = new AudioContext();
  const [tone, volume, now] = [context.createOscillator(), context.createGain(), context.currentTime];
  tone.frequency.setValueAtTime(660, now).setValueAtTime(880, now + 0.15);
  volume.gain.setValueAtTime(0.2, now).exponentialRampToValueAtTime(0.001, now + 0.7);
  tone.connect(volume).connect(context.destination);
  tone.start();
  setTimeout(() => context.close(), 1500);
}
