import { type Attachable, type PixelDensity, Playback } from "./attach.js";
import { Capture } from "./capture.js";
import { SOCKET_PATH, socketUrl } from "./dialer.js";
import { Emitter } from "./emitter.js";
import { WebRTCEndpoint } from "./endpoint.js";
import { FjordError } from "./errors.js";
import type { ConnectionState, MessageEvents, WebRTCEndpointEvents } from "./events.js";
import type { PublishOptions } from "./localtrack.js";
import { type Participant, participantOf } from "./participants.js";
import type { PoolOption } from "./pool.js";
import { describeQuality, type Quality } from "./quality.js";
import type { ReconnectConfig } from "./reconnect.js";
import { RoomAudio } from "./roomaudio.js";
import { Session } from "./session.js";
import { type AutoSubscribe, keyOf, type SubscriptionTarget } from "./subscriptions.js";
import type {
  BandwidthLimit,
  Component,
  Endpoint,
  MetadataParser,
  Peer,
  Permissions,
  SavedMessageCursor,
  SentMessage,
  SimulcastConfig,
  TrackBandwidthLimit,
  TrackContext,
  TrackEncoding,
  Untyped,
} from "./types.js";

/** Defaults: "ws", "localhost:5002" and "/socket/peer/websocket". */
export type SignalingUrl = { protocol?: string; host?: string; path?: string };

export interface ConnectConfig<P> {
  token: string;
  peerMetadata: P;
  signaling?: SignalingUrl;
  /** In place of `signaling`: the `peer_websocket_url` of REST, or addresses to try in turn. */
  url?: string | string[];
  /** A result of `getMessageCursor`. The messages since then arrive too. */
  messageCursor?: SavedMessageCursor;
}

export type CreateConfig<P, T> = {
  peerMetadataParser?: MetadataParser<P>;
  trackMetadataParser?: MetadataParser<T>;
  /** True comes back after any outage. Default: false, but true for `join`. */
  reconnect?: ReconnectConfig | boolean;
  /** Attached videos follow the size and visibility of their elements. Default: true. */
  adaptive?: boolean;
  /** Scales the size at which attached videos are requested. Screen shares always use "screen", which is the default. */
  pixelDensity?: PixelDensity;
  /** Which tracks arrive without `subscribe`. Default: true, all. */
  autoSubscribe?: AutoSubscribe;
  /**
   * For large meetings: receives the speakers and the attached videos on a fixed number of m-lines.
   * The client then plays the audio itself, and a remote track has media only while it has a slot.
   */
  pool?: PoolOption;
  /** With `pool`: a join lists only the first participants, and the others follow the audio as `peerJoined`. Default: false. */
  rosterPages?: boolean;
  /** The server sends no video that is not attached. A pool has that effect too. Default: false. */
  pauseUnattached?: boolean;
  /** The microphone sends next to nothing while it is silent (Opus DTX). Default: false. */
  dtx?: boolean;
  /** UDP always goes through the server's TURN, which delays the first media by a round trip. Default: false. */
  relayOnly?: boolean;
};

const isPeer = <P, T>(endpoint: Endpoint<P, T>): endpoint is Peer<P, T> => endpoint.type === "webrtc";
const isComponent = <P, T>(endpoint: Endpoint<P, T>): endpoint is Component<P, T> => endpoint.type !== "webrtc";
const byId = <E extends { id: string }>(list: E[]) => Object.fromEntries(list.map((e) => [e.id, e]));

/** A peer in a room, with the interface of the published ts-client 0.5 and more. */
export class FishjamClient<P = Untyped, T = Untyped> extends Emitter<MessageEvents<P, T>> {
  status: "new" | "initialized" = "new";
  /** What the client is doing; `stateChanged` tells of changes. */
  state: ConnectionState = { status: "disconnected", text: "Not connected." };
  protected readonly endpoint: WebRTCEndpoint<P, T>;
  protected readonly playback: Playback<P, T>;
  protected failFast = false;
  /** The published SDK has no track events for cameras, files and phones. */
  protected componentTrackEvents = false;
  private readonly roomAudio?: RoomAudio<P, T>;
  private session?: Session<P, T>;
  private readonly reconnect: ReconnectConfig;

