// A participant of TestRandomMeeting.
import "../trace.js";
import { fishjamApp, fjordApp } from "./apps.js";
import { labels, readFrame } from "./devices.js";
import { livekitApp } from "./livekit.js";

// Fjord's client pauses videos that are out of view, so all must fit into the window.
document.head.appendChild(document.createElement("style")).textContent = "video { width: 64px; height: 36px }";

let app;

/** Firefox never settles getStats if the connection closes meanwhile. */
async function statistics() {
  const none = new Promise((resolve) => setTimeout(resolve, 2000));
  return [...((await Promise.race([app.client()?.getStatistics().catch(() => {}), none]))?.values() ?? [])];
}

function readAudio(element, reports) {
  const id = element.srcObject?.getAudioTracks()[0]?.id;
  const report = reports.find(({ type, trackIdentifier }) => type === "inbound-rtp" && trackIdentifier === id);
  return report && { value: report.totalAudioEnergy ?? 0 };
}

globalThis.peer = {
  load({ name, options }) {
    app = { fjordApp, fishjamApp, livekitApp }[name](options ?? {});
  },
  join: async ({ host, token }) => void (await app.join(host, token)),
  leave: () => app.leave(),
  start({ source, label }) {
    labels[source] = label;
    return app.start(source);
  },
  stop: ({ source }) => app.stop(source),
  mute: ({ source, muted }) => app.mute(source, muted),
  subscribe: ({ id, wanted }) => app.subscribe(id, wanted),
  permissions: () => app.client().permissions,

  // observe returns what the user sees and hears at this moment.
  async observe() {
    const reports = await statistics();
    const playing = app.elements().filter(({ paused, dataset }) => !paused && dataset.peer).flatMap((element) => {
      const reading = element.localName === "video" ? readFrame(element) : readAudio(element, reports);
      return reading ? { peer: element.dataset.peer, kind: element.localName, ...reading } : [];
    });
    return { connected: app.connected(), peers: Object.keys(app.client()?.getRemotePeers() ?? {}), playing };
  },

  // look is logged when a test fails.
  async look() {
    const fields = ["type", "kind", "mid", "rid", "ssrc", "active", "packetsSent", "packetsReceived", "framesEncoded", "framesDecoded", "pliCount"];
    const streams = (await statistics()).filter(({ type }) => /^(in|out)bound-rtp/.test(type));
    return { ...(await this.observe()), streams: JSON.parse(JSON.stringify(streams, fields)) };
  },
};
