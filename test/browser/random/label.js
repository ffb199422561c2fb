// The left half of a frame has a colour that encodes a label from 1 to 63, and the right half changes with every frame.

export const CAMERA = { width: 480, height: 270, rate: 5 }; // Chromium needs this size for two simulcast layers
const STEP = 85; // four levels per channel survive any encoding

/** Returns red, green and blue of both halves. */
export const colours = (label, frame) => [[4, 2, 0].map((shift) => STEP * ((label >> shift) & 3)), Array(3).fill(15 * (frame % 17))];

/** Reads a pixel of each half. */
export const readColours = (left, right) => ({ label: [0, 1, 2].reduce((label, at) => 4 * label + Math.round(left[at] / STEP), 0), value: right[0] });