  constructor({
    peerMetadataParser,
    trackMetadataParser,
    reconnect,
    autoSubscribe,
    adaptive = true,
    pixelDensity = "screen",
    pool,
    rosterPages,
    pauseUnattached = false,
    dtx,
    relayOnly,
  }: CreateConfig<P, T> = {}) {
    super();
    this.reconnect = reconnect === true ? {} : reconnect || { maxAttempts: 0 };
    this.endpoint = new WebRTCEndpoint({
      endpointMetadataParser: peerMetadataParser,
      trackMetadataParser,
      autoSubscribe,
      pool,
      rosterPages,
      dtx,
      relayOnly,
    });
    this.playback = new Playback(this.endpoint, { adaptive, pauseUnattached, playsAudio: Boolean(pool), pixelDensity });
    if (pool) this.roomAudio = new RoomAudio(this.endpoint, (track, element) => this.playback.play(track, element));
    this.endpoint.observer = (event, args) => this.passOn(event, args);
    this.endpoint
      .on("sendMediaEvent", (event) => this.session?.send(event))
      .on("connected", (id, others) => {
        this.session?.joined();
        this.emit("joined", id, others.filter(isPeer), others.filter(isComponent));
      })
      .on("refused", (message) => {
        this.emit("joinError", message);
        this.session?.end(new FjordError("refused", `The server does not let us in: ${message}.`));
      })
      .on("disconnected", () => this.session?.end())
      .on("endpointAdded", (e) => (isPeer(e) ? this.emit("peerJoined", e) : isComponent(e) && this.emit("componentAdded", e)))
      .on("endpointUpdated", (e) => (isPeer(e) ? this.emit("peerUpdated", e) : isComponent(e) && this.emit("componentUpdated", e)))
      .on("endpointRemoved", (e) => (isPeer(e) ? this.emit("peerLeft", e) : isComponent(e) && this.emit("componentRemoved", e)));
  }

  /** Passes SharedEvents on. */
  private passOn(event: keyof WebRTCEndpointEvents<P, T>, args: unknown[]): void {
    if (/^(sendMediaEvent|connected|refused|disconnected|endpoint.*|trackEncoding.*)$/.test(event)) return;
    if (/^track[A-Z]/.test(event) && !this.componentTrackEvents && isComponent((args[0] as TrackContext<P, T>).endpoint)) return;
    Reflect.apply(this.emit, this, [event, ...args]);
  }

  override emit<E extends keyof MessageEvents<P, T>>(event: E, ...args: Parameters<MessageEvents<P, T>[E]>): boolean {
    if (event !== "stateChanged") return super.emit(event, ...args);
    const state = args[0] as ConnectionState;
    this.state = state;
    this.endpoint.markChanged();
    if (state.status === "disconnected") this.ended(state.error);
    const heard = super.emit(event, ...args);
    if (state.status === "disconnected" && state.error) super.emit("disconnected");
    return heard;
  }

  /** Called when a call or an attempt to join is over, before any listener. */
  protected ended(_error?: FjordError): void {
    this.playback.endAudio();
  }

  /** Joins a room; `joined` follows. An earlier connection is ended first. */
  connect({ token, peerMetadata, signaling = {}, url, messageCursor }: ConnectConfig<P>): void {
    const { protocol = "ws", host = "localhost:5002", path = SOCKET_PATH } = signaling;
    const urls = url === undefined ? [`${protocol}://${host}${path}`] : [url].flat().map(socketUrl);
    if (this.session) this.disconnect();
    this.endpoint.setMetadata(peerMetadata);
    this.endpoint.messageCursor.start(messageCursor);
    this.status = "initialized";
    this.session = new Session(this.endpoint, this, {
      urls,
      token: String(token).trim(),
      reconnect: this.reconnect,
      failFast: this.failFast,
    });
    this.session.start();
  }

  /** Leaves the room and closes the websocket. */
  disconnect(): void {
    const { session, state } = this;
    if (this.endpoint.joined) this.endpoint.disconnect();
    this.session = undefined;
    session?.end();
    if (session && !(state.status === "disconnected" && state.error)) this.emit("disconnected");
  }

  /** Leaves the room but keeps the websocket, so the peer still counts as connected. */
  leave = (): void => this.leaveRoom();

  protected leaveRoom(): void {
    this.endpoint.disconnect();
    this.session?.end(undefined, true);
  }

