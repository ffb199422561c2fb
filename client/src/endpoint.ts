import { Emitter } from "./emitter.js";
import { FjordError } from "./errors.js";
import type { WebRTCEndpointEvents } from "./events.js";
import { ENCODINGS } from "./layers.js";
import { canDelayAudio, LipSync } from "./lipsync.js";
import { LocalTrack, type PublishOptions } from "./localtrack.js";
import { MessageCursor, messageError, Outbox } from "./messages.js";
import { Negotiation } from "./negotiation.js";
import { hasUsedGcm, PlaybackMeter } from "./playbackstats.js";
import { Pool, type PoolOption, poolSize } from "./pool.js";
import {
  deserialize,
  type PoolSize,
  type Send,
  type SerializedMediaEvent,
  type ServerEvent,
  serialize,
  type TurnServer,
  uuid,
} from "./protocol.js";
import type { Rejoin } from "./rejoin.js";
import { Roster } from "./roster.js";
import { withDtx } from "./sdp.js";
import { type AutoSubscribe, Subscriptions } from "./subscriptions.js";
import { parseMetadata, type Track } from "./track.js";
import type {
  BandwidthLimit,
  Endpoint,
  MetadataParser,
  Permissions,
  SimulcastConfig,
  TrackBandwidthLimit,
  TrackContext,
  TrackEncoding,
  Untyped,
  TrackSource,
  SentMessage,
} from "./types.js";

export type Config<P, T> = {
  endpointMetadataParser?: MetadataParser<P>;
  trackMetadataParser?: MetadataParser<T>;
  autoSubscribe?: AutoSubscribe;
  pool?: PoolOption;
  rosterPages?: boolean;
  dtx?: boolean;
  relayOnly?: boolean;
};

// After a node has failed, its peers join again within seconds of each other.
const RETURN_WAIT_MS = 5000;

const defaultPermissions: Permissions = {
  publishAudio: true,
  publishScreen: true,
  publishVideo: true,
  sendMessages: false,
  subscribe: true,
};

/** A peer without its websocket: you carry its media events. FishjamClient documents the methods. */
export class WebRTCEndpoint<P = Untyped, T = Untyped> extends Emitter<WebRTCEndpointEvents<P, T>> {
  /** The server has let us in, and the connection has not been given up since. */
  joined = false;
  /** The server has Fjord's extensions. */
  extended = false;
  /** Whoever carries our media events resumes after a lost websocket. */
  resumes = false;
  permissions = defaultPermissions;
  /** Our sources that the server mutes, with or without a track. */
  mutedSources: TrackSource[] = [];
  /** We are a hidden viewer. */
  hidden = false;
  readonly selection: Subscriptions<P, T>;
  negotiation?: Negotiation<P, T>;
  /** Why this browser has no media connection. The session continues, because messages need none. */
  unsupported?: FjordError;
  /** Set while the server maps tracks onto a fixed pool of m-lines. */
  pool?: Pool<P, T>;
  /** The ids of the tracks and endpoints for which a pool reserves audio slots. */
  readonly alwaysHeard = new Set<string>();
  /** Sees every event after its listeners. */
  observer?: (event: keyof WebRTCEndpointEvents<P, T>, args: unknown[]) => void;
  private readonly roster: Roster<P, T>;
  private readonly targets = new Map<string, { variant: TrackEncoding; height?: number }>();
  private connecting = false;
  private needsTurn = false; // until the end of the call
  private wantsStats = false;
  private meter?: PlaybackMeter;
  private readonly lipSync = new LipSync(
    (endpointId) => this.roster.others.get(endpointId)?.tracks,
    () => this.negotiation?.connection.getTransceivers().map(({ receiver }) => receiver) ?? [],
  );
  private estimation = 0n;
  private changePending = false;
  private returnTimer?: number;
  // Nothing is queued once the connection is given up: the next connect and offer tell the state as it is then.
  private readonly send: Send = (type, data) => {
    if (this.joined || this.connecting) this.emit("sendMediaEvent", serialize(type, data));
  };
  private readonly rosterPages?: true;
  private readonly poolSize: ReturnType<typeof poolSize>;
  readonly messageCursor = new MessageCursor();
  private readonly outbox = new Outbox(this.send);

