import { guessSource } from "./participants.js";
import type { PublicationInfo, Publications, Selection, Send, ServerEvent } from "./protocol.js";
import type { Roster } from "./roster.js";
import { parseMetadata } from "./track.js";
import type { MutedBy, TrackSource, WithMetadata } from "./types.js";

/** Which tracks arrive unless you unsubscribe: all, none, or those of one kind. */
export type AutoSubscribe = boolean | "audio" | "video";

/** One track, or all present and later tracks of a participant. A Publication and a Participant fit. */
export type SubscriptionTarget = { trackId: string } | { id: string };

/** The id of a target's track or participant. */
export function keyOf(target: SubscriptionTarget): string {
  const { trackId, id } = (target ?? {}) as { trackId?: string; id?: string };
  const key = trackId ?? id;
  if (typeof key !== "string") throw new TypeError("Expected an object with a trackId, or with the id of a participant.");
  return key;
}

/** A track that the backend lets this peer receive. */
export interface Publication<T> extends WithMetadata<T> {
  trackId: string;
  /** "audio" or "video". */
  kind?: string;
  source?: TrackSource;
  mutedBy?: MutedBy;
  /** We want it. It is among the participant's `tracks` once it has arrived. */
  subscribed: boolean;
}

// The server refuses a selection with more endpoints or tracks.
const MAX_SELECTED = 1024;

/** The client's choice of tracks. It outlasts connections, and the server gets all of it with each change. */
export class Subscriptions<P, T> {
  private readonly endpoints = new Map<string, boolean>();
  private readonly tracks = new Map<string, boolean>();
  /** By endpoint. The server sends them from our first selection on; until then we receive all. */
  private listed?: Map<string, PublicationInfo[]>;
  /** The selection that the server has, as JSON. */
  private sent?: string;
  /** That of our latest connect, which may not take effect: it is also sent with an attempt to resume. */
  private declared?: string;

  constructor(
    private readonly auto: AutoSubscribe,
    private readonly roster: Roster<P, T>,
    private readonly endpoint: { joined: boolean; markChanged(): void },
    private readonly send: Send,
  ) {
    if (![true, false, "audio", "video"].includes(auto))
      throw new TypeError(`The option autoSubscribe is a boolean, "audio" or "video", not ${JSON.stringify(auto)}.`);
  }

  /** Undefined takes the choice for a target back. */
  choose(target: SubscriptionTarget, wanted?: boolean): void {
    const key = keyOf(target);
    const choices = (target as { trackId?: string }).trackId === undefined ? this.endpoints : this.tracks;
    choices.delete(key);
    if (wanted !== undefined) {
      choices.set(key, wanted);
      if (choices === this.endpoints) for (const track of this.infos(key)) this.tracks.delete(track.trackId);
    }
    for (const oldest of [...choices.keys()].slice(0, -MAX_SELECTED)) choices.delete(oldest);
    this.endpoint.markChanged();
    queueMicrotask(() => this.flush());
  }

  /** The selection for a new connection. */
  begin(): Selection | undefined {
    const selection = this.auto === true && !this.endpoints.size && !this.tracks.size ? undefined : this.selection();
    this.declared = selection && JSON.stringify(selection);
    return selection;
  }

  apply({ type, data }: ServerEvent): void {
    if (type === "publications") this.list(data);
    if (type !== "connected") return;
    this.listed = undefined;
    this.sent = this.declared;
    if (data.publications) this.list(data.publications);
    else if (this.sent) console.warn("Fjord: this server has no selective subscription, and sends all tracks.");
    if (this.sent || this.endpoints.size || this.tracks.size) this.flush();
  }

  publicationsOf(endpointId: string): Publication<T>[] {
    return this.infos(endpointId).map(({ trackId, kind, source, mutedBy, metadata }) => ({
      trackId,
      kind,
      source: source ?? guessSource(kind, metadata),
      mutedBy,
      ...parseMetadata(metadata, this.roster.parseTrack),
      subscribed: this.tracks.get(trackId) ?? this.endpoints.get(endpointId) ?? this.takes(kind),
    }));
  }

  private takes(kind?: string): boolean {
    return this.auto === true || this.auto === kind;
  }

  private infos(endpointId: string): PublicationInfo[] {
    if (this.listed) return this.listed.get(endpointId) ?? [];
    return [...(this.roster.others.get(endpointId)?.tracks.values() ?? [])].map(({ trackId, kind, source, mutedBy, rawMetadata }) => ({
      trackId,
      kind,
      source,
      mutedBy,
      metadata: rawMetadata,
    }));
  }

  private list({ endpoints, complete }: Publications): void {
    if (complete || !this.listed) this.listed = new Map();
    for (const [id, tracks] of Object.entries(endpoints)) {
      if (tracks.length) this.listed.set(id, tracks);
      else this.listed.delete(id);
    }
  }

  private selection(): Selection {
    const [endpoints, tracks] = [Object.fromEntries(this.endpoints), Object.fromEntries(this.tracks)];
    return { audio: this.takes("audio"), video: this.takes("video"), endpoints, tracks };
  }

  private flush(): void {
    const selection = this.selection();
    const text = JSON.stringify(selection);
    if (!this.endpoint.joined || text === this.sent) return;
    this.sent = text;
    this.send("setSelection", selection);
  }
}
