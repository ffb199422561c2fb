// The time from the publisher's microphone and camera to the subscriber's tracks, from the records of content.js.
const LONGEST_MS = 900; // the level of the voice nearly repeats after 1.25 s
const best = (candidates, cost) => candidates.map((c) => [cost(c), c]).reduce((a, b) => (b[0] < a[0] ? b : a), [Infinity])[1];

/** The age of the frame that is shown at a time, when it appeared. A freeze is counted elsewhere. */
export function videoDelay(sent, received, at) {
  const [shownAt, number] = received.findLast(([t]) => t <= at) ?? [];
  return shownAt - sent.findLast(([t, n]) => t < shownAt && n === number)?.[0];
}

/** The shift at which the levels of the second around a time match best. */
export function audioDelay(sent, received, at) {
  const heard = received.filter(([t]) => Math.abs(t - at) < 500);
  if (heard.length < 50) return NaN;
  const starts = [...sent.keys()].filter((i) => i + heard.length <= sent.length && sent[i][0] < heard[0][0] && sent[i][0] > heard[0][0] - LONGEST_MS);
  const start = best(starts, (i) => heard.reduce((sum, [, level], k) => sum + Math.abs(level - sent[i + k][1]), 0));
  return start === undefined ? NaN : heard.reduce((sum, [t], k) => sum + t - sent[start + k][0], 0) / heard.length;
}
