import type { Capture } from "./capture.js";
import type { WebRTCEndpoint } from "./endpoint.js";
import { FjordError } from "./errors.js";
import { LocalTrack } from "./localtrack.js";
import { isScreen } from "./participants.js";
import { isIOS, isWebKit } from "./platform.js";
import { Player, type Slot } from "./player.js";
import type { Shown } from "./pool.js";
import { playSilence } from "./silence.js";
import type { MutedBy, TrackContext, TrackEncoding } from "./types.js";

/** For publishers that do not declare their sizes: a 720p camera has 180, 360 and 720 pixels, each stretched by up to a quarter. */
const layerFor = (height: number): TrackEncoding => (height > 450 ? "h" : height > 225 ? "m" : "l");
const LARGEST = 10_000; // pixels
const SETTLE_MS = 150; // scrolling and resizing should not ask for key frames all the way
const CHECK_MS = 1000;

/** Video pixels for each CSS pixel. "screen" is `devicePixelRatio`, and "auto" is 1, or 2 where that ratio is above 2. */
export type PixelDensity = number | "screen" | "auto";

function densityOf(option: PixelDensity): number {
  if (option === "auto") return devicePixelRatio > 2 ? 2 : Math.min(1, devicePixelRatio);
  return option === "screen" ? devicePixelRatio : option;
}

/** A track's id, or a device. */
export type Attachable = string | (Capture & { mutedBy?: MutedBy });
type Attachment = Slot & { source: Attachable; fixed?: boolean };
type Demand = { context?: unknown; track?: MediaStreamTrack | null; height?: number };

// An element that another client attaches is no longer ours.
const owners = new WeakMap<HTMLMediaElement, { release(element: HTMLMediaElement): void }>();

/** A muted video sends no frames, so an element that kept it would show the last one. */
function slotOf(track: MediaStreamTrack | null | undefined, muted: unknown): Slot {
  return { track: track?.readyState === "live" && !(muted && track.kind === "video") ? track : null };
}

function slotOfTrack<P, T>(context?: TrackContext<P, T>): Slot {
  if (!context) return { track: null };
  const local = context instanceof LocalTrack;
  // For our own track, `mutedBy: "peer"` is the server's echo, which is out of date during an outage.
  return { ...slotOf(context.track, local ? context.muted || context.mutedBy === "server" : context.mutedBy), local, kind: context.kind };
}

function slotOfDevice({ track, muted, interrupted, mutedBy, source }: Exclude<Attachable, string>): Slot {
  return { ...slotOf(track, muted || interrupted || mutedBy === "server"), local: true, kind: source === "microphone" ? "audio" : "video" };
}

/** The attached elements of a client. They follow their tracks through outages and changes of device. */
export class Playback<P, T> {
  private readonly players = new Map<HTMLMediaElement, Player<Attachment>>();
  /** What the server was asked for, by the id of each video that has been attached. */
  private readonly demands = new Map<string, Demand>();
  private observers?: [ResizeObserver, IntersectionObserver];
  private speakerId = "";
  private measureTimer?: number;
  private checkTimer?: number;
  private stopSilence?: () => void;

  constructor(
    private readonly endpoint: WebRTCEndpoint<P, T>,
    private readonly options: { adaptive: boolean; pauseUnattached: boolean; playsAudio: boolean; pixelDensity: PixelDensity },
  ) {
    const density = options.pixelDensity;
    if (density !== "screen" && density !== "auto" && !(Number.isFinite(density) && density > 0))
      throw new TypeError(`pixelDensity must be a positive number, "screen" or "auto", not ${density}.`);
    endpoint.on("changed", this.update);
    if (options.pauseUnattached) endpoint.on("trackAdded", this.holdBack).on("trackReady", this.holdBack);
  }

  get blocked(): boolean {
    return [...this.players.values()].some(({ blocked }) => blocked);
  }

