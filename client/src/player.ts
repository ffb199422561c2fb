import { isWebKit } from "./platform.js";

/** A track that was attached to an element. Playback keeps these fields current. */
export interface Slot {
  /** Unknown until the track is negotiated, and kept through outages. */
  kind?: string;
  /** Null while there is nothing to play. */
  track: MediaStreamTrack | null;
  local?: boolean;
}

/** An element that stays paused for this many attempts in a row counts as blocked. */
const MAX_ATTEMPTS = 3;
/** Checks of an element that has not started, until video stops waiting for audio. The first may come at once. */
const CHECKS_UNTIL_VIDEO = 2;
/** Likewise, until the audio is tried alone again. */
const CHECKS_UNTIL_RETRY = 5;

/** Keeps one element playing the latest track of each kind, whatever pauses it or replaces its source. */
export class Player<S extends Slot> {
  slots: S[] = [];
  /** The browser or the system does not let the element play, or not with audio. */
  blocked = false;
  inView = true;
  stream: MediaStream | null = null;
  private readonly listeners = new AbortController();
  private unmutedFor?: S;
  private mutedForAutoplay = false;
  private wasConnected = false;
  private attempts = 0;
  private checksOfStream = 0;

  constructor(
    readonly element: HTMLMediaElement,
    private readonly hooks: { blockedChanged(): void; visibilityChanged(): void; speakerId(): string },
  ) {
    // In Low Power Mode, Safari draws a play button over a video that has `autoplay`. `feed` starts it instead.
    const autoplay = !(isWebKit() && element.localName === "video");
    Object.assign(element, { autoplay, playsInline: true, srcObject: null });
    const on = (target: EventTarget, events: string[], listener: () => unknown) => {
      for (const event of events) target.addEventListener(event, listener, { signal: this.listeners.signal, capture: true });
    };
    const page = element.ownerDocument;
    on(element, ["loadedmetadata"], () => this.feed());
    // The element resumes at once only one time: iOS pauses it again for as long as a phone call lasts.
    on(element, ["pause"], () => element.paused && !this.attempts && this.check());
    on(page, ["visibilitychange", "resume"], () => this.check());
    on(page, ["click", "keydown", "touchend"], () => this.blocked && this.resume());
    on(page, ["visibilitychange", "enterpictureinpicture", "leavepictureinpicture"], hooks.visibilityChanged);
  }

  release(): void {
    this.listeners.abort();
    this.slots = [];
    this.feed();
  }

  /** Gives the element the tracks of its slots. */
  feed(): void {
    const { element } = this;
    this.slots = this.slots.filter(({ kind }, i, all) => !kind || !all.slice(i + 1).some((later) => later.kind === kind));
    const [audio, video] = ["audio", "video"].map((kind) => this.slot(kind)?.track);
    const first = audio ?? video;
    const playing = this.stream?.getTracks() ?? [];
    const started = element.readyState > 0;
    // Only a new stream clears the last frame. A stream with video plays no audio before its first
    // frame, which a paused video never has, so the audio starts alone.
    const stalled = !started && playing.length > 1 && this.checksOfStream >= CHECKS_UNTIL_RETRY;
    const renew =
      stalled ||
      playing.some((track) => track !== audio && track !== video) ||
      (first ? !this.stream || element.srcObject !== this.stream || (!started && !playing.includes(first)) : this.stream);
    if (renew) {
      element.srcObject = this.stream = first ? new MediaStream([first]) : null;
      this.checksOfStream = 0;
    } else if (started || this.checksOfStream >= CHECKS_UNTIL_VIDEO) {
      for (const track of [audio, video]) if (track) this.stream?.addTrack(track);
    }
    this.routeAudio(Boolean(renew && video), Boolean(audio && !playing.includes(audio)));
    if (!this.stream) this.setBlocked(false);
    else if (renew) void this.play();
  }

  /** Undoes what the page or the system did to the element. Playback calls it periodically. */
  check(): void {
    const { element } = this;
    this.checksOfStream++;
    this.feed();
    if (!this.stream || this.removed()) {
      if (this.stream) element.pause();
      this.setBlocked(false);
    } else if (element.paused) {
      if (++this.attempts >= MAX_ATTEMPTS) this.setBlocked(true);
      void this.play();
    } else {
      this.attempts = 0;
      this.mutedForAutoplay &&= element.muted;
      this.setBlocked(this.mutedForAutoplay);
    }
  }

  /** Plays with audio. Browsers allow that while they handle a click or a key. */
  async resume(): Promise<void> {
    if (this.mutedForAutoplay) this.element.muted = this.mutedForAutoplay = false;
    if (this.stream && (this.blocked || this.element.paused) && (await this.play())) this.setBlocked(false);
  }

  /** An element that the page has removed stays silent until it is inserted again. */
  private removed(): boolean {
    this.wasConnected ||= this.element.isConnected;
    return this.wasConnected && !this.element.isConnected;
  }

  private slot(kind: string): S | undefined {
    return this.slots.find((slot) => slot.kind === kind);
  }

  private routeAudio(newVideo: boolean, newAudio: boolean): void {
    const { element } = this;
    const audio = this.slot("audio");
    if (!audio || audio.local) {
      if (newVideo) element.muted = true; // muted video may play without a click
    } else if (audio !== this.unmutedFor && element.localName === "video") {
      this.unmutedFor = audio; // once, so that the page can mute it afterwards
      element.muted = this.mutedForAutoplay = false;
    }
    const speakerId = this.hooks.speakerId();
    if (newAudio && element.setSinkId && element.sinkId !== speakerId && speakerId) {
      element.setSinkId(speakerId).catch(() => {}); // unplugged: the default speaker plays
    }
  }

  private async play(): Promise<boolean> {
    const { element } = this;
    if (this.removed()) return false;
    try {
      await element.play();
      return true;
    } catch (error) {
      if ((error as Error).name === "AbortError" || !this.stream) return false;
      this.setBlocked(true);
      if (this.slot("video") && !element.muted) {
        element.muted = this.mutedForAutoplay = true; // the video need not wait for the click
        void this.play();
      }
      return false;
    }
  }

  private setBlocked(blocked: boolean): void {
    if (blocked === this.blocked) return;
    this.blocked = blocked;
    this.hooks.blockedChanged();
  }
}
