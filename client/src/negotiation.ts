import { FjordError } from "./errors.js";
import { hasConfiguration, iceConfiguration, missingCandidates, openConnection, prefersDirect } from "./icepath.js";
import { ENCODINGS } from "./layers.js";
import { Liveness } from "./liveness.js";
import type { LocalTrack } from "./localtrack.js";
import type { OfferData, SdpAnswer, Send, TurnServer } from "./protocol.js";
import { addReceivers } from "./receivers.js";
import type { Roster } from "./roster.js";
import { answerFits, withLipSync, withoutAddresses, withoutRedundancy, withReceiverRtt } from "./sdp.js";
import type { Track } from "./track.js";

// Tracks have no event for a new size, as after applyConstraints or when a shared window is resized.
const RESIZE_POLL_MS = 1000;

/** One RTCPeerConnection and its rounds of offerData, sdpOffer and sdpAnswer. The server begins each. */
export class Negotiation<P, T> {
  readonly connection: RTCPeerConnection;
  readonly liveness: Liveness;
  /** The browser's error, once a step has failed. */
  failure?: string;
  /** UDP goes to the server without TURN. */
  direct = false;
  private foundPath = false;
  // Steps run in the order of the server's events, though each waits for the browser.
  private steps: Promise<void> = Promise.resolve();
  private unanswered?: { offer: { sdpOffer: RTCSessionDescriptionInit }; tracks: LocalTrack<P, T>[]; askedAgain: boolean };
  private readonly retired: RTCRtpTransceiver[] = []; // stopped with the next offer, not during a round
  private stepBegunAt?: number;
  private finishedStepsMs = 0;
  private offers = 0;
  private restartWanted = false;
  private moving = false; // from an offerData with other TURN servers until its answer is applied
  private moved = false; // since the last takeMoveProgress
  private redundancy = true;
  private settled?: { offer: RTCSessionDescriptionInit; answer: string };

  constructor(
    public turnServers: TurnServer[],
    private readonly extended: boolean,
    allowDirect: boolean,
    private readonly roster: Roster<P, T>,
    private readonly hooks: { send: Send; ready(track: Track<P, T>): void; failed(message: string): void },
  ) {
    const mayGoDirect = extended && allowDirect && prefersDirect(turnServers); // Fishjam has only TURN
    const { connection, keepsTurn } = openConnection(turnServers, mayGoDirect);
    this.connection = connection;
    if (!keepsTurn) this.useDirect();
    connection.addEventListener("iceconnectionstatechange", () => {
      this.foundPath ||= ["connected", "completed"].includes(connection.iceConnectionState);
    });
    this.liveness = new Liveness(this.connection, extended);
    this.connection.onconnectionstatechange = () => {
      if (this.connection.connectionState === "failed") hooks.failed("The media connection has failed.");
    };
    const poll = setInterval(() => {
      if (this.closed()) clearInterval(poll);
      else for (const track of roster.local.tracks.values()) void this.refit(track);
    }, RESIZE_POLL_MS);
  }

  /** The time that the browser has taken for offers and answers so far. */
  get busyMs(): number {
    const now = performance.now();
    return this.finishedStepsMs + (this.closed() ? 0 : now - (this.stepBegunAt ?? now));
  }

  /** Whether a round that leads to another node is running, or has run since the last call. */
  takeMoveProgress(): boolean {
    const progress = this.moved && !this.closed();
    this.moved = this.moving;
    return progress;
  }

  /** Fits a track's layers to the size of its source. */
  async refit(track: LocalTrack<P, T>): Promise<void> {
    if (!track.transceiver || !track.resized()) return;
    this.declare(track);
    if (track.simulcastConfig.enabled) await track.updateSender();
  }

