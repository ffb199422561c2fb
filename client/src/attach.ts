import { LocalTrack } from "./localtrack.js";
import type { TrackContext, TrackEncoding } from "./types.js";

/** For publishers that do not declare their sizes: a 720p camera has 180, 360 and 720 pixels, each stretched by up to a quarter. */
export const layerFor = (height: number): TrackEncoding => (height > 450 ? "h" : height > 225 ? "m" : "l");
const LARGEST = 10_000; // pixels
const SETTLE_MS = 150; // scrolling and resizing should not ask for key frames all the way

/** What elements play of a track. A muted video sends no frames, so an element that kept it would show the last one. */
export function playable<P, T>(context?: TrackContext<P, T>): MediaStreamTrack | null {
  // For our own track, `mutedBy: "peer"` is the server's echo, which is out of date during an outage.
  const muted = context instanceof LocalTrack ? context.muted || context.mutedBy === "server" : context?.mutedBy;
  const track = context?.track ?? null;
  return muted && track?.kind === "video" ? null : track;
}

/** The elements that play one track. They follow its id through outages and changes of device. */
export class Attachment {
  readonly elements = new Map<HTMLMediaElement, { inView: boolean; detached: AbortController }>();
  /** The browser wants a click or a key before it plays. */
  blocked = false;
  private track: MediaStreamTrack | null = null;
  private height?: number;
  private timer?: number;
  private readonly schedule = () => {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.measure(), SETTLE_MS);
  };
  private readonly sizes = new ResizeObserver(this.schedule);
  private readonly views = new IntersectionObserver((entries) => {
    for (const { target, isIntersecting } of entries) {
      const state = this.elements.get(target as HTMLMediaElement);
      if (state) state.inView = isIntersecting;
    }
    this.schedule();
  });

  constructor(
    /** Gets the height in pixels of the largest visible element, or 0. */
    private readonly demanded: (height: number) => void,
    private readonly blockedChanged: () => void,
  ) {}

  add(element: HTMLMediaElement): void {
    this.elements.get(element)?.detached.abort();
    const detached = new AbortController();
    const { signal } = detached;
    this.elements.set(element, { inView: true, detached });
    Object.assign(element, { autoplay: true, playsInline: true });
    this.sizes.observe(element);
    this.views.observe(element);
    for (const event of ["visibilitychange", "enterpictureinpicture", "leavepictureinpicture"]) {
      element.ownerDocument.addEventListener(event, () => this.schedule(), { signal });
    }
    this.feed(element, signal);
  }

  remove(element: HTMLMediaElement): void {
    this.elements.get(element)?.detached.abort();
    if (!this.elements.delete(element)) return;
    this.sizes.unobserve(element);
    this.views.unobserve(element);
    element.srcObject = null;
    this.schedule();
  }

  setTrack(track: MediaStreamTrack | null): void {
    if (track === this.track) return;
    this.track = track;
    this.height = undefined; // the server has forgotten it
    for (const [element, { detached }] of this.elements) this.feed(element, detached.signal);
    this.schedule();
  }

  private feed(element: HTMLMediaElement, signal: AbortSignal): void {
    element.srcObject = this.track && new MediaStream([this.track]);
    if (this.track?.kind === "video") element.muted = true; // may play without a click
    if (this.track) void this.play(element, signal);
  }

  private async play(element: HTMLMediaElement, signal: AbortSignal): Promise<void> {
    const blocked = await element.play().then(
      () => false,
      (error) => error.name === "NotAllowedError",
    );
    if (blocked !== this.blocked) this.blockedChanged();
    this.blocked = blocked;
    if (!blocked) return;
    await new Promise((resolve) => {
      for (const gesture of ["click", "keydown"]) addEventListener(gesture, resolve, { signal, once: true, capture: true });
    });
    await this.play(element, signal);
  }

  private measure(): void {
    if (this.track?.kind !== "video") return;
    const heights = [...this.elements].map(([element, { inView }]) => {
      const page = element.ownerDocument;
      if (page.pictureInPictureElement === element) return LARGEST;
      return inView && !page.hidden ? element.clientHeight * devicePixelRatio : 0;
    });
    const height = Math.ceil(Math.max(0, ...heights));
    if (height !== this.height) this.demanded(height);
    this.height = height;
  }
}
