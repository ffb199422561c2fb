// The client's side of a fixed pool of m-lines; docs/reference/protocol.md describes the events.
import type { EndpointInfo, PoolSize, RosterBatch, Send, ServerEvent, TrackRef } from "./protocol.js";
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

interface Hooks<P, T> {
  send: Send;
  /** Takes the ordinary events that those of the pool stand for. */
  receive(event: ServerEvent): void;
  ready(track: Track<P, T>): void;
  connection(): RTCPeerConnection | undefined;
}

/** Gives remote tracks the media of the slots that the server has put them in. It lasts for one `connected`. */
export class Pool<P, T> {
  private readonly slots = new Map<string, TrackRef>(); // by mid; the roster may not have the track yet
  private readonly bound = new Map<string, Track<P, T>>();
  private shown = "[]";

  constructor(
    private readonly size: PoolSize,
    private readonly roster: Roster<P, T>,
    private readonly hooks: Hooks<P, T>,
  ) {}

  receive({ type, data }: ServerEvent): void {
    if (type === "roster") this.applyBatch(data);
    else if (type === "poolSlots") {
      for (const [mid, ref] of Object.entries(data)) {
        if (ref) this.slots.set(mid, ref);
        else this.slots.delete(mid);
      }
    } else return;
    this.bind();
  }

  /** Asks for videos, the most important first. */
  show(videos: Shown[]): void {
    const tracks = videos.slice(0, this.size.video);
    if (JSON.stringify(tracks) === this.shown) return;
    this.shown = JSON.stringify(tracks);
    this.hooks.send("showTracks", { tracks });
  }

  /** The media of all audio slots, each with the id of the endpoint that it carries now. */
  audio(): Map<MediaStreamTrack, string | undefined> {
    const receiving = this.transceivers().filter((t) => t.direction === "recvonly" && t.receiver.track.kind === "audio");
    return new Map(receiving.map(({ mid, receiver }) => [receiver.track, this.bound.get(mid ?? "")?.endpoint.id]));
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
      track.track = receiver.track;
      track.stream = new MediaStream([receiver.track]);
      this.hooks.ready(track);
    }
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
