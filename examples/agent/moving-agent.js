// Adds to the SDK's agent the parts of proto/agent.proto that moves and captions need.
import dns from "node:dns";
import { FishjamAgent } from "@fishjam-cloud/js-server-sdk";

const varint = (n) => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >> 7)]);
const numberField = (field, n) => [...varint(field << 3), ...varint(n)];

function bytesField(field, ...parts) {
  const bytes = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.from([...varint((field << 3) | 2), ...varint(bytes.length), ...bytes]);
}

// Returns the fields of a protobuf message by number. The protocol has only integers and bytes.
function decode(bytes) {
  const fields = {};
  let at = 0;
  const read = () => (bytes[at] >= 128 ? bytes[at++] - 128 + 128 * read() : bytes[at++]);
  while (at < bytes.length) {
    const [tag, value] = [read(), read()];
    fields[tag >> 3] = tag & 7 ? bytes.subarray(at, at + value) : value;
    if (tag & 7) at += value;
  }
  return fields;
}

// Nodes may share a DNS name without a load balancer, and a draining node still accepts connections.
// Node's WebSocket has no option for the address, so this starts each lookup's result at a random one.
export function rotateAddresses(name) {
  const { lookup } = dns;
  dns.lookup = (host, options, done) => {
    if (host !== name || !options?.all) return lookup(host, options, done);
    return lookup(host, options, (error, found) => {
      found?.push(...found.splice(0, Math.floor(Math.random() * found.length)));
      done(error, found);
    });
  };
}

// Also emits "authenticated", "moveWarning" and "trackClosed".
export class MovingAgent extends FishjamAgent {
  setupConnection(token) {
    this.client.send(bytesField(1, bytesField(1, token), numberField(101, 1)));
    this.resolveConnectionPromise();
  }

  // Is createTrack for PCM with an id of your choice. Listeners keep a track whose id stays the same.
  addTrack(id, sampleRate, metadata) {
    const track = bytesField(1, bytesField(1, id), numberField(2, 2), bytesField(3, JSON.stringify(metadata)));
    const codec = bytesField(2, numberField(1, 1), numberField(2, sampleRate), numberField(3, 1));
    this.client.send(bytesField(2, track, codec));
  }

  sendCaption({ id, peerId, trackId, text, final }) {
    const fields = [bytesField(1, id), bytesField(2, peerId), bytesField(3, trackId), bytesField(4, text), numberField(5, Number(final))];
    this.client.send(bytesField(101, ...fields));
  }

  dispatchNotification(message) {
    const { 1: authenticated, 101: warning, 102: playback } = decode(Buffer.from(message.data));
    if (authenticated) {
      this.emit("authenticated");
    } else if (warning) {
      this.emit("moveWarning", { address: decode(warning)[1]?.toString() });
    } else if (playback) {
      const { 1: trackId, 5: offset = 0 } = decode(playback);
      this.emit("trackClosed", { trackId: trackId.toString(), offset });
    } else {
      super.dispatchNotification(message);
    }
  }
}