  constructor(private readonly config: Config<P, T> = {}) {
    super();
    this.rosterPages = config.rosterPages ? true : undefined;
    this.poolSize = poolSize(config.pool);
    this.roster = new Roster(this, config.endpointMetadataParser, config.trackMetadataParser);
    this.selection = new Subscriptions(config.autoSubscribe ?? true, this.roster, this, this.send);
  }

  override emit<E extends keyof WebRTCEndpointEvents<P, T>>(event: E, ...args: Parameters<WebRTCEndpointEvents<P, T>[E]>): boolean {
    const heard = super.emit(event, ...args);
    this.observer?.(event, args);
    if (event !== "changed" && event !== "sendMediaEvent" && event !== "caption") this.markChanged();
    return heard;
  }

  /** Emits `changed` soon, once for all that happens until then. */
  markChanged(): void {
    if (this.changePending) return;
    this.changePending = true;
    queueMicrotask(() => {
      this.changePending = false;
      this.emit("changed");
    });
  }

  connect = (metadata: P): void => this.sendConnect(metadata);

  /** `connect`, with the reason for which the previous connection was given up. */
  sendConnect(metadata: P, rejoin?: Rejoin): void {
    this.setMetadata(metadata);
    this.connecting = true;
    if (rejoin?.cause === "media-failed") this.needsTurn = true; // a firewall may pass ICE, but media only in TURN
    this.send("connect", { ...this.connectData(), fjordRejoin: rejoin, fjordMessages: this.messageCursor });
  }

  connectData(): object {
    return {
      metadata: this.roster.local.metadata ?? null,
      fjordExtensions: true,
      fjordAdaptiveUplink: true,
      fjordResume: this.resumes,
      fjordSelection: this.selection.begin(),
      fjordPool: this.poolSize,
      fjordRosterPages: this.rosterPages,
      fjordGcm: hasUsedGcm() || undefined,
      fjordDelaysAudio: canDelayAudio() || undefined,
    };
  }

  /** Sets our metadata without telling anybody; throws what the parser throws. */
  setMetadata(rawMetadata: unknown): void {
    Object.assign(this.roster.local, { rawMetadata, metadata: this.roster.parsePeer(rawMetadata) });
  }

  receiveMediaEvent = (mediaEvent: SerializedMediaEvent): void => this.receive(deserialize(mediaEvent));

  receive(event: ServerEvent): void {
    if (this.joined || event.type === "connected") this.messageCursor.noteEvent();
    if (event.type === "pong" || !(this.joined || this.connecting)) return;
    if (event.type === "playoutDelay") {
      this.lipSync.setDelay(event.data, event.data.delayMs); // it changes nothing that an application shows
      return;
    }
    if (event.type === "caption") {
      this.emit("caption", event.data);
      return;
    }

    this.handle(event);
    this.selection.apply(event);
    this.roster.apply(event);
    this.pool?.receive(event);
    this.lipSync.update(); // an event may have given a slot to another speaker
    if (event.type === "connected" && this.joined && this.roster.awaited.size) this.awaitReturns();
    this.markChanged();
  }

  private awaitReturns(): void {
    this.returnTimer = setTimeout(() => {
      for (const id of this.roster.awaited) this.receive({ type: "endpointRemoved", data: { id } });
    }, RETURN_WAIT_MS);
  }

