import type { Emitter } from "./emitter.js";
import { FjordError } from "./errors.js";
import type { WebRTCEndpointEvents } from "./events.js";
import type { LocalTrack } from "./localtrack.js";
import type { EndpointInfo, ServerEvent, TrackInfos } from "./protocol.js";
import { parseMetadata, Track } from "./track.js";
import type { EncodingReason, Endpoint, MetadataParser, SimulcastConfig, WithIdentity } from "./types.js";

type Member<P, T, Tracks = Track<P, T>> = Omit<Endpoint<P, T>, "tracks"> & { tracks: Map<string, Tracks> };

const reasons: Record<string, EncodingReason> = { low_bandwidth: "lowBandwidth", encoding_inactive: "encodingInactive" };

const kinds: Record<string, string | undefined> = { camera: "video", microphone: "audio" }; // a screen has both

const oneLayer = (): SimulcastConfig => ({ enabled: false, activeEncodings: ["h"], disabledEncodings: [] });

// All keys are always present, so that Object.assign clears what an event omits.
const identityOf = ({ identity, attributes, agent = false }: WithIdentity): WithIdentity => ({ identity, attributes, agent });

export const differ = (a: unknown, b: unknown) => JSON.stringify(a ?? null) !== JSON.stringify(b ?? null);

/** Who is in the room with which tracks, as the server tells it. */
export class Roster<P, T> {
  readonly local: Member<P, T, LocalTrack<P, T>> = { id: "", type: "webrtc", agent: false, rawMetadata: undefined, tracks: new Map() };
  readonly others = new Map<string, Member<P, T>>();
  /** Those of `others` that the server has not named since we joined again. They may be joining again too. */
  readonly awaited = new Set<string>();
  speakers: string[] = [];

  constructor(
    private readonly events: Emitter<WebRTCEndpointEvents<P, T>>,
    readonly parsePeer: MetadataParser<P> = (raw) => raw as P,
    readonly parseTrack: MetadataParser<T> = (raw) => raw as T,
  ) {}

  remoteTracks(): Map<string, Track<P, T>> {
    return new Map([...this.others.values()].flatMap((other) => [...other.tracks]));
  }

  apply(event: ServerEvent): void {
    const { type, data } = event;
    switch (type) {
      case "connected":
        this.enter(data.id, data.otherEndpoints, data);
        break;
      case "endpointAdded":
        if (this.awaited.delete(data.id)) this.update(data);
        else if (data.id !== this.local.id) this.events.emit(type, this.add(data));
        break;
      case "endpointUpdated": {
        const other = this.others.get(data.id);
        if (other) this.events.emit(type, Object.assign(other, parseMetadata(data.metadata, this.parsePeer), identityOf(data)));
        // Our own metadata may be newer than the server's copy.
        else if (data.id === this.local.id) this.setOwnIdentity(data);
        break;
      }
      case "endpointRemoved":
        this.remove(data.id);
        break;
      case "tracksAdded":
        for (const track of this.addTracks(data.endpointId, data.tracks)) this.events.emit("trackAdded", track);
        break;
      case "tracksRemoved":
        for (const id of data.trackIds) this.removeTrack(this.others.get(data.endpointId)?.tracks.get(id));
        break;
      default:
        this.applyToTrack(event);
    }
    this.updateSpeakers(type === "vadNotification");
  }

  /** Emits `endpointUpdated` if a known endpoint has changed. */
  update(data: EndpointInfo): void {
    const known = this.others.get(data.id);
    if (known && differ([known.rawMetadata, identityOf(known)], [data.metadata, identityOf(data)]))
      this.apply({ type: "endpointUpdated", data });
  }