  /** The address of the node with our websocket, if the client has changed to one that the server announced. */
  get announcedHost(): string | undefined {
    return this.session?.announcedHost;
  }

  /** What the server lets this peer do; `permissionsChanged` tells of changes. */
  get permissions(): Permissions {
    return this.endpoint.permissions;
  }

  /** The browser or the system does not let an attached element play. `changed` reports changes. */
  get soundBlocked(): boolean {
    return this.playback.blocked;
  }

  /** Plays all attached elements. Call it in the handler of a click: on iOS, it also lets later tracks play. */
  startAudio(): Promise<void> {
    return this.playback.startAudio();
  }

  /** True with the option `pool`: the client plays the others' audio itself, and `attach` does not. */
  get playsAudio(): boolean {
    return this.roomAudio !== undefined;
  }

  /** The elements in which it does. `data-peer` names whom each plays now; `changed` reports changes. */
  getAudioElements(): HTMLAudioElement[] {
    return this.roomAudio?.elements ?? [];
  }

  /** With `pool`: plays a participant at a volume from 0 to 1, in whichever slot. It outlasts outages. */
  setVolume(participant: { id: string }, volume: number): void {
    if (!this.roomAudio) throw new TypeError("setVolume needs the option pool. Without it, set the volume of your own element.");
    if (typeof participant?.id !== "string") throw new TypeError("Expected an object with the id of a participant.");
    if (!(volume >= 0 && volume <= 1)) throw new TypeError(`A volume is a number from 0 to 1, not ${volume}.`);
    this.roomAudio.setVolume(participant.id, Number(volume));
    this.endpoint.markChanged();
  }

  /** The volume at which the client plays a participant. */
  getVolume({ id }: { id: string }): number {
    return this.roomAudio?.getVolume(id) ?? 1;
  }

  /** Reserves an audio slot of the pool for a track, or for a participant's audio. Without a pool, all are heard anyway. */
  setAlwaysHeard(target: SubscriptionTarget, always = true): void {
    const key = keyOf(target);
    if (always) this.endpoint.alwaysHeard.add(key);
    else this.endpoint.alwaysHeard.delete(key);
    this.endpoint.pool?.request();
  }

  /** The other peers, and the components that publish, with their tracks by role. */
  getParticipants(): Participant<P, T>[] {
    return Object.values(this.getRemoteEndpoints())
      .map((endpoint) => participantOf(endpoint, this.getSpeakers(), this.endpoint.selection.publicationsOf(endpoint.id)))
      .filter(({ type, publications }) => type === "webrtc" || publications.length);
  }

  /** Receives a track, or all tracks of a participant, as far as the backend allows. `trackReady` follows. */
  subscribe(target: SubscriptionTarget): void {
    this.endpoint.selection.choose(target, true);
  }

  /** Stops receiving a track, or all tracks of a participant. `trackRemoved` follows. */
  unsubscribe(target: SubscriptionTarget): void {
    this.endpoint.selection.choose(target, false);
  }

  /** Undoes `subscribe` or `unsubscribe` of this target, so that `autoSubscribe` decides again. */
  resetSubscription(target: SubscriptionTarget): void {
    this.endpoint.selection.choose(target);
  }

  /** We are a hidden viewer, of whom the other participants know nothing. */
  get hidden(): boolean {
    return this.endpoint.hidden;
  }

  /** The ids of those who speak now, with our own. */
  getSpeakers(): string[] {
    return this.endpoint.getSpeakers();
  }

  getRemoteTracks(): Readonly<Record<string, TrackContext<P, T>>> {
    return this.endpoint.getRemoteTracks();
  }

  getRemoteEndpoints(): Record<string, Endpoint<P, T>> {
    return this.endpoint.getRemoteEndpoints();
  }

  getRemotePeers(): Record<string, Peer<P, T>> {
    return byId(Object.values(this.getRemoteEndpoints()).filter(isPeer));
  }

  getRemoteComponents(): Record<string, Component<P, T>> {
    return byId(Object.values(this.getRemoteEndpoints()).filter(isComponent));
  }

  getLocalEndpoint(): Endpoint<P, T> | null {
    return this.session ? this.endpoint.getLocalEndpoint() : null;
  }

  /** What the server thinks this client can receive, in bit/s. */
  getBandwidthEstimation(): bigint {
    return this.endpoint.getBandwidthEstimation();
  }

