// page.js for a peer that keeps each Opus packet that it sends or receives.
import "./page.js";

// keep runs in a worker, which passes each frame on unchanged.
function keep() {
  const kept = { sent: new Set(), received: new Set() };

  // blocks splits a payload of RFC 2198 into its packets, oldest first.
  function blocks(payload) {
    const lengths = [];
    let at = 0;
    for (; payload[at] & 0x80; at += 4) lengths.push((payload[at + 2] & 3) << 8 | payload[at + 3]);
    at++;
    const packets = [];
    for (const length of lengths) {
      packets.push(payload.subarray(at, at + length));
      at += length;
    }
    return [...packets, payload.subarray(at)];
  }

  self.onrtctransform = ({ transformer: { readable, writable, options } }) => readable.pipeThrough(new TransformStream({
    transform(frame, controller) {
      const payload = new Uint8Array(frame.data);
      // The client turns RED on and off. Its header begins with Opus's payload type, as no mono Opus packet does.
      const packets = (payload[0] & 0x7f) === 111 ? blocks(payload) : [payload];
      for (const packet of packets) kept[options].add(btoa(String.fromCharCode(...packet)));
      controller.enqueue(frame);
    },
  })).pipeTo(writable);
  self.onmessage = ({ data, ports: [port] }) => port.postMessage([...kept[data]]);
}

const worker = new Worker(URL.createObjectURL(new Blob([`(${keep})()`], { type: "text/javascript" })));

// Chromium ignores a transform that is not set in the task that creates the transceiver.
globalThis.RTCPeerConnection = class extends globalThis.RTCPeerConnection {
  addTransceiver(...args) {
    const transceiver = super.addTransceiver(...args);
    const { direction, sender, receiver } = transceiver;
    if (receiver.track.kind === "audio" && direction === "sendonly") sender.transform = new RTCRtpScriptTransform(worker, "sent");
    if (receiver.track.kind === "audio" && direction === "recvonly") receiver.transform = new RTCRtpScriptTransform(worker, "received");
    return transceiver;
  }
};

// audioPackets returns those of a direction, "sent" or "received", in base64.
globalThis.peer.audioPackets = ({ direction }) => new Promise((resolve) => {
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = ({ data }) => resolve(data);
  worker.postMessage(direction, [port2]);
});
