// The same meeting application, written for each kind of SDK. Each keeps a media element with the
// attributes data-peer and data-source for every remote track.
import * as sdk from "sdk";
import { reportRecoveries } from "../recoveries.js";

// The test goes on without waiting for the server, so a later step may cancel an earlier one.
const report = (error) => console.info(`rejected: ${error}`);

/** For every release of Fjord's client. One Call serves all visits. */
export function fjordApp(options) {
  const call = new sdk.Call(options);
  const announce = reportRecoveries(call);
  call.show(document.body);
  call.on("stateChanged", ({ text }) => console.info(text));
  let devices = 0;
  return {
    join(host, token) {
      announce();
      return call.join(host, token, {});
    },
    leave: () => call.leave(),
    async start(source) {
      const device = call[source];
      const before = device.stream;
      let settled = false;
      device.start(source === "screen" ? undefined : `device ${devices++}`).catch(report).finally(() => {
        settled = true;
      });
      while (device.stream === before && !settled) await new Promise((done) => setTimeout(done, 10));
    },
    stop: (source) => call[source].stop(),
    mute: (source, muted) => call[source].setMuted(muted),
    subscribe(id, wanted) {
      if (wanted) call.subscribe({ id });
      else call.unsubscribe({ id });
      call.setAlwaysHeard?.({ id }); // which must not override the subscription
      if (call.playsAudio) call.setVolume?.({ id }, wanted ? 1 : 0);
    },
    elements: () => [...document.querySelectorAll("[data-peer]:not([data-local])"), ...(call.getAudioElements?.() ?? [])],
    client: () => call,
    connected: () => call.state.status === "connected",
  };
}

/** For Fishjam's ts-client, which leaves devices and elements to the application. */
export function fishjamApp() {
  const streams = {}; // by source
  const muted = {};
  let client;
  let connection; // from `joined` until the websocket closes

  async function publish({ published }, source) {
    const stream = streams[source];
    const own = published[source];
    if (own?.stream === stream) return;
    if (!stream) {
      delete published[source];
      await client.removeTrack(own.id);
    } else if (own) {
      own.stream = stream;
      await client.replaceTrack(own.id, stream.getTracks()[0]);
    } else {
      const layers = [{ enabled: true, activeEncodings: ["l", "m", "h"], disabledEncodings: [] }, new Map([["l", 150], ["m", 500], ["h", 1500]])];
      const id = await client.addTrack(stream.getTracks()[0], stream, { type: source }, ...(source === "camera" ? layers : []));
      published[source] = { id, stream };
    }
  }

  function update(source) {
    for (const track of streams[source]?.getTracks() ?? []) track.enabled = !muted[source];
    const current = connection;
    if (current) current.queue = current.queue.then(() => current === connection && publish(current, source)).catch(report);
  }

  function use(source, stream) {
    for (const track of streams[source]?.getTracks() ?? []) track.stop();
    streams[source] = stream;
    update(source);
  }

  function disconnected() {
    connection = undefined;
    document.body.replaceChildren();
  }

  return {
    join(host, token) {
      client = new sdk.FishjamClient({ reconnect: { maxAttempts: 100, initialDelay: 200, delay: 100, addTracksOnReconnect: false } });
      reportRecoveries(client);
      client.on("socketClose", disconnected);
      client.on("joined", () => {
        connection = { published: {}, queue: Promise.resolve() };
        for (const source of Object.keys(streams)) update(source);
      });
      client.on("trackReady", ({ trackId, track, endpoint, metadata }) => {
        document.getElementById(trackId)?.remove();
        const element = Object.assign(document.createElement(track.kind), { id: trackId, autoplay: true, srcObject: new MediaStream([track]) });
        Object.assign(document.body.appendChild(element).dataset, { peer: endpoint.id, source: metadata?.type });
      });
      client.on("trackRemoved", ({ trackId }) => document.getElementById(trackId)?.remove());
      client.connect({ token, peerMetadata: {}, signaling: { host } });
      return new Promise((resolve, reject) => client.on("joined", resolve).on("authError", reject));
    },
    leave() {
      client.reconnectManager.reset(); // the SDK's disconnect leaves a planned reconnect running
      client.removeAllListeners();
      client.disconnect();
      disconnected();
      for (const source of Object.keys(streams)) use(source);
    },
    async start(source) {
      const { mediaDevices } = navigator;
      use(source, await (source === "screen" ? mediaDevices.getDisplayMedia() : mediaDevices.getUserMedia({ video: source === "camera" })));
    },
    stop: (source) => use(source),
    mute(source, value) {
      muted[source] = value;
      update(source);
    },
    elements: () => [...document.querySelectorAll("[data-peer]")],
    client: () => client,
    connected: () => Boolean(connection),
  };
}