  private applyToTrack({ type, data }: ServerEvent): void {
    if (type === "poolSlots" || !data || !("trackId" in data)) return;
    const owners = [this.local, ...this.others.values()].filter(({ id }) => !("endpointId" in data) || id === data.endpointId);
    const track = owners.find(({ tracks }) => tracks.has(data.trackId))?.tracks.get(data.trackId);
    if (type === "trackUnsupported" && data.encrypted && owners[0]) {
      // The server does not announce such a track, so it stays out of the roster.
      const error = new FjordError("track-encrypted", `The ${data.kind} is encrypted end to end.`);
      this.events.emit("trackError", Object.assign(new Track<P, T>(owners[0], data.trackId), { kind: data.kind, error }));
      return;
    }
    if (!track) return;
    switch (type) {
      case "trackUpdated":
        this.events.emit(type, Object.assign(track, parseMetadata(data.metadata, this.parseTrack)));
        break;
      case "trackMuted":
        if (track.mutedBy === data.mutedBy) break;
        track.mutedBy = data.mutedBy;
        track.vadStatus = "silence";
        this.events.emit("trackMuteChanged", track);
        break;
      case "trackSuspended":
        track.suspended = data.suspended;
        this.events.emit("trackSuspendedChanged", track);
        break;
      case "trackUnsupported":
        track.kind = data.kind;
        track.error = new FjordError("codec-missing", `This browser cannot decode the ${data.kind}, which is ${data.codec}.`);
        this.events.emit("trackError", track);
        break;
      case "trackEncodingEnabled":
      case "trackEncodingDisabled":
        track.setEncodingDisabled(data.encoding, type === "trackEncodingDisabled");
        this.events.emit(type, track, data.encoding);
        break;
      case "encodingSwitched":
        track.encoding = data.encoding;
        track.encodingReason = reasons[data.reason] ?? "other";
        track.emit("encodingChanged", track);
        break;
      case "vadNotification":
        track.vadStatus = data.status;
        track.emit("voiceActivityChanged", track);
    }
  }

  // After an outage all tracks come anew, and some people may have left.
  private enter(id: string, present: EndpointInfo[], own: WithIdentity): void {
    for (const track of this.remoteTracks().values()) this.removeTrack(track);
    const ids = new Set(present.map((other) => other.id));
    const missing = [...this.others.values()].filter((known) => !ids.has(known.id));
    this.awaited.clear();
    for (const known of missing) {
      if (id === this.local.id) this.awaited.add(known.id);
      else this.remove(known.id); // a renewed token may be for another room
    }
    this.local.id = id;
    const others = [...present.map((other) => this.add(other)), ...missing.filter((known) => this.awaited.has(known.id))];
    this.setOwnIdentity(own);
    this.events.emit("connected", id, others);
    for (const track of this.remoteTracks().values()) this.events.emit("trackAdded", track);
  }

  private setOwnIdentity(own: WithIdentity): void {
    if (JSON.stringify(identityOf(own)) === JSON.stringify(identityOf(this.local))) return;
    this.events.emit("localIdentityChanged", Object.assign(this.local, identityOf(own)));
  }

  private add({ id, type, metadata, identity, attributes, agent = false, tracks = {} }: EndpointInfo): Member<P, T> {
    const other = {
      id,
      type,
      identity,
      attributes,
      agent,
      tracks: new Map(),
      ...parseMetadata(metadata, this.parsePeer),
    };
    this.others.set(id, other);
    this.addTracks(id, tracks);
    return other;
  }

  private remove(id: string): void {
    const other = this.others.get(id);
    if (!other) return;
    for (const track of other.tracks.values()) this.removeTrack(track);
    this.others.delete(id);
    this.awaited.delete(id);
    this.events.emit("endpointRemoved", other);
  }

  /** Returns those that are new. */
  private addTracks(endpointId: string, infos: TrackInfos): Track<P, T>[] {
    const owner = this.others.get(endpointId);
    return Object.entries(infos).flatMap(([id, { metadata = null, simulcastConfig = oneLayer(), source, mutedBy, kind }]) => {
      if (!owner || owner.tracks.has(id)) return [];
      const facts = { simulcastConfig, source, mutedBy, kind: kind ?? (source && kinds[source]) };
      const track = Object.assign(new Track(owner, id), facts, parseMetadata(metadata, this.parseTrack));
      owner.tracks.set(id, track);
      return [track];
    });
  }

  private removeTrack(track?: Track<P, T>): void {
    if (track?.endpoint.tracks.delete(track.trackId)) this.events.emit("trackRemoved", track);
  }

  /** Only voice activity adds a speaker, so other events need not visit the whole room. */
  private updateSpeakers(mayGrow: boolean): void {
    const speaks = ({ vadStatus, source }: Track<P, T>) => vadStatus === "speech" && source !== "screen";
    const candidates = mayGrow
      ? [this.local, ...this.others.values()]
      : [this.local, ...this.speakers.flatMap((id) => this.others.get(id) ?? [])];
    const speakers = candidates.filter(({ tracks }) => [...tracks.values()].some(speaks)).map(({ id }) => id);
    if (speakers.join() === this.speakers.join()) return;
    this.speakers = speakers;
    this.events.emit("speakersChanged", speakers);
  }
}