  attach(source: Attachable, element: HTMLMediaElement): () => void {
    source ??= ""; // a device's trackId before its first start
    const player = this.players.get(element) ?? this.adopt(element);
    const attachment: Attachment = { source, track: null };
    player.slots = [...player.slots.filter((slot) => slot.source !== source), attachment];
    if (typeof source !== "string") source.on("changed", this.update);
    else if (!this.demands.has(source)) this.demands.set(source, {});
    this.update();
    this.scheduleMeasure();
    let attached = true;
    return () => {
      if (attached && typeof source !== "string") source.off("changed", this.update);
      attached = false;
      if (!player.slots.includes(attachment)) return; // a later attach has replaced it
      player.slots = player.slots.filter((slot) => slot !== attachment);
      if (!player.slots.length) this.release(element);
      this.update();
      this.scheduleMeasure();
    };
  }

  /** Plays media that belong to no track of the room. Returns what undoes it. */
  play(track: MediaStreamTrack, element: HTMLMediaElement): () => void {
    this.adopt(element).slots = [{ source: "", track, kind: track.kind, fixed: true }];
    this.update();
    return () => {
      this.release(element);
      this.update();
    };
  }

  /** Pauses a video that is not attached, as soon as its kind is known. */
  private readonly holdBack = ({ trackId, kind }: TrackContext<P, T>): void => {
    if (kind !== "video" || this.endpoint.pool || this.demands.has(trackId)) return;
    this.demands.set(trackId, {});
    this.endpoint.setTrackPaused(trackId, true);
  };

  release(element: HTMLMediaElement): void {
    this.players.get(element)?.release();
    this.players.delete(element);
    owners.delete(element);
    for (const observer of this.observers ?? []) observer.unobserve(element);
    this.scheduleMeasure();
  }

  async startAudio(): Promise<void> {
    this.endAudio();
    if (isIOS()) this.stopSilence = playSilence();
    // A video that has no frame yet would keep play() waiting.
    const resumed = Promise.all([...this.players.values()].map((player) => player.resume()));
    await Promise.race([resumed, new Promise((resolve) => setTimeout(resolve, CHECK_MS))]);
  }

  endAudio(): void {
    this.stopSilence?.();
    this.stopSilence = undefined;
  }

  async setSpeaker(deviceId: string): Promise<void> {
    const trial = new Audio();
    // WebKit routes an element only during a click, so those who join later would play on the default speaker.
    if (!trial.setSinkId || isWebKit())
      throw new FjordError("unsupported", "This browser cannot choose a speaker.", undefined, { reason: "no-speaker-choice" });
    const route = (element: HTMLMediaElement) => element.setSinkId(deviceId);
    try {
      await route(trial);
      this.speakerId = deviceId;
      // Chromium refuses for an element that plays only video.
      const audible = [...this.players.values()].filter(
        ({ stream, element }) => stream?.getAudioTracks().length || element.localName === "audio",
      );
      await Promise.all(audible.map(({ element }) => route(element)));
    } catch (error) {
      throw new FjordError("device-missing", "This speaker cannot be used.", error, { reason: "speaker" });
    }
  }

  private adopt(element: HTMLMediaElement): Player<Attachment> {
    owners.get(element)?.release(element);
    owners.set(element, this);
    const player = new Player<Attachment>(element, {
      blockedChanged: () => this.endpoint.markChanged(),
      visibilityChanged: () => this.scheduleMeasure(),
      speakerId: () => this.speakerId,
    });
    this.players.set(element, player);
    this.observers ??= [
      new ResizeObserver(() => this.scheduleMeasure()),
      new IntersectionObserver((entries) => {
        for (const { target, isIntersecting } of entries) {
          const observed = this.players.get(target as HTMLMediaElement);
          if (observed) observed.inView = isIntersecting;
        }
        this.scheduleMeasure();
      }),
    ];
    for (const observer of this.observers) observer.observe(element);
    return player;
  }

