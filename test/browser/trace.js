// Writes a page's websockets and their media events to the console, which a failed test shows.

const trace = (text) => console.debug(`${new Date().toISOString().slice(11, 23)} ${text}`);

function traceFrame(direction, frame) {
  const event = /\{".*/s.exec(new TextDecoder().decode(frame))?.[0];
  if (!event || /"(vadNotification|playbackStats|bandwidthEstimation|candidate|trackVariantBitrates)"/.test(event)) return;
  const short = event.replace(/"sdp":"[^"]*"|"(password|username)":"[^"]*"/g, "").replace(/(-[\da-f]{4}){3}-[\da-f]{12}|"/g, "");
  trace(`${direction} ${short.slice(0, 400)}`);
}

globalThis.WebSocket = class extends WebSocket {
  constructor(...args) {
    super(...args);
    trace("websocket connecting");
    this.addEventListener("open", () => trace("websocket open"));
    this.addEventListener("close", ({ code, reason }) => trace(`websocket closed ${code} ${reason}`));
    this.addEventListener("message", ({ data }) => traceFrame("<", data));
  }

  send(frame) {
    traceFrame(">", frame);
    super.send(frame);
  }
};
