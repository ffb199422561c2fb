// The client's side of a fixed pool of m-lines; docs/develop/protocol.md describes the events.
import type { EndpointInfo, Occupant, PoolSize, RosterBatch, Send, ServerEvent, TrackRef } from "./protocol.js";
import { differ, type Roster } from "./roster.js";
import type { Track } from "./track.js";
import type { TrackEncoding } from "./types.js";

/** True is 5 audio and 25 video slots. */
export type PoolOption = boolean | Partial<PoolSize>;

/** Throws a TypeError that names what is wrong. Sizes may come from a query string or a division. */
export function poolSize(option?: PoolOption): PoolSize | undefined {
  if (!option) return undefined;
  const { audio = 5, video = 25, ...unknown } = option === true ? ({} as Partial<PoolSize>) : option;
  if ((option !== true && typeof option !== "object") || Object.keys(unknown).length)
    throw new TypeError(`The option pool is a boolean or { audio, video }, not ${JSON.stringify(option)}.`);
  const slots = (name: string, given: number, least: number, most: number) => {
    const count = Math.floor(Number(given));
    if (count >= least && count <= most) return count;
    throw new TypeError(`The option pool.${name} is a number from ${least} to ${most}, not ${given}.`);
  };
  return { audio: slots("audio", audio, 1, 16), video: slots("video", video, 0, 49) };
}

/** A video that is shown. Without a variant, the server chooses the layer. */
export type Shown = TrackRef & { variant?: TrackEncoding; height?: number };

const FRAME_POLL_MS = 10;
/** No browser buffers video for longer, beyond its jitterBufferTarget. */
const LONGEST_PLAYOUT_MS = 3000;

/** Whether a receiver has delivered the frame with an RTP timestamp, or a later one. */
function hasPlayed(receiver: RTCRtpReceiver, timestamp: number): boolean {
  return receiver.getSynchronizationSources().some(({ rtpTimestamp }) => ((rtpTimestamp - timestamp) | 0) >= 0);
}

interface Hooks<P, T> {
  alwaysHeard: ReadonlySet<string>;
  changed(): void;
  send: Send;
  /** Takes the ordinary events that those of the pool stand for. */
  receive(event: ServerEvent): void;
  ready(track: Track<P, T>): void;
  connection(): RTCPeerConnection | undefined;
}

/** Gives remote tracks the media of the slots that the server has put them in. It lasts for one `connected`. */
export class Pool<P, T> {
  private readonly slots = new Map<string, Occupant>(); // by mid; the roster may not have the track yet
  private readonly bound = new Map<string, Track<P, T>>();
  private videos: Shown[] = [];
  private requested = "[]";

  constructor(
    private readonly size: PoolSize,
    private readonly roster: Roster<P, T>,
    private readonly hooks: Hooks<P, T>,
  ) {}

  receive({ type, data }: ServerEvent): void {
    if (type === "roster" || type === "connected") {
      if (type === "roster") this.applyBatch(data);
      this.request();
    } else if (type === "poolSlots") {
      for (const [mid, ref] of Object.entries(data)) {
        if (ref) this.slots.set(mid, ref);
        else this.slots.delete(mid);
      }
    } else return;
    this.bind();
  }

  /** Asks for videos, the most important first. */
  show(videos: Shown[]): void {
    this.videos = videos.slice(0, this.size.video);
    this.request();
  }

  /** Sends the videos and the audio that is always heard, if they have changed. */
  request(): void {
    const tracks = [...this.videos, ...this.alwaysHeard().slice(0, this.size.audio)];
    if (JSON.stringify(tracks) === this.requested) return;
    this.requested = JSON.stringify(tracks);
    this.hooks.send("showTracks", { tracks });
  }

  /** Muted tracks come last, in case not all fit. */
  private alwaysHeard(): TrackRef[] {
    const { alwaysHeard } = this.hooks;
    if (!alwaysHeard.size) return [];
    return [...this.roster.others.values()]
      .flatMap(({ tracks }) => [...tracks.values()])
      .filter(({ kind, trackId, endpoint }) => kind === "audio" && (alwaysHeard.has(trackId) || alwaysHeard.has(endpoint.id)))
      .sort((a, b) => Number(!b.mutedBy) - Number(!a.mutedBy))
      .map(({ trackId, endpoint }) => ({ endpointId: endpoint.id, trackId }));
  }