  /**
   * Turns RED for our audio on or off. setParameters cannot do that, so the browser reads the last
   * answer again, after a new offer. The server accepts both formats, and needs no new round.
   */
  setRedundancy(enabled: boolean): void {
    this.enqueue(async () => {
      if (this.redundancy === enabled) return;
      this.redundancy = enabled;
      const { settled } = this;
      if (this.unanswered || !settled || withoutRedundancy(settled.answer) === settled.answer) return;

      // This only saves or spends bandwidth, so a failure must not end the connection. The next round applies the change.
      try {
        const offer = await this.connection.createOffer();
        if (!answerFits(settled.answer, settled.offer.sdp ?? "", offer.sdp ?? "")) return;

        await this.applyOffer(offer);
        await this.applyAnswer(settled.answer);
      } catch (error) {
        if (this.closed()) return;
        console.warn(`Fjord: changing redundant audio through a new negotiation: ${error}`);
        this.hooks.send("renegotiateTracks"); // it replaces a pending offer; after a rollback, Chromium can refuse all later ones
      }
    });
  }

  /** Stops sending on a transceiver whose track was removed. */
  retire(transceiver: RTCRtpTransceiver): void {
    if (this.closed()) return;
    this.connection.removeTrack(transceiver.sender);
    // The browser reuses the m-line of a stopped transceiver, so offers do not grow. The first
    // m-line has to stay, because it carries the bundled transport.
    if (this.extended && transceiver !== this.connection.getTransceivers()[0]) this.retired.push(transceiver);
    this.hooks.send("renegotiateTracks");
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
      if (this.closed()) return;
      const { offer } = this.unanswered;
      this.hooks.send("sdpOffer", this.extended ? { ...offer, sdpOffer: withoutAddresses(offer.sdpOffer) } : offer);
    });
  }

  answer({ sdp, midToTrackId, offerNumber = this.offers }: SdpAnswer): void {
    const remote = this.roster.remoteTracks(); // as of this answer: later, an id may be of a newer track
    const trackOf = (mid?: string | null) => remote.get(midToTrackId[mid ?? ""] ?? "");
    this.enqueue(async () => {
      const round = this.unanswered;
      // An offer that was sent twice may be answered twice, and the second answer may follow the next offer.
      if (!round || offerNumber !== this.offers) return;
      this.settled = { offer: round.offer.sdpOffer, answer: withLipSync(sdp, trackOf) };
      await this.applyAnswer(this.settled.answer);
      if (this.closed()) return;
      if (this.direct) for (const candidate of missingCandidates(this.turnServers, sdp)) this.candidate(candidate);
      this.unanswered = undefined;
      this.moving = false;
      for (const { mid, receiver, currentDirection } of this.connection.getTransceivers()) {
        const track = trackOf(mid);
        if (currentDirection !== "recvonly" || !track || track.track || track.endpoint.tracks.get(track.trackId) !== track) continue;
        track.track = receiver.track;
        track.kind = receiver.track.kind;
        track.stream = new MediaStream([receiver.track]);
        this.hooks.ready(track);
      }
      for (const track of round.tracks) this.confirm(track, midToTrackId[track.transceiver?.mid ?? ""] === track.trackId);
      if (this.extended) this.hooks.send("answerApplied");
      if (round.askedAgain) this.hooks.send("renegotiateTracks");
    });
  }

  candidate(candidate: RTCIceCandidateInit): void {
    // That of an answer which we have passed over is refused, and not needed.
    this.enqueue(() => this.connection.addIceCandidate(candidate).catch(() => {}));
  }

  private async applyOffer(offer: RTCSessionDescriptionInit): Promise<void> {
    const changed = { type: offer.type, sdp: this.extended ? withReceiverRtt(offer.sdp ?? "") : offer.sdp };
    // The standard lets a browser refuse a changed offer.
    await this.connection.setLocalDescription(changed).catch(() => this.connection.setLocalDescription(offer));
  }

  private async applyAnswer(sdp: string): Promise<void> {
    await this.connection.setRemoteDescription({ type: "answer", sdp: this.redundancy ? sdp : withoutRedundancy(sdp) });
    // Chromium turns all layers on that an answer names.
    for (const track of this.roster.local.tracks.values()) {
      if (track.simulcastConfig.enabled && track.sentEncodings().length < ENCODINGS.length) void track.updateSender();
    }
  }

  private declare(track: LocalTrack<P, T>): void {
    if (this.extended && track.kind === "video") this.hooks.send("trackVariantBitrates", track.declaration());
  }

  private configure(changes: RTCConfiguration): void {
    this.connection.setConfiguration({ ...this.connection.getConfiguration(), ...changes });
  }

  private useDirect(): void {
    const direct = iceConfiguration(this.turnServers, true);
    try {
      if (!hasConfiguration(this.connection, iceConfiguration(this.turnServers, false))) return;
      this.configure(direct);
    } catch (error) {
      console.warn(`Fjord: using TURN, because the connection cannot be configured: ${error}`);
      return;
    }
    this.direct = true;
    if (!hasConfiguration(this.connection, direct)) this.useTurn();
  }

  private useTurn(): void {
    this.direct = false;
    this.configure(iceConfiguration(this.turnServers, false));
  }

  /**
   * Returns to TURN if the application has changed the policy, or if a whole round has found no path.
   * A connection that has worked stays direct, because browsers take seconds to leave a path for one of lower priority.
   */
  private reviewDirect(): void {
    if (!this.direct || !this.settled) return;
    const forbidden = this.connection.getConfiguration().iceTransportPolicy === "relay";
    if (this.foundPath && !forbidden) return;
    if (!forbidden) console.warn("Fjord: the direct UDP path has not connected, trying TURN.");
    this.useTurn();
    this.restartWanted = true;
  }

  private async createOffer({ tracksTypes, integratedTurnServers }: OfferData) {
    const { connection } = this;
    this.reviewDirect();
    if (JSON.stringify(integratedTurnServers) !== JSON.stringify(this.turnServers)) {
      this.turnServers = integratedTurnServers;
      this.configure({ iceServers: iceConfiguration(integratedTurnServers, this.direct).iceServers });
      this.restartWanted = this.moving = this.moved = true;
    }
    // Without Fjord's extensions a round ends only when a new path is found.
    const restart = this.restartWanted || !this.extended || !["connecting", "connected"].includes(connection.connectionState);
    this.restartWanted = false;
    for (const transceiver of this.retired.splice(0)) transceiver.stop();
    const added = [...this.roster.local.tracks.values()].filter((track) => !track.transceiver);
    for (const track of added) track.addTo(connection);
    for (const kind of ["audio", "video"] as const) {
      const have = connection.getTransceivers().filter((t) => t.direction === "recvonly" && t.receiver.track.kind === kind).length;
      addReceivers(connection, kind, (tracksTypes[kind] ?? 0) - have);
    }
    // An offer needs an m-line, even if the track that we asked for is gone again.
    if (!connection.getTransceivers().length) connection.addTransceiver("audio", { direction: "inactive" });
    const sdpOffer = await connection.createOffer({ iceRestart: restart && connection.remoteDescription !== null });
    await this.applyOffer(sdpOffer);
    const tracks = [...this.roster.local.tracks.values()].filter((track) => track.transceiver?.mid);
    const byId = (value: (track: LocalTrack<P, T>) => unknown) => Object.fromEntries(tracks.map((t) => [t.trackId, value(t)]));
    const offer = {
      sdpOffer,
      offerNumber: ++this.offers,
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
    this.declare(track);
    track.settle();
  }

  private closed(): boolean {
    return this.connection.signalingState === "closed";
  }

  private enqueue(step: () => Promise<void>): void {
    this.steps = this.steps
      .then(async () => {
        if (this.closed()) return;
        this.stepBegunAt = performance.now();
        await step();
        this.finishedStepsMs = this.busyMs;
        this.stepBegunAt = undefined;
      })
      .catch((error) => {
        if (this.closed()) return;
        const cause = this.connection.signalingState === "have-local-offer" ? "answer" : "offer";
        this.failure = String(error);
        console.warn(`Fjord: negotiation failed (${cause}): ${error}`);
        if (this.extended) this.hooks.send("negotiationFailed", { cause, detail: this.failure });
        this.connection.close(); // that counts as stalled, and the session joins anew
        this.hooks.failed(`The negotiation has failed: ${error}`);
      });
  }
}
