import type { WebRTCEndpoint } from "./endpoint.js";
import { Volumes } from "./volumes.js";

/**
 * Plays the audio of a client that has asked for a pool. Each slot plays all the time: an element
 * that started only when its speaker does would miss the first syllable.
 */
export class RoomAudio<P, T> {
  private readonly playing = new Map<MediaStreamTrack, { element: HTMLAudioElement; stop(): void }>();
  /** Elements outlast a connection, because the application may have placed them in its page. */
  private readonly idle: HTMLAudioElement[] = [];
  private readonly volumes = new Volumes();

  constructor(
    private readonly endpoint: WebRTCEndpoint<P, T>,
    private readonly play: (track: MediaStreamTrack, element: HTMLAudioElement) => () => void,
  ) {
    endpoint.on("changed", () => this.update());
  }

  get elements(): HTMLAudioElement[] {
    return [...this.playing.values()].map(({ element }) => element);
  }

  getVolume(peer: string): number {
    this.update();
    return this.volumes.of(peer).volume;
  }

  setVolume(peer: string, volume: number): void {
    this.update();
    this.volumes.set(peer, { volume });
    this.update();
  }

  private newElement(): HTMLAudioElement {
    const element = new Audio();
    element.addEventListener("volumechange", () => this.update());
    return element;
  }

  /** A server without pools gives each track its own media. */
  private sources(): Map<MediaStreamTrack, string | undefined> {
    if (this.endpoint.pool) return this.endpoint.pool.audio();
    const tracks = Object.values(this.endpoint.getRemoteTracks());
    return new Map(tracks.flatMap(({ track, endpoint }) => (track?.kind === "audio" ? [[track, endpoint.id]] : [])));
  }

  private update(): void {
    this.volumes.adopt(this.elements);
    const sources = this.sources();
    for (const [track, { element, stop }] of this.playing) {
      if (sources.has(track) && track.readyState === "live") continue;
      stop();
      this.playing.delete(track);
      this.idle.push(element);
    }
    for (const [track, peer] of sources) {
      if (track.readyState !== "live") continue;
      const element = this.playing.get(track)?.element ?? this.idle.shift() ?? this.newElement();
      this.volumes.apply(element, peer);
      if (!this.playing.has(track)) this.playing.set(track, { element, stop: this.play(track, element) });
      if (peer) element.dataset.peer = peer;
      else delete element.dataset.peer;
    }
  }
}
