// The media events of the server; docs/develop/protocol.md has Fjord's extensions.
import type {
  Caption,
  MutedBy,
  Permissions,
  ReceivedMessage,
  SimulcastConfig,
  TrackEncoding,
  TrackSource,
  Untyped,
  VadStatus,
  WithIdentity,
} from "./types.js";

export type SerializedMediaEvent = string;

export interface MediaEvent {
  type: string;
  key?: string;
  data?: Untyped;
}

export type Send = (type: string, data?: object) => void;

export interface TurnServer {
  serverAddr: string;
  serverPort: number;
  transport: "udp" | "tcp" | "tls";
  username: string;
  password: string;
}

export type TrackInfos = Record<
  string,
  { metadata?: unknown; simulcastConfig?: SimulcastConfig; source?: TrackSource; mutedBy?: MutedBy; kind?: string }
>;
export type TrackRef = { endpointId: string; trackId: string };
/** Frames up to the RTP timestamp `after` are of the slot's previous video. */
export type Occupant = TrackRef & { after?: number };
export type PoolSize = { audio: number; video: number };
export type RosterBatch = { endpoints?: EndpointInfo[]; removed?: string[]; present?: string[] };
export type EndpointInfo = WithIdentity & { id: string; type: string; metadata: unknown; tracks?: TrackInfos };
export type OfferData = { tracksTypes: { audio?: number; video?: number }; integratedTurnServers: TurnServer[] };
export type SdpAnswer = { sdp: string; midToTrackId: Record<string, string>; offerNumber?: number };
export type Selection = { audio: boolean; video: boolean; endpoints: Record<string, boolean>; tracks: Record<string, boolean> };
export type PublicationInfo = { trackId: string; kind?: string; metadata: unknown; source?: TrackSource; mutedBy?: MutedBy };
export type Publications = { endpoints: Record<string, PublicationInfo[]>; complete?: boolean };
export type MessageFailure = "not-permitted" | "message-too-large" | "too-many-messages" | "no-such-peer";

interface ServerEvents {
  connected: WithIdentity & {
    id: string;
    otherEndpoints: EndpointInfo[];
    permissions?: Permissions;
    mutedSources?: TrackSource[];
    playbackStats?: boolean;
    resumeId?: string;
    publications?: Publications;
    hidden?: boolean;
    pool?: PoolSize;
  };
  roster: RosterBatch;
  poolSlots: Record<string, Occupant | null>;
  error: { message: string };
  endpointAdded: EndpointInfo;
  endpointRemoved: { id: string };
  endpointUpdated: WithIdentity & { id: string; metadata: unknown; hidden?: boolean };
  tracksAdded: { endpointId: string; tracks: TrackInfos };
  tracksRemoved: { endpointId: string; trackIds: string[] };
  trackUpdated: { endpointId: string; trackId: string; metadata: unknown };
  trackMuted: { endpointId: string; trackId: string; mutedBy?: MutedBy };
  trackSuspended: { endpointId: string; trackId: string; suspended: boolean };
  playoutDelay: TrackRef & { delayMs: number };
  trackUnsupported: { endpointId: string; trackId: string; kind: string; codec: string; encrypted?: boolean };
  layersWanted: { trackId: string; highest: TrackEncoding };
  audioRedundancy: { enabled: boolean };
  trackEncodingEnabled: { endpointId: string; trackId: string; encoding: TrackEncoding };
  trackEncodingDisabled: { endpointId: string; trackId: string; encoding: TrackEncoding };
  encodingSwitched: { endpointId: string; trackId: string; encoding: TrackEncoding; reason: string };
  vadNotification: { trackId: string; status: VadStatus };
  offerData: OfferData;
  sdpAnswer: SdpAnswer;
  candidate: RTCIceCandidateInit;
  bandwidthEstimation: { estimation: number };
  metadataRefused: { message: string };
  permissions: Permissions;
  sourcesMuted: { mutedSources?: TrackSource[] };
  publications: Publications;
  message: ReceivedMessage & { position?: [number, number] };
  messagesMissed: object;
  messageResult: { ref: number; error?: MessageFailure; order?: number };
  handLowered: undefined;
  caption: Caption;
  pong: { received?: number; resumed?: boolean } | undefined;
}

export type ServerEvent = { [Type in keyof ServerEvents]: { type: Type; data: ServerEvents[Type] } }[keyof ServerEvents];

// These travel inside an event of type "custom".
const wrapped = ["renegotiateTracks", "sdpOffer", "setTargetTrackVariant", "trackVariantBitrates"];

export function serialize(type: string, data?: object): SerializedMediaEvent {
  return JSON.stringify(wrapped.includes(type) ? { type: "custom", data: { type, data } } : { type, data });
}

export function deserialize(text: SerializedMediaEvent): ServerEvent {
  const event = JSON.parse(text);
  return event.type === "custom" ? event.data : event;
}

export function iceServer({ serverAddr, serverPort, transport, username, password }: TurnServer): RTCIceServer {
  const urls = `${transport === "tls" ? "turns" : "turn"}:${serverAddr}:${serverPort}?transport=${transport === "udp" ? "udp" : "tcp"}`;
  return { urls, username, credential: password };
}

/** A version 4 UUID. Pages without HTTPS have no crypto.randomUUID. */
export function uuid(): string {
  const random = crypto.getRandomValues(new Uint8Array(36));
  return "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx".replace(/x/g, (_, at) => ((random[at] ?? 0) % 16).toString(16));
}
