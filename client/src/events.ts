import type { AuthErrorReason, FjordError } from "./errors.js";
import type { Rejoin } from "./rejoin.js";
import type {
  BandwidthLimit,
  Caption,
  Component,
  Endpoint,
  Peer,
  Permissions,
  ReceivedMessage,
  SimulcastConfig,
  TrackBandwidthLimit,
  TrackContext,
  TrackEncoding,
  Untyped,
} from "./types.js";

/** What the client is doing. */
export interface ConnectionState {
  status: "disconnected" | "connecting" | "connected" | "reconnecting";
  /** The same as a sentence to show. */
  text: string;
  /** Why the call has ended, or why no media arrives. */
  error?: FjordError;
  /** We are in the waiting room until a host decides. */
  waiting?: boolean;
}

/** The events that FishjamClient passes on from its WebRTCEndpoint. */
export interface SharedEvents<P, T> {
  /** Somebody has published a track. It can be played after `trackReady`. */
  trackAdded: (context: TrackContext<P, T>) => void;
  trackReady: (context: TrackContext<P, T>) => void;
  trackRemoved: (context: TrackContext<P, T>) => void;
  /** A track has new metadata. */
  trackUpdated: (context: TrackContext<P, T>) => void;
  /** A track was muted or unmuted, perhaps one of our own. */
  trackMuteChanged: (context: TrackContext<P, T>) => void;
  /** The server has paused or resumed a video for our bandwidth: see `suspended`. */
  trackSuspendedChanged: (context: TrackContext<P, T>) => void;
  /** This browser cannot play a track: see its `error`. */
  trackError: (context: TrackContext<P, T>) => void;
  /** The ids of those who speak now, with our own. */
  speakersChanged: (peerIds: string[]) => void;
  /** A host has removed `hand` from our metadata. */
  handLowered: () => void;
  /** We are no longer a hidden viewer. */
  promoted: () => void;
  permissionsChanged: (permissions: Permissions) => void;
  /** Our own `identity` or `attributes` have changed, also by joining. Those of others arrive as `peerUpdated`. */
  localIdentityChanged: (local: Endpoint<P, T>) => void;
  message: (message: ReceivedMessage) => void;
  /** We have joined again, and the server may no longer have all messages of our absence. */
  messagesMissed: () => void;
  /** An agent has transcribed a participant that we may hear. The client keeps no captions, so `changed` does not follow. */
  caption: (caption: Caption) => void;
  /** Something that a page may show is different: draw again. Changes of one moment come as one. */
  changed: () => void;
  connectionError: (message: string) => void;
  /** Neither Fjord nor Fishjam sends this. */
  tracksPriorityChanged: (enabled: TrackContext<P, T>[], disabled: TrackContext<P, T>[]) => void;
  /** What this client can receive, in bit/s. */
  bandwidthEstimationChanged: (estimation: bigint) => void;
  targetTrackEncodingRequested: (event: { trackId: string; variant: TrackEncoding }) => void;
  disconnectRequested: (event: Untyped) => void;
  localTrackAdded: (event: {
    trackId: string;
    track: MediaStreamTrack;
    stream: MediaStream;
    trackMetadata?: T;
    simulcastConfig: SimulcastConfig;
    maxBandwidth: TrackBandwidthLimit;
  }) => void;
  localTrackRemoved: (event: { trackId: string }) => void;
  localTrackReplaced: (event: { trackId: string; track: MediaStreamTrack; metadata?: T }) => void;
  localTrackBandwidthSet: (event: { trackId: string; bandwidth: BandwidthLimit }) => void;
  localTrackEncodingBandwidthSet: (event: { trackId: string; rid: string; bandwidth: BandwidthLimit }) => void;
  localTrackEncodingEnabled: (event: { trackId: string; encoding: TrackEncoding }) => void;
  localTrackEncodingDisabled: (event: { trackId: string; encoding: TrackEncoding }) => void;
  localEndpointMetadataChanged: (event: { metadata: P }) => void;
  localTrackMetadataChanged: (event: { trackId: string; metadata: T }) => void;
}

export interface WebRTCEndpointEvents<P, T> extends SharedEvents<P, T> {
  /** Take this to the server. */
  sendMediaEvent: (mediaEvent: string) => void;
  connected: (endpointId: string, otherEndpoints: Endpoint<P, T>[]) => void;
  /** The server does not let us in. `connectionError` follows. */
  refused: (message: string) => void;
  disconnected: () => void;
  endpointAdded: (endpoint: Endpoint<P, T>) => void;
  endpointRemoved: (endpoint: Endpoint<P, T>) => void;
  endpointUpdated: (endpoint: Endpoint<P, T>) => void;
  trackEncodingDisabled: (context: TrackContext<P, T>, encoding: string) => void;
  trackEncodingEnabled: (context: TrackContext<P, T>, encoding: string) => void;
}

export interface SessionEvents {
  stateChanged: (state: ConnectionState) => void;
  /** The client has given up its media connection and joins again. `joined` follows. */
  rejoining: (rejoin: Rejoin) => void;
  socketOpen: (event: Event) => void;
  socketError: (event: Event) => void;
  socketClose: (event: CloseEvent) => void;
  authSuccess: () => void;
  authError: (reason: AuthErrorReason) => void;
}

export interface MessageEvents<P, T> extends SharedEvents<P, T>, SessionEvents {
  /** We are in the room: at first, and again after an outage. */
  joined: (peerId: string, peers: Peer<P, T>[], components: Component<P, T>[]) => void;
  joinError: (reason: Untyped) => void;
  /** The call is over, and the client does not try again. */
  disconnected: () => void;
  peerJoined: (peer: Peer<P, T>) => void;
  peerLeft: (peer: Peer<P, T>) => void;
  peerUpdated: (peer: Peer<P, T>) => void;
  componentAdded: (component: Component<P, T>) => void;
  componentRemoved: (component: Component<P, T>) => void;
  componentUpdated: (component: Component<P, T>) => void;
}
