import { FjordError } from "./errors.js";
import { Liveness } from "./liveness.js";
import type { LocalTrack } from "./localtrack.js";
import { iceServer, type OfferData, type SdpAnswer, type Send, type TurnServer } from "./protocol.js";
import type { Roster } from "./roster.js";
import type { Track } from "./track.js";

/** One RTCPeerConnection and its rounds of offerData, sdpOffer and sdpAnswer. The server begins each. */
export class Negotiation<P, T> {
  readonly connection: RTCPeerConnection;
  readonly liveness: Liveness;
  // Steps run in the order of the server's events, though each waits for the browser.
  private steps: Promise<void> = Promise.resolve();
  private unanswered?: { offer: object; tracks: LocalTrack<P, T>[]; askedAgain: boolean };
  private restartWanted = false;

  constructor(
    public turnServers: TurnServer[],
    private readonly extended: boolean,
    private readonly roster: Roster<P, T>,
    private readonly hooks: { send: Send; ready(track: Track<P, T>): void; failed(message: string): void },
  ) {
    this.connection = new RTCPeerConnection({
      bundlePolicy: "max-bundle",
      iceTransportPolicy: "relay",
      iceServers: turnServers.map(iceServer),
    });
    this.liveness = new Liveness(this.connection, extended);
    this.connection.onconnectionstatechange = () => {
      if (this.connection.connectionState === "failed") hooks.failed("The media connection has failed.");
    };
  }

  restartIce(): void {
    this.restartWanted = true;
    this.hooks.send("renegotiateTracks");
  }

  offer(data: OfferData): void {
    this.enqueue(async () => {
      // A slow client is asked again. Either copy may be answered, so both must be the same.
      if (this.unanswered) this.unanswered.askedAgain = true;
      else this.unanswered = await this.createOffer(data);
      if (!this.closed()) this.hooks.send("sdpOffer", this.unanswered.offer);
    });
  }

  answer({ sdp, midToTrackId }: SdpAnswer): void {
    const remote = this.roster.remoteTracks(); // as of this answer: later, an id may be of a newer track
    const trackOf = (mid?: string | null) => remote.get(midToTrackId[mid ?? ""] ?? "");
    this.enqueue(async () => {
      const round = this.unanswered;
      if (!round) return;
      await this.connection.setRemoteDescription({ type: "answer", sdp: withLipSync(sdp, trackOf) });
      if (this.closed()) return;
      this.unanswered = undefined;
      for (const { mid, receiver, currentDirection } of this.connection.getTransceivers()) {
        const track = trackOf(mid);
        if (currentDirection !== "recvonly" || !track || track.track || track.endpoint.tracks.get(track.trackId) !== track) continue;
        track.track = receiver.track;
        track.stream = new MediaStream([receiver.track]);
        this.hooks.ready(track);
      }
      for (const track of round.tracks) this.confirm(track, midToTrackId[track.transceiver?.mid ?? ""] === track.trackId);
      // Chromium turns all layers on that an answer names.
      for (const track of this.roster.local.tracks.values()) if (track.inactiveEncodings().length) void track.updateSender();
      if (this.extended) this.hooks.send("answerApplied");
      if (round.askedAgain) this.hooks.send("renegotiateTracks");
    });
  }

  candidate(candidate: RTCIceCandidateInit): void {
    // That of an answer which we have passed over is refused, and not needed.
    this.enqueue(() => this.connection.addIceCandidate(candidate).catch(() => {}));
  }

  private async createOffer({ tracksTypes, integratedTurnServers }: OfferData) {
    const { connection } = this;
    if (JSON.stringify(integratedTurnServers) !== JSON.stringify(this.turnServers)) {
      this.turnServers = integratedTurnServers;
      connection.setConfiguration({ ...connection.getConfiguration(), iceServers: integratedTurnServers.map(iceServer) });
      this.restartWanted = true;
    }
    // Without Fjord's extensions a round ends only when a new path is found.
    const restart = this.restartWanted || !this.extended || !["connecting", "connected"].includes(connection.connectionState);
    this.restartWanted = false;
    const added = [...this.roster.local.tracks.values()].filter((track) => !track.transceiver);
    for (const track of added) track.addTo(connection);
    for (const kind of ["audio", "video"] as const) {
      const have = connection.getTransceivers().filter((t) => t.direction === "recvonly" && t.receiver.track.kind === kind).length;
      for (let n = have; n < (tracksTypes[kind] ?? 0); n++) connection.addTransceiver(kind, { direction: "recvonly" });
    }
    // An offer needs an m-line, even if the track that we asked for is gone again.
    if (!connection.getTransceivers().length) connection.addTransceiver("audio", { direction: "inactive" });
    const sdpOffer = await connection.createOffer({ iceRestart: restart && connection.remoteDescription !== null });
    await connection.setLocalDescription(sdpOffer);
    const tracks = [...this.roster.local.tracks.values()].filter((track) => track.transceiver?.mid);
    const byId = (value: (track: LocalTrack<P, T>) => unknown) => Object.fromEntries(tracks.map((t) => [t.trackId, value(t)]));
    const offer = {
      sdpOffer,
      midToTrackId: Object.fromEntries(tracks.map((t) => [t.transceiver?.mid, t.trackId])),
      trackIdToTrackMetadata: byId((t) => t.metadata ?? null),
      trackIdToTrackBitrates: byId((t) => t.bitrates()),
      trackIdToSource: byId((t) => t.source),
      trackIdToMuted: byId((t) => t.muted),
    };
    return { offer, tracks: added, askedAgain: false };
  }

  private confirm(track: LocalTrack<P, T>, accepted: boolean): void {
    if (!accepted) {
      track.settle(new FjordError("track-refused", `The server does not take this ${track.kind} track.`));
      return;
    }
    for (const encoding of track.inactiveEncodings()) this.hooks.send("disableTrackEncoding", { trackId: track.trackId, encoding });
    track.settle();
  }

  private closed(): boolean {
    return this.connection.signalingState === "closed";
  }

  private enqueue(step: () => Promise<void>): void {
    this.steps = this.steps
      .then(() => (this.closed() ? undefined : step()))
      .catch((error) => {
        if (this.closed()) return;
        this.connection.close(); // that counts as stalled, and the session joins anew
        this.hooks.failed(`The negotiation has failed: ${error}`);
      });
  }
}

// Browsers keep sound and picture in step only within one stream, and the server gives each track
// its own. This puts a peer's camera and microphone into one, and its screen into another.
function withLipSync<P, T>(sdp: string, trackOf: (mid?: string) => Track<P, T> | undefined): string {
  const sections = sdp.split(/^(?=m=)/m).map((section) => {
    const track = trackOf(/^a=mid:(\S+)/m.exec(section)?.[1]);
    if (!track) return section;
    const type = track.source ?? (track.rawMetadata as { type?: unknown } | null)?.type;
    const screen = typeof type === "string" && /screen/i.test(type);
    return section.replace(/^a=msid:\S+/m, `a=msid:${track.endpoint.id}${screen ? "-screen" : ""}`);
  });
  return sections.join("");
}
