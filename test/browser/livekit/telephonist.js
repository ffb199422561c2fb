// An agent worker. Its job answers a caller, reads digits up to #, calls four numbers, and transfers the last call.
import { fileURLToPath } from "node:url";
import { ServerOptions, cli, defineAgent } from "@livekit/agents";
import { AudioSource, DisconnectReason, LocalAudioTrack, ParticipantKind, RoomEvent, TrackPublishOptions, TrackSource } from "@livekit/rtc-node";
import { SipClient } from "livekit-server-sdk";

const report = (...words) => console.log("REPORT", ...words);

export default defineAgent({
  async entry(ctx) {
    const { room } = ctx;
    let digits = "";
    const entered = new Promise((resolve) => {
      room.on(RoomEvent.DtmfReceived, (_code, digit, from) => {
        digits += digit;
        if (digit === "#") resolve(from.identity);
      });
    });
    room.on(RoomEvent.ParticipantDisconnected, (p) => report("left", p.identity, DisconnectReason[p.disconnectReason]));
    room.on(RoomEvent.ParticipantAttributesChanged, (changed, p) => report("status", p.identity, changed["sip.callStatus"]));
    await ctx.connect();
    const caller = await ctx.waitForParticipant();
    report("caller", caller.identity, ParticipantKind[caller.kind], caller.attributes["sip.callStatus"], caller.attributes["sip.trunkPhoneNumber"]);
    const voice = LocalAudioTrack.createAudioTrack("voice", new AudioSource(48_000, 1));
    await room.localParticipant.publishTrack(voice, new TrackPublishOptions({ source: TrackSource.SOURCE_MICROPHONE }));
    report("digits", await entered, digits);

    const sip = new SipClient(process.env.LIVEKIT_URL);
    for (const name of ["busy", "declined", "unanswered", "callee"]) {
      const options = { participantIdentity: name, waitUntilAnswered: true, ringingTimeout: name === "unanswered" ? 2 : 30, dtmf: "1w2" };
      await sip.createSipParticipant(ctx.job.metadata, "+15550122", room.name, options).then(
        () => report("answered", name),
        (e) => report("failed", name, e.code, e.metadata?.sip_status_code),
      );
    }
    await new Promise((resolve) => room.on(RoomEvent.ParticipantAttributesChanged, (changed) => changed["sip.callStatus"] === "active" && resolve()));
    await room.localParticipant.publishDtmf(11, "#");
    for (const target of ["tel:+15550133", "tel:+15550144"]) {
      await sip.transferSipParticipant(room.name, "callee", target).then(
        () => report("transferred", target),
        (e) => report("not transferred", target, e.code, e.metadata?.sip_status_code),
      );
    }
  },
});

cli.runApp(
  new ServerOptions({
    agent: fileURLToPath(import.meta.url),
    agentName: "telephonist",
    loadFunc: async () => 0, // the machine may be busy
    initializeProcessTimeout: 60_000,
    numIdleProcesses: 1,
    host: "127.0.0.1",
  }),
);
