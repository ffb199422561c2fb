import type { Publication } from "./subscriptions.js";
import type { Endpoint, TrackContext, TrackSource, WithIdentity } from "./types.js";

/** A peer, or a component that publishes, with its tracks by role. A track is listed once its kind is known. */
export interface Participant<P, T, Track = TrackContext<P, T>> extends WithIdentity {
  id: string;
  /** "webrtc" for a peer, or the type of a component. */
  type: string;
  agent: boolean;
  metadata?: P;
  speaking: boolean;
  camera?: Track;
  microphone?: Track;
  screen?: Track;
  screenAudio?: Track;
  /** All of its tracks, including those beyond the four above. */
  tracks: Track[];
  /** The tracks that we may subscribe to, whether we receive them or not. */
  publications: Publication<T>[];
}

/** Publishers on other SDKs declare no source, and name a screen in `type` of the track's metadata. */
export function isScreen({ source, rawMetadata }: { source?: TrackSource; rawMetadata: unknown }): boolean {
  const type = source ?? (rawMetadata as { type?: unknown } | null)?.type;
  return typeof type === "string" && /screen/i.test(type);
}

/** The source of a track whose publisher declares none. */
export function guessSource(kind: string | undefined, rawMetadata: unknown): TrackSource | undefined {
  if (!kind) return undefined;
  if (isScreen({ rawMetadata })) return "screen";
  return kind === "audio" ? "microphone" : "camera";
}

export function participantOf<P, T>(endpoint: Endpoint<P, T>, speakers: string[], publications: Publication<T>[]): Participant<P, T> {
  const { id, type, identity, attributes, agent, metadata, tracks } = endpoint;
  const known = [...tracks.values()].filter(({ kind }) => kind);
  const find = (kind: string, screen: boolean) => {
    const matching = known.filter((track) => track.kind === kind && isScreen(track) === screen);
    return matching.find(({ mutedBy }) => !mutedBy) ?? matching[0];
  };
  return {
    id,
    type,
    identity,
    attributes,
    agent: agent === true,
    metadata,
    speaking: speakers.includes(id),
    camera: find("video", false),
    microphone: find("audio", false),
    screen: find("video", true),
    screenAudio: find("audio", true),
    tracks: known,
    publications,
  };
}
