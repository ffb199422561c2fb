// The part of a participant in which LiveKit's browser and Node SDKs have the same API.

const TOPIC = "test";
const EVENTS = [
  "Reconnecting", "SignalReconnecting", "Reconnected", "Disconnected", "ParticipantConnected", "ParticipantDisconnected",
  "TrackPublished", "TrackUnpublished", "TrackSubscribed", "TrackUnsubscribed", "TrackSubscriptionFailed", "TrackMuted", "TrackUnmuted",
  "LocalTrackUnpublished", "EncryptionError", "RoomMetadataChanged", "ParticipantMetadataChanged", "ParticipantAttributesChanged", "Moved",
];

const digest = async (chunks) => String(new Uint8Array(await crypto.subtle.digest("SHA-1", await new Blob(chunks).arrayBuffer())));

/** Returns the frequency of a tone. */
export function pitchOf(samples, rate) {
  let rises = 0;
  for (let i = 1; i < samples.length; i++) rises += samples[i - 1] < 0 && samples[i] >= 0;
  return Math.round((rises * rate) / samples.length);
}

/** Returns the functions that the Go test calls. `read` says what has been decoded of a remote publication. */
export function participant(sdk, room, read) {
  const [events, messages] = [[], []];
  for (const name of EVENTS.filter((name) => sdk.RoomEvent[name])) {
    room.on(sdk.RoomEvent[name], (...args) => {
      const detail = args.find((arg) => arg?.identity)?.identity ?? String(args[0] ?? "");
      events.push({ name, detail });
      console.info(`${new Date().toISOString().slice(11, 23)} ${name} ${detail} ${args.find((arg) => arg instanceof Error) ?? ""}`);
    });
  }
  const keep = (kind, from, text) => messages.push({ kind, from: from?.identity, text });
  room.on(sdk.RoomEvent.DataReceived, (payload, from) => keep("data", from, new TextDecoder().decode(payload).trimEnd()));
  room.registerTextStreamHandler(TOPIC, (reader, from) => reader.readAll().then((text) => keep("text", from, text), console.error));
  room.registerByteStreamHandler(TOPIC, (reader, from) => reader.readAll().then(digest).then((text) => keep("file", from, text), console.error));

  let [counting, counted] = [false, undefined];

  return {
    async connect(...args) {
      await room.connect(...args);
      (room.registerRpcMethod ? room : room.localParticipant).registerRpcMethod("echo", async (call) => `${call.callerIdentity}: ${call.payload}`);
    },
    leave: () => room.disconnect(),
    async send({ texts, to, lossy, size = 0 }) {
      const options = { reliable: !lossy, topic: TOPIC, destinationIdentities: to, destination_identities: to };
      for (const text of texts) await room.localParticipant.publishData(new TextEncoder().encode(text.padEnd(size)), options);
    },
    // startCounting sends reliable messages with rising numbers. stopCounting returns how many.
    startCounting() {
      counting = true;
      counted = (async () => {
        let n = 0;
        do {
          await new Promise((resolve) => setTimeout(resolve, 20));
          await this.send({ texts: [String(n++)] });
        } while (counting);
        return n;
      })();
    },
    stopCounting() {
      counting = false;
      return counted;
    },
    sendText: async ({ text }) => void (await room.localParticipant.sendText(text, { topic: TOPIC })),
    // sendFile returns the digest of random bytes, which SDKs cannot compress.
    async sendFile({ size, to }) {
      const chunks = Array.from({ length: size / 10_000 }, () => crypto.getRandomValues(new Uint8Array(10_000)));
      const writer = await room.localParticipant.streamBytes({ name: "file", topic: TOPIC, totalSize: size, destinationIdentities: to });
      (async () => {
        for (const chunk of chunks) await writer.write(chunk);
        await writer.close();
      })().catch(console.error);
      return digest(chunks);
    },
    rpc: ({ to, method, payload }) => room.localParticipant.performRpc({ destinationIdentity: to, method, payload, responseTimeout: 60_000 }),
    evaluate: ({ code }) => new Function("room", "sdk", `return (async () => ${code})()`)(room, sdk),
    async look() {
      const others = [...room.remoteParticipants.values()];
      const tracks = await Promise.all(others.flatMap(({ identity, trackPublications }) =>
        [...trackPublications].filter(([, { track }]) => track).map(async ([sid, publication]) => ({ sid, from: identity, ...(await read(publication)) }))));
      return { sid: room.localParticipant?.sid, participants: others.map(({ identity }) => identity), tracks, events, messages };
    },
  };
}
