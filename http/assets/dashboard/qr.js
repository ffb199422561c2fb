// QR codes of short texts (ISO/IEC 18004): bytes, error correction level L,
// versions 1 to 9, always the same mask, which every reader understands.

const checks = [7, 10, 15, 20, 26, 18, 20, 24, 30]; // error correction bytes of a block, by version
const blocks = [1, 1, 1, 1, 1, 2, 2, 2, 2]; // of equal length, by version

// capacity is how many bytes a version holds, those of error correction included.
function capacity(version) {
  const aligned = version === 1 ? 0 : Math.floor(version / 7) + 2;
  const modules = (16 * version + 128) * version + 64 - (aligned ? (25 * aligned - 10) * aligned - 55 : 0) - (version >= 7 ? 36 : 0);
  return Math.floor(modules / 8);
}

// times multiplies in the field of 256 elements of Reed and Solomon's code.
function times(a, b) {
  let product = 0;
  for (let bit = 7; bit >= 0; bit--) product = (product << 1) ^ ((product >> 7) * 0x11d) ^ (((b >> bit) & 1) * a);
  return product;
}

// correction is the remainder of a block's division by the code's polynomial.
function correction(block, length) {
  const divisor = [...Array(length - 1).fill(0), 1];
  for (let i = 0, root = 1; i < length; i++, root = times(root, 2)) {
    for (let j = 0; j < length; j++) divisor[j] = times(divisor[j], root) ^ (divisor[j + 1] ?? 0);
  }
  const rest = Array(length).fill(0);
  for (const byte of block) {
    const factor = byte ^ rest.shift();
    rest.push(0);
    divisor.forEach((d, i) => (rest[i] ^= times(d, factor)));
  }
  return rest;
}

// encode is the text as the bytes of a symbol; undefined if it is too long.
function encode(text) {
  const bytes = new TextEncoder().encode(text);
  const version = checks.findIndex((n, i) => capacity(i + 1) - n * blocks[i] >= bytes.length + 2) + 1;
  if (!version) return undefined;
  const [length, count] = [checks[version - 1], blocks[version - 1]];
  const room = capacity(version) - length * count;
  const half = [4, bytes.length >> 4, bytes.length & 15, ...[...bytes].flatMap((b) => [b >> 4, b & 15]), 0]; // mode, length, text, end
  const data = Array.from({ length: half.length / 2 }, (_, i) => (half[2 * i] << 4) | half[2 * i + 1]);
  for (let i = 0; data.length < room; i++) data.push(i % 2 ? 0x11 : 0xec);
  const size = room / count;
  const parts = Array.from({ length: count }, (_, i) => data.slice(i * size, (i + 1) * size));
  const ends = parts.map((part) => correction(part, length));
  const mixed = (lists) => lists[0].flatMap((_, i) => lists.map((list) => list[i]));
  return { version, bytes: [...mixed(parts), ...mixed(ends)] };
}

// check appends the remainder of a division, as format and version have it.
function check(value, bits, divisor) {
  let rest = value;
  for (let i = 0; i < bits; i++) rest = (rest << 1) ^ ((rest >> (bits - 1)) * divisor);
  return (value << bits) | rest;
}

// qr is a symbol's rows of modules, true where it is dark; undefined if the text is
// longer than 230 bytes.
export function qr(text) {
  const { version, bytes } = encode(text) ?? {};
  if (!version) return undefined;
  const size = 4 * version + 17;
  const rows = Array.from({ length: size }, () => Array(size)); // undefined: free for the text
  const set = (x, y, dark) => {
    if (x >= 0 && y >= 0 && x < size && y < size) rows[y][x] = Boolean(dark);
  };
  const square = (x, y, radius, dark) => {
    for (let dy = -radius; dy <= radius; dy++) {
      for (let dx = -radius; dx <= radius; dx++) set(x + dx, y + dy, dark(Math.max(Math.abs(dx), Math.abs(dy))));
    }
  };
  for (let i = 0; i < size; i++) {
    set(6, i, i % 2 === 0);
    set(i, 6, i % 2 === 0);
  }
  for (const [x, y] of [[3, 3], [size - 4, 3], [3, size - 4]]) square(x, y, 4, (d) => d !== 2 && d !== 4);
  const middle = version >= 7 ? [2 * version + 8] : [];
  const lines = version === 1 ? [] : [6, ...middle, size - 7];
  for (const x of lines) {
    for (const y of lines) {
      if ((x === 6 && (y === 6 || y === size - 7)) || (x === size - 7 && y === 6)) continue; // a corner
      square(x, y, 2, (d) => d !== 1);
    }
  }
  const format = check(0b01000, 10, 0x537) ^ 0x5412; // level L, mask 0
  for (let i = 0; i < 15; i++) {
    const dark = (format >> i) & 1;
    if (i < 8) set(8, i < 6 ? i : i + 1, dark);
    else set(i === 8 ? 7 : 14 - i, 8, dark);
    if (i < 8) set(size - 1 - i, 8, dark);
    else set(8, size - 15 + i, dark);
  }
  set(8, size - 8, true);
  for (let i = 0; version >= 7 && i < 18; i++) {
    const dark = (check(version, 12, 0x1f25) >> i) & 1;
    const [a, b] = [size - 11 + (i % 3), Math.floor(i / 3)];
    set(a, b, dark);
    set(b, a, dark);
  }
  let bit = 0;
  for (let right = size - 1; right > 0; right -= 2) { // in pairs of columns, up and down
    if (right === 6) right = 5;
    for (let step = 0; step < size; step++) {
      const y = (right + 1) & 2 ? step : size - 1 - step;
      for (const x of [right, right - 1]) {
        if (rows[y][x] !== undefined) continue;
        const dark = (bytes[bit >> 3] >> (7 - (bit & 7))) & 1; // none is left for the last few: light
        rows[y][x] = Boolean(dark ^ ((x + y + 1) & 1));
        bit++;
      }
    }
  }
  return rows;
}
