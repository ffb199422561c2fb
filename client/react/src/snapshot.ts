// The client changes its objects in place; React needs copies that don't change.
import type { Endpoint, TrackContext } from "@fjord-media/client";
import type { PeerState, Track } from "./types.js";

export function trackState<P, T>(context: TrackContext<P, T>): Track<T> {
  const { trackId, track, stream, metadata, rawMetadata, metadataParsingError, vadStatus, source, mutedBy, suspended } = context;
  const { kind, error } = context;
  const { encoding = null, simulcastConfig = null } = context;
  return {
    trackId,
    track,
    stream,
    metadata,
    rawMetadata,
    metadataParsingError,
    vadStatus,
    source,
    mutedBy,
    suspended,
    kind,
    error,
    encoding,
    simulcastConfig,
  };
}

export function peerState<P, T>(endpoint: Endpoint<P, T>): PeerState<P, T> {
  return { ...endpoint, tracks: Object.fromEntries([...endpoint.tracks].map(([id, track]) => [id, trackState(track)])) };
}

const isPlain = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;

/** Returns `next` with the parts of `previous` that are equal, so that only what has changed is rendered. */
export function shareUnchanged<V>(previous: unknown, next: V): V {
  if (previous !== next && Array.isArray(previous) && Array.isArray(next)) {
    const items = next.map((item, i) => shareUnchanged(previous[i], item));
    return (items.length === previous.length && items.every((item, i) => item === previous[i]) ? previous : items) as V;
  }
  if (previous === next || !isPlain(previous) || !isPlain(next)) return next;
  const entries = Object.entries(next).map(([key, value]) => [key, shareUnchanged(previous[key], value)] as const);
  const same =
    entries.length === Object.keys(previous).length && entries.every(([key, value]) => key in previous && previous[key] === value);
  return (same ? previous : Object.fromEntries(entries)) as V;
}
