// The protobuf frames of the peer websocket: PeerMessage in proto/peer.proto.

type Bytes = Uint8Array<ArrayBuffer>;

const utf8 = (text: string) => new TextEncoder().encode(text);
const varint = (n: number): number[] => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >>> 7)]);

function field(number: number, ...parts: Bytes[]): Bytes {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const head = [...varint(number * 8 + 2), ...varint(length)];
  const bytes = new Uint8Array(head.length + length);
  let at = 0;
  for (const part of [head, ...parts]) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

function firstField(bytes: Bytes): [number: number, content: Bytes, rest: Bytes] {
  let at = 0;
  const readVarint = (): number => {
    const byte = bytes[at++] ?? 0;
    return byte < 128 ? byte : byte - 128 + 128 * readVarint();
  };
  const number = readVarint() >>> 3;
  const length = readVarint();
  return [number, bytes.subarray(at, at + length), bytes.subarray(at + length)];
}

/** The values of the repeated string that is field 1 of a message. */
function strings(message: Bytes): string[] {
  if (!message.length) return [];

  const [number, content, rest] = firstField(message);
  return number === 1 ? [new TextDecoder().decode(content), ...strings(rest)] : strings(rest);
}

const HOSTS = 100;
const WANTS_HOSTS = new Uint8Array([...varint(102 * 8), 1]);

export const authFrame = (token: string, clientId: string, lastPeerId = ""): Bytes =>
  field(2, field(1, utf8(token)), field(100, utf8(clientId)), field(101, utf8(lastPeerId)), WANTS_HOSTS);
export const mediaEventFrame = (event: string): Bytes => field(3, field(1, utf8(event)));

export function readFrame(frame: ArrayBuffer): { authenticated?: boolean; mediaEvent?: string; hosts?: string[] } {
  const [number, content] = firstField(new Uint8Array(frame));
  if (number === HOSTS) return { hosts: strings(content) };
  return number === 3 ? { mediaEvent: new TextDecoder().decode(firstField(content)[1]) } : { authenticated: number === 1 };
}