  /** The media of all audio slots, each with the id of the endpoint that it carries now. */
  audio(): Map<MediaStreamTrack, string | undefined> {
    const receiving = this.transceivers().filter((t) => t.direction === "recvonly" && t.receiver.track.kind === "audio");
    return new Map(receiving.map(({ mid, receiver }) => [receiver.track, this.slots.get(mid ?? "")?.endpointId]));
  }

  private transceivers(): RTCRtpTransceiver[] {
    return this.hooks.connection()?.getTransceivers() ?? [];
  }

  private find(ref?: TrackRef): Track<P, T> | undefined {
    return ref && this.roster.others.get(ref.endpointId)?.tracks.get(ref.trackId);
  }

  private bind(): void {
    for (const [mid, track] of this.bound) {
      if (this.find(this.slots.get(mid)) === track) continue;
      this.bound.delete(mid);
      track.track = track.stream = null;
      const ref = { endpointId: track.endpoint.id, trackId: track.trackId };
      if (track.vadStatus === "speech") this.hooks.receive({ type: "vadNotification", data: { ...ref, status: "silence" } });
      if (track.suspended) this.hooks.receive({ type: "trackSuspended", data: { ...ref, suspended: false } });
    }
    for (const { mid, receiver } of this.transceivers()) {
      const track = this.find(this.slots.get(mid ?? ""));
      if (!mid || !track || this.bound.has(mid)) continue;
      this.bound.set(mid, track);
      this.giveMedia(mid, track, receiver, performance.now() + LONGEST_PLAYOUT_MS + (receiver.jitterBufferTarget ?? 0));
    }
  }

  /** Waits until the previous video has left the jitter buffer, so that no frame of it appears as this track. */
  private giveMedia(mid: string, track: Track<P, T>, receiver: RTCRtpReceiver, deadline: number): void {
    if (this.bound.get(mid) !== track || track.track === receiver.track || receiver.track.readyState !== "live") return;
    const after = this.slots.get(mid)?.after;
    if (after !== undefined && !hasPlayed(receiver, after) && performance.now() < deadline) {
      setTimeout(() => this.giveMedia(mid, track, receiver, deadline), FRAME_POLL_MS);
      return;
    }
    track.track = receiver.track;
    track.stream = new MediaStream([receiver.track]);
    this.hooks.ready(track);
    this.hooks.changed();
  }

  private applyBatch({ endpoints = [], removed = [], present }: RosterBatch): void {
    const kept = present && new Set(present);
    const gone = kept ? [...this.roster.others.keys()].filter((id) => !kept.has(id)) : removed;
    for (const id of gone) if (this.roster.others.has(id)) this.hooks.receive({ type: "endpointRemoved", data: { id } });
    for (const entry of endpoints) if (entry.id !== this.roster.local.id) this.applyEntry(entry);
  }

  private applyEntry({ tracks = {}, ...info }: EndpointInfo): void {
    const { receive } = this.hooks;
    const endpointId = info.id;
    const known = this.roster.others.get(endpointId);
    if (!known || this.roster.awaited.has(endpointId)) receive({ type: "endpointAdded", data: info });
    else this.roster.update(info);

    for (const [trackId, track] of [...(known?.tracks ?? [])]) {
      const next = tracks[trackId];
      const ref = { endpointId, trackId };
      if (!next || next.kind !== track.kind) {
        receive({ type: "tracksRemoved", data: { endpointId, trackIds: [trackId] } });
        continue;
      }
      if (differ(track.rawMetadata, next.metadata)) receive({ type: "trackUpdated", data: { ...ref, metadata: next.metadata ?? null } });
      if (track.mutedBy !== next.mutedBy) receive({ type: "trackMuted", data: { ...ref, mutedBy: next.mutedBy } });
      for (const encoding of next.simulcastConfig?.activeEncodings ?? []) {
        const disabled = Boolean(next.simulcastConfig?.disabledEncodings.includes(encoding));
        if (disabled === track.simulcastConfig.disabledEncodings.includes(encoding)) continue;
        receive({ type: disabled ? "trackEncodingDisabled" : "trackEncodingEnabled", data: { ...ref, encoding } });
      }
    }
    if (Object.keys(tracks).some((id) => !known?.tracks.has(id))) receive({ type: "tracksAdded", data: { endpointId, tracks } });
  }
}