  private handle({ type, data }: ServerEvent): void {
    switch (type) {
      case "connected":
        this.joined = true;
        this.extended = data.permissions !== undefined;
        this.hidden = data.hidden === true;
        this.wantsStats = data.playbackStats === true;
        this.mutedSources = data.mutedSources ?? [];
        this.setPermissions(data.permissions ?? defaultPermissions);
        if (typeof RTCPeerConnection !== "function") this.continueWithoutMedia("WebRTC is missing or turned off.");
        this.pool = data.pool && this.makePool(data.pool);
        // With a pool or tracks of others a round begins anyway, and ours go with it.
        if (!this.pool && this.roster.local.tracks.size && !data.otherEndpoints.some((e) => Object.keys(e.tracks ?? {}).length))
          this.send("renegotiateTracks");
        break;
      case "offerData":
        this.negotiation ??= this.negotiate(data.integratedTurnServers);
        if (!this.negotiation) break;
        if (this.wantsStats) this.meter ??= this.measure(this.negotiation.connection);
        this.negotiation.offer(data);
        break;
      case "sdpAnswer":
        this.negotiation?.answer(this.config.dtx ? { ...data, sdp: withDtx(data.sdp) } : data);
        break;
      case "candidate":
        this.negotiation?.candidate(data);
        break;
      case "bandwidthEstimation":
        this.estimation = BigInt(Math.round(data.estimation));
        this.emit("bandwidthEstimationChanged", this.estimation);
        break;
      case "layersWanted": {
        const own = this.roster.local.tracks.get(data.trackId);
        if (!own) break;
        own.highestWanted = data.highest;
        void own.updateSender();
        break;
      }
      case "audioRedundancy":
        this.negotiation?.setRedundancy(data.enabled);
        break;
      case "trackMuted":
        this.meter?.noteIdle(data.trackId);
        break;
      case "permissions":
        this.setPermissions(data);
        break;
      case "sourcesMuted":
        this.mutedSources = data.mutedSources ?? [];
        break;
      case "message": {
        const { position, ...message } = data;
        this.messageCursor.note(position);
        this.emit("message", message);
        break;
      }
      case "messagesMissed":
        this.emit("messagesMissed");
        break;
      case "messageResult":
        this.outbox.settle(data.ref, data.error, data.order);
        break;
      case "handLowered": {
        // A rejoin would send the old metadata.
        const { hand: _, ...metadata } = (this.roster.local.rawMetadata ?? {}) as Record<string, unknown>;
        Object.assign(this.roster.local, parseMetadata(metadata, this.roster.parsePeer));
        this.emit("handLowered");
        break;
      }
      case "endpointUpdated":
        if (data.id !== this.roster.local.id || data.hidden || !this.hidden) break;
        this.hidden = false;
        this.emit("promoted");
        break;
      case "metadataRefused":
        console.warn(`Fjord: ${data.message}`);
        break;
      case "endpointRemoved":
        if (data.id !== this.roster.local.id) break;
        this.cleanUp();
        this.emit("disconnected");
        break;
      case "error":
        this.emit("refused", data.message);
        this.emit("connectionError", data.message);
        this.disconnect();
    }
  }

  private negotiate(turnServers: TurnServer[]): Negotiation<P, T> | undefined {
    if (typeof RTCPeerConnection !== "function") return undefined; // reported at the join
    try {
      const negotiation = new Negotiation(turnServers, this.extended, !this.config.relayOnly && !this.needsTurn, this.roster, {
        send: this.send,
        failed: (message) => this.emit("connectionError", message),
        ready: (track) => this.trackReady(track),
      });
      this.unsupported = undefined;
      return negotiation;
    } catch (error) {
      console.warn(`Fjord: cannot create a media connection: ${error}`);
      this.continueWithoutMedia(`it has refused to create a connection (${error}).`, error);
      return undefined;
    }
  }

  private continueWithoutMedia(reason: string, cause?: unknown): void {
    this.unsupported = new FjordError("unsupported", `This browser cannot send or receive audio and video: ${reason}`, cause, {
      reason: "no-webrtc",
    });
    for (const own of this.roster.local.tracks.values()) own.settle(this.unsupported);
  }

  private makePool(size: PoolSize): Pool<P, T> {
    return new Pool(size, this.roster, {
      alwaysHeard: this.alwaysHeard,
      changed: () => this.markChanged(),
      send: this.send,
      receive: (event) => this.receive(event),
      connection: () => this.negotiation?.connection,
      ready: (track) => {
        this.meter?.noteIdle(track.trackId); // the slot's gap is no freeze
        this.trackReady(track);
      },
    });
  }

  private trackReady(track: Track<P, T>): void {
    const target = this.targets.get(track.trackId); // of before an outage, ours or its publisher's
    if (target) this.send("setTargetTrackVariant", { trackId: track.trackId, ...target });
    this.lipSync.update();
    this.emit("trackReady", track);
  }

  private measure(connection: RTCPeerConnection): PlaybackMeter {
    const tracks = () => [...this.roster.remoteTracks().values()];
    return new PlaybackMeter(connection, tracks, (stats) => this.send("playbackStats", stats));
  }

  private setPermissions(permissions: Permissions): void {
    if (JSON.stringify(permissions) === JSON.stringify(this.permissions)) return;
    this.permissions = permissions;
    this.emit("permissionsChanged", permissions);
  }

  async getStatistics(selector?: MediaStreamTrack | null): Promise<RTCStatsReport> {
    return this.negotiation?.connection.getStats(selector) ?? new Map();
  }

