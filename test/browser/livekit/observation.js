// What the participants of TestLiveKitComparison have in common.
import { pitchOf } from "./participant.js";

const FRESH_MS = 1000;

/** The pitch or the label that a track has had within the last second, or 0. */
export class Reading {
  #value = 0;
  #at = 0;

  get recent() {
    return performance.now() - this.#at < FRESH_MS ? this.#value : 0;
  }

  /** Takes the label of a video frame. */
  see(label) {
    if (label) [this.#value, this.#at] = [label, performance.now()];
  }

  /** Takes a block of audio, and ignores one that is not a loud tone throughout. Pitches are multiples of 50 Hz. */
  hear(samples, rate) {
    const step = rate / 100;
    for (let i = 0; i < samples.length; i += step) if (!samples.subarray(i, i + step).some((sample) => sample > 2000)) return;
    const pitch = pitchOf(samples, rate);
    if (Math.abs(pitch - 50 * Math.round(pitch / 50)) <= 10) this.see(50 * Math.round(pitch / 50));
  }
}
