// Throughout, P is the type of peers' metadata and T that of tracks' metadata.
import type { Emitter } from "./emitter.js";
import type { FjordError } from "./errors.js";

// biome-ignore lint/suspicious/noExplicitAny: where the published SDK has any, applications rely on it
export type Untyped = any;

/** Checks metadata, and throws if they have the wrong shape. */
export type MetadataParser<M> = (rawMetadata: unknown) => M;
export type VadStatus = "speech" | "silence";
/** A simulcast layer: a quarter, half and all of the source's width. Below 960×540, "m" is all of it; below 480×270, "l" is. */
export type TrackEncoding = "l" | "m" | "h";
export type EncodingReason = "other" | "encodingInactive" | "lowBandwidth";
/** In kbit/s; 0 is no limit. */
export type BandwidthLimit = number;
export type SimulcastBandwidthLimit = Map<TrackEncoding, BandwidthLimit>;
export type TrackBandwidthLimit = BandwidthLimit | SimulcastBandwidthLimit;
export type TrackSource = "microphone" | "camera" | "screen";
/** What the server has muted, only the server can unmute. */
export type MutedBy = "peer" | "server";

export interface SimulcastConfig {
  enabled: boolean;
  activeEncodings: TrackEncoding[];
  disabledEncodings: TrackEncoding[];
}

/** Scalable video coding. A browser or a room without the codec uses its usual one. */
export interface SvcConfig {
  codec: "vp9" | "av1";
  /** Default: "L3T3_KEY". */
  scalabilityMode?: string;
}

export interface Permissions {
  publishAudio: boolean;
  publishVideo: boolean;
  publishScreen: boolean;
  subscribe: boolean;
  sendMessages: boolean;
}

export interface WithMetadata<M> {
  /** Undefined if the parser has thrown. */
  metadata?: M;
  rawMetadata: Untyped;
  metadataParsingError?: Untyped;
}

/** What your backend says about a peer. Unlike metadata, no client can set it. */
export interface WithIdentity {
  /** The user's ID in your application. */
  identity?: string;
  /** Undefined if there are none. */
  attributes?: Readonly<Record<string, Untyped>>;
  /** True for an agent of Fjord or LiveKit. Only the server sets it. */
  agent?: boolean;
}

/** A peer or a component. */
export interface Endpoint<P, T> extends WithMetadata<P>, WithIdentity {
  id: string;
  type: string;
  tracks: Map<string, TrackContext<P, T>>;
}

export type Peer<P, T> = Endpoint<P, T> & { type: "webrtc" };
export type Component<P, T> = Omit<Endpoint<P, T>, "type"> & { type: "recording" | "hls" | "file" | "rtsp" | "rtmp" | "sip" };

export interface TrackContextEvents<P, T> {
  encodingChanged: (context: TrackContext<P, T>) => void;
  voiceActivityChanged: (context: TrackContext<P, T>) => void;
}

/** A track, our own or somebody else's. */
export interface TrackContext<P, T> extends Readonly<WithMetadata<T>>, Emitter<TrackContextEvents<P, T>> {
  readonly trackId: string;
  readonly endpoint: Endpoint<P, T>;
  /** "audio" or "video". It may be undefined until `trackReady`. */
  readonly kind?: string;
  /** Null until `trackReady`. */
  readonly track: MediaStreamTrack | null;
  readonly stream: MediaStream | null;
  readonly simulcastConfig?: SimulcastConfig;
  readonly maxBandwidth?: TrackBandwidthLimit;
  readonly vadStatus: VadStatus;
  /** The layer that arrives. */
  readonly encoding?: TrackEncoding;
  readonly encodingReason?: EncodingReason;
  /** Undefined if its publisher does not say. */
  readonly source?: TrackSource;
  /** Undefined unless it is muted. */
  readonly mutedBy?: MutedBy;
  /** The server has paused this video because our bandwidth is too low. It resumes by itself. */
  readonly suspended?: boolean;
  /** Why this browser cannot play the track. */
  readonly error?: FjordError;
}

/** Which messages a client has received. It can be stored as JSON. `{since: 0, last: []}` means none. */
export interface SavedMessageCursor {
  since: number;
  heard?: number;
  last: [stream: number, number: number][];
}

export interface ReceivedMessage {
  message: unknown;
  /** The sender's peer id; undefined for your backend. */
  from?: string;
  /** Nobody else has got it. */
  private: boolean;
  /** Sort by it to show the same order to everybody, in which a reply follows what it replies to. */
  order?: number;
}

export type SentMessage = Pick<ReceivedMessage, "order">;

/** What an agent has transcribed of one segment of speech. */
export interface Caption {
  /** Names the segment. A later caption with the same `id` and `speaker` replaces this one. */
  id: string;
  /** The id of a participant, possibly our own. */
  speaker: string;
  /** The segment's whole text so far, as plain text. */
  text: string;
  /** The text will not change. An agent that fails never says so. */
  final: boolean;
}