  private readonly update = (): void => {
    if (!this.players.size && !this.demands.size && !this.checkTimer) return;
    const remote = this.endpoint.getRemoteTracks();
    const own = this.endpoint.getLocalEndpoint().tracks;
    const shown = new Set<Attachable>();
    for (const player of this.players.values()) {
      for (const slot of player.slots) {
        const { source, fixed } = slot;
        if (fixed) continue;
        const now = typeof source === "string" ? slotOfTrack(own.get(source) ?? remote[source]) : slotOfDevice(source);
        if (this.options.playsAudio && now.kind === "audio" && !now.local) now.track = null;
        Object.assign(slot, now, { kind: now.kind ?? slot.kind });
      }
      const before = player.slots.length;
      player.feed();
      if (player.slots.length !== before) this.scheduleMeasure();
      for (const { source } of player.slots) shown.add(source);
    }
    for (const [id, demand] of this.demands) {
      const { track } = slotOfTrack(remote[id]);
      if (!remote[id] && !shown.has(id)) this.demands.delete(id);
      if (track === demand.track && remote[id] === demand.context) continue;
      Object.assign(demand, { context: remote[id], track, height: undefined }); // the server has forgotten the height
      this.scheduleMeasure();
    }
    this.watch([...this.players.values()].some(({ stream }) => stream));
  };

  /** A replaced `srcObject`, and the end of an interruption on iOS, have no event of their own. */
  private watch(playing: boolean): void {
    if (playing) {
      this.checkTimer ??= setInterval(() => {
        for (const player of this.players.values()) player.check();
      }, CHECK_MS);
    } else {
      clearInterval(this.checkTimer);
      this.checkTimer = undefined;
    }
  }

  private scheduleMeasure(): void {
    const { adaptive, pauseUnattached } = this.options;
    clearTimeout(this.measureTimer);
    if (adaptive || pauseUnattached || this.endpoint.pool) this.measureTimer = setTimeout(() => this.measure(), SETTLE_MS);
  }

  /** Asks for each video at the height of its largest visible element, and pauses it if it has none. */
  private measure(): void {
    const heights = new Map<Attachable, number>();
    const remote = this.endpoint.getRemoteTracks();
    for (const { element, inView, slots } of this.players.values()) {
      const page = element.ownerDocument;
      const visible = inView && !page.hidden ? element.clientHeight : 0;
      const largest = page.pictureInPictureElement === element || !this.options.adaptive;
      for (const { source } of slots) {
        const track = typeof source === "string" ? remote[source] : undefined;
        const density = densityOf(track && isScreen(track) ? "screen" : this.options.pixelDensity); // text must stay readable
        heights.set(source, Math.max(largest ? LARGEST : Math.ceil(visible * density), heights.get(source) ?? 0));
      }
    }
    if (this.endpoint.pool) {
      this.endpoint.pool.show(this.shownVideos(heights));
      return;
    }
    for (const [id, demand] of this.demands) {
      const height = heights.get(id) ?? 0;
      if (demand.track?.kind !== "video" || height === demand.height) continue;
      demand.height = height;
      if (height && this.options.adaptive) this.endpoint.setTargetTrackEncoding(id, layerFor(height), height);
      this.endpoint.setTrackPaused(id, !height);
    }
  }

  /** The largest come first, in case they do not all fit into the pool. A muted video can wait. */
  private shownVideos(heights: Map<Attachable, number>): Shown[] {
    const remote = this.endpoint.getRemoteTracks();
    const videos = [...heights].flatMap(([id, height]) => {
      const track = typeof id === "string" ? remote[id] : undefined;
      return height && track?.kind === "video" ? [{ track, height, rank: track.mutedBy || track.error ? 0 : height }] : [];
    });
    return videos
      .sort((a, b) => b.rank - a.rank)
      .map(({ track, height }) => ({
        endpointId: track.endpoint.id,
        trackId: track.trackId,
        ...(this.options.adaptive && { variant: layerFor(height), height: Math.min(height, LARGEST) }),
      }));
  }
}