  getRemoteTracks(): Record<string, TrackContext<P, T>> {
    return Object.fromEntries(this.roster.remoteTracks());
  }

  getRemoteEndpoints(): Record<string, Endpoint<P, T>> {
    return Object.fromEntries(this.roster.others);
  }

  getLocalEndpoint(): Endpoint<P, T> {
    return this.roster.local;
  }

  getBandwidthEstimation(): bigint {
    return this.estimation;
  }

  getSpeakers(): string[] {
    return this.roster.speakers;
  }

  async addTrack(
    track: MediaStreamTrack,
    stream: MediaStream,
    metadata?: T,
    simulcastConfig?: SimulcastConfig,
    maxBandwidth?: TrackBandwidthLimit,
  ): Promise<string> {
    const { trackId, accepted } = this.publish(track, { stream, metadata, simulcastConfig, maxBandwidth });
    await accepted;
    return trackId;
  }

  publish(track: MediaStreamTrack, options: PublishOptions<T> = {}, id?: string): { trackId: string; accepted: Promise<void> } {
    const { local, parseTrack } = this.roster;
    // Applications that publish on `joined` do so again after an outage.
    const known = [...local.tracks.values()].find((own) => own.track === track);
    if (known) return { trackId: known.trackId, accepted: Promise.resolve() };
    const trackId = id ?? (local.id ? `${local.id}:${uuid()}` : uuid());
    const own = new LocalTrack(local, trackId);
    const {
      stream = new MediaStream([track]),
      metadata: rawMetadata,
      simulcastConfig = own.simulcastConfig,
      maxBandwidth = 0,
      source,
      svc,
    } = options;
    const metadata = parseTrack(rawMetadata);
    Object.assign(own, { track, kind: track.kind, stream, rawMetadata, metadata, simulcastConfig, maxBandwidth, source, svc });
    const accepted = new Promise<void>((resolve, reject) => {
      own.settle = (error) => {
        if (!error) return resolve();
        reject(error);
        if (local.tracks.has(trackId)) void this.removeTrack(trackId);
      };
    });
    local.tracks.set(trackId, own);
    this.send("renegotiateTracks");
    this.emit("localTrackAdded", { trackId, track, stream, trackMetadata: rawMetadata, simulcastConfig, maxBandwidth });
    // A refusal removes the track, whose id the caller is about to use.
    if (this.unsupported) queueMicrotask(own.settle.bind(own, this.unsupported));
    return { trackId, accepted };
  }

  async removeTrack(trackId: string): Promise<void> {
    const own = this.own(trackId);
    this.roster.local.tracks.delete(trackId);
    own.settle();
    if (own.transceiver) this.negotiation?.retire(own.transceiver);
    this.emit("localTrackRemoved", { trackId });
  }

  async replaceTrack(trackId: string, track: MediaStreamTrack | null, metadata?: Untyped): Promise<void> {
    const own = this.own(trackId);
    if (track && track.kind !== own.kind) throw new TypeError(`Track ${trackId} is ${own.kind}, not ${track.kind}.`);
    if (metadata !== undefined) this.updateTrackMetadata(trackId, metadata);
    own.track = track;
    if (track && !own.stream?.getTracks().includes(track)) own.stream = new MediaStream([track]);
    if (track && own.muted) track.enabled = false;
    await own.transceiver?.sender.replaceTrack(track);
    await this.negotiation?.refit(own);
    if (track) this.emit("localTrackReplaced", { trackId, track, metadata });
  }

  setTrackMuted(trackId: string, muted: boolean): void {
    const own = this.own(trackId);
    if (own.track) own.track.enabled = !muted;
    if (own.muted === muted) return;
    own.muted = muted;
    this.markChanged();
    if (this.extended) this.send("muteTrack", { trackId, muted });
  }

  setTrackPaused(trackId: string, paused: boolean): void {
    this.meter?.setPaused(trackId, paused);
    if (this.extended) this.send("pauseTrack", { trackId, paused });
  }

  async setTrackBandwidth(trackId: string, bandwidth: BandwidthLimit): Promise<boolean> {
    const done = await this.setLimit(this.own(trackId), bandwidth);
    if (done) this.emit("localTrackBandwidthSet", { trackId, bandwidth });
    return done;
  }

