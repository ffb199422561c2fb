import type { TrackEncoding } from "./types.js";

export const ENCODINGS: TrackEncoding[] = ["l", "m", "h"];

/** By how much each simulcast layer is scaled down. A layer that is absent is not sent. */
export type Ladder = Partial<Record<TrackEncoding, number>>;

const THREE: Ladder = { l: 4, m: 2, h: 1 };
const TWO: Ladder = { l: 2, m: 1 };
const ONE: Ladder = { l: 1 };

/**
 * The layers for a source. Chromium encodes only the first two layers below 960×540 and only the
 * first below 480×270, so the last of those must have the source's size. If the application has
 * turned that layer off, it gets the sizes that it asked for.
 */
export function fitLadder({ width = 0, height = 0 }: MediaTrackSettings, turnedOff: TrackEncoding[]): Ladder {
  const pixels = width * height;
  if (!pixels || pixels >= 960 * 540) return THREE;
  const [ladder, top] = pixels >= 480 * 270 ? ([TWO, "m"] as const) : ([ONE, "l"] as const);
  return turnedOff.includes(top) ? THREE : ladder;
}

/** The layers to encode: those up to the highest wanted one, or else the lowest that is available. */
export function layersToSend(available: TrackEncoding[], highest: TrackEncoding): TrackEncoding[] {
  const wanted = available.filter((rid) => ENCODINGS.indexOf(rid) <= ENCODINGS.indexOf(highest));
  return wanted.length ? wanted : available.slice(0, 1);
}

/** A layer's share of the pixels of all layers. */
export function shareOfPixels(ladder: Ladder, rid: TrackEncoding): number {
  return (ladder[rid] ?? 1) ** -2 / Object.values(ladder).reduce((sum, scale) => sum + scale ** -2, 0);
}