  /** The browser's own statistics. */
  getStatistics(selector?: MediaStreamTrack | null): Promise<RTCStatsReport> {
    return this.endpoint.getStatistics(selector);
  }

  /** Watches the connection for a second and says how it did. */
  async getQuality(): Promise<Quality> {
    const before = await this.getStatistics();
    const began = performance.now();
    await new Promise((resolve) => setTimeout(resolve, 1000));
    const quality = describeQuality(before, await this.getStatistics(), performance.now() - began);
    return this.state.status === "reconnecting" ? { ...quality, level: "bad", text: this.state.text } : quality;
  }

  /** Publishes a track. Resolves to its id when the server has taken it, after an outage if need be. */
  addTrack(
    track: MediaStreamTrack,
    stream: MediaStream,
    trackMetadata?: T,
    simulcastConfig?: SimulcastConfig,
    maxBandwidth?: TrackBandwidthLimit,
  ): Promise<string> {
    return this.endpoint.addTrack(track, stream, trackMetadata, simulcastConfig, maxBandwidth);
  }

  /** `addTrack` with named options, and with the id at once. */
  publish(track: MediaStreamTrack, options?: PublishOptions<T>): { trackId: string; accepted: Promise<void> } {
    return this.endpoint.publish(track, options);
  }

  /** Sends other media, or none, under the same id. The metadata stay unless you pass some. */
  replaceTrack(trackId: string, newTrack: MediaStreamTrack | null, newTrackMetadata?: T): Promise<void> {
    return this.endpoint.replaceTrack(trackId, newTrack, newTrackMetadata);
  }

  removeTrack(trackId: string): Promise<void> {
    return this.endpoint.removeTrack(trackId);
  }

  /** Mutes a track of ours, and tells everybody. */
  setTrackMuted(trackId: string, muted: boolean): void {
    this.endpoint.setTrackMuted(trackId, muted);
  }

  /** Limits a track of ours, in kbit/s. Its layers share that by their numbers of pixels. */
  setTrackBandwidth(trackId: string, bandwidth: BandwidthLimit): Promise<boolean> {
    return this.endpoint.setTrackBandwidth(trackId, bandwidth);
  }

  /** Limits one layer, in kbit/s. */
  setEncodingBandwidth(trackId: string, rid: string, bandwidth: BandwidthLimit): Promise<boolean> {
    return this.endpoint.setEncodingBandwidth(trackId, rid, bandwidth);
  }

  /** Asks for a layer of somebody's video. Another comes while that is missing or does not fit. */
  setTargetTrackEncoding(trackId: string, encoding: TrackEncoding): void {
    this.endpoint.setTargetTrackEncoding(trackId, encoding);
  }

  enableTrackEncoding(trackId: string, encoding: TrackEncoding): void {
    this.endpoint.enableTrackEncoding(trackId, encoding);
  }

  disableTrackEncoding(trackId: string, encoding: TrackEncoding): void {
    this.endpoint.disableTrackEncoding(trackId, encoding);
  }

  updatePeerMetadata = (peerMetadata: P): void => this.endpoint.updateEndpointMetadata(peerMetadata);

  updateTrackMetadata = (trackId: string, trackMetadata: T): void => this.endpoint.updateTrackMetadata(trackId, trackMetadata);

  /** Which messages have arrived, for a later join of the same room, as after a reload. Undefined before the first join. */
  getMessageCursor(): SavedMessageCursor | undefined {
    return this.endpoint.messageCursor.save();
  }

  /** Sends any JSON value to everybody else, or to one peer. Resolves when the server has passed it on. */
  sendMessage(message: unknown, to?: string): Promise<SentMessage> {
    return this.endpoint.sendMessage(message, to);
  }

  /**
   * Plays a track, its id, or a device in an element: also after outages, and after
   * the element was paused. An element plays the latest track of each kind. Video arrives in the
   * layer that fits the largest of its elements, and not at all while none is visible. The element
   * is blank while the video is muted. Returns what undoes it.
   */
  attach(track: Attachable | { trackId: string }, element: HTMLMediaElement): () => void {
    if (!element?.play) throw new TypeError("attach needs a video or audio element.");
    return this.playback.attach(typeof track === "object" && !(track instanceof Capture) ? track?.trackId : track, element);
  }
}