  async setEncodingBandwidth(trackId: string, rid: string, bandwidth: BandwidthLimit): Promise<boolean> {
    const own = this.own(trackId);
    if (!own.simulcastConfig.enabled || !ENCODINGS.includes(rid as TrackEncoding))
      throw new TypeError(`Track ${trackId} has no layer "${rid}".`);
    const done = await this.setLimit(own, new Map(ENCODINGS.map((e) => [e, e === rid ? bandwidth : own.limit(e)])));
    if (done) this.emit("localTrackEncodingBandwidthSet", { trackId, rid, bandwidth });
    return done;
  }

  private setLimit(own: LocalTrack<P, T>, limit: TrackBandwidthLimit): Promise<boolean> {
    own.maxBandwidth = limit;
    this.send("trackVariantBitrates", own.declaration());
    return own.updateSender();
  }

  /** With a height in pixels, Fjord chooses by that if it knows the sizes of the layers. */
  setTargetTrackEncoding(trackId: string, variant: TrackEncoding, height?: number): void {
    const track = this.roster.remoteTracks().get(trackId);
    const simulcast = track?.simulcastConfig.enabled;
    if (!track || !(simulcast || this.extended)) return; // any track may have spatial layers
    this.targets.set(trackId, { variant, height });
    this.send("setTargetTrackVariant", { trackId, variant, height });
    if (simulcast) this.emit("targetTrackEncodingRequested", { trackId, variant });
  }

  enableTrackEncoding(trackId: string, encoding: TrackEncoding): void {
    this.setEncodingActive(trackId, encoding, true);
  }

  disableTrackEncoding(trackId: string, encoding: TrackEncoding): void {
    this.setEncodingActive(trackId, encoding, false);
  }

  private setEncodingActive(trackId: string, encoding: TrackEncoding, active: boolean): void {
    const own = this.own(trackId);
    own.setEncodingActive(encoding, active);
    void own.updateSender();
    this.send(active ? "enableTrackEncoding" : "disableTrackEncoding", { trackId, encoding });
    this.emit(active ? "localTrackEncodingEnabled" : "localTrackEncodingDisabled", { trackId, encoding });
  }

  updateEndpointMetadata = (metadata: Untyped): void => {
    this.setMetadata(metadata);
    this.send("updateEndpointMetadata", { metadata: this.roster.local.metadata ?? null });
    this.emit("localEndpointMetadataChanged", { metadata });
  };

  updateTrackMetadata = (trackId: string, metadata: Untyped): void => {
    const own = Object.assign(this.own(trackId), { rawMetadata: metadata, metadata: this.roster.parseTrack(metadata) });
    this.send("updateTrackMetadata", { trackId, trackMetadata: own.metadata ?? null });
    this.emit("localTrackMetadataChanged", { trackId, metadata });
  };

  async sendMessage(message: unknown, to?: string): Promise<SentMessage> {
    if (!this.joined) throw messageError("not-connected");
    if (!this.extended) throw messageError("not-permitted");
    return this.outbox.post(message, to);
  }

  disconnect = (): void => {
    this.send("disconnect");
    this.emit("disconnectRequested", {});
    this.cleanUp();
  };

  /** Gives the connection up, but keeps our tracks for the next `connect`. */
  suspend(): void {
    this.joined = this.connecting = false;
    clearTimeout(this.returnTimer);
    if (this.negotiation?.direct === false) this.needsTurn = true;
    this.lipSync.reset();
    this.negotiation?.connection.close();
    this.negotiation = this.meter = this.pool = this.unsupported = undefined;
    this.outbox.failAll();
    for (const own of this.roster.local.tracks.values()) own.detach();
  }

  /** Gives the connection up, and forgets the room and our tracks. */
  cleanUp = (): void => {
    this.suspend();
    const { local, others } = this.roster;
    for (const own of local.tracks.values()) {
      local.tracks.delete(own.trackId);
      own.settle(new FjordError("not-connected", "The call ended before the track was published."));
    }
    local.id = "";
    local.identity = local.attributes = undefined;
    others.clear();
    this.roster.speakers = [];
    this.targets.clear();
    this.hidden = this.needsTurn = false;
    this.mutedSources = [];
    this.permissions = defaultPermissions; // those of this call must not block a device before the next
    this.markChanged();
  };

  private own(trackId: string): LocalTrack<P, T> {
    const own = this.roster.local.tracks.get(trackId);
    if (!own) throw new FjordError("no-such-track", `This peer has no track ${trackId}.`);
    return own;
  }
}
