import type { WebRTCEndpoint } from "./endpoint.js";

/**
 * Plays the audio of a client that has asked for a pool. Each slot plays all the time: an element
 * that started only when its speaker does would miss the first syllable.
 */
export class RoomAudio<P, T> {
  private readonly playing = new Map<MediaStreamTrack, { element: HTMLAudioElement; stop(): void }>();
  /** Elements outlast a connection, because they hold the volume that the application has set. */
  private readonly idle: HTMLAudioElement[] = [];

  constructor(
    private readonly endpoint: WebRTCEndpoint<P, T>,
    private readonly play: (track: MediaStreamTrack, element: HTMLAudioElement) => () => void,
  ) {
    endpoint.on("changed", () => this.update());
  }

  get elements(): HTMLAudioElement[] {
    return [...this.playing.values()].map(({ element }) => element);
  }

  /** A server without pools gives each track its own media. */
  private sources(): Map<MediaStreamTrack, string | undefined> {
    if (this.endpoint.pool) return this.endpoint.pool.audio();
    const tracks = Object.values(this.endpoint.getRemoteTracks());
    return new Map(tracks.flatMap(({ track, endpoint }) => (track?.kind === "audio" ? [[track, endpoint.id]] : [])));
  }

  private update(): void {
    const sources = this.sources();
    for (const [track, { element, stop }] of this.playing) {
      if (sources.has(track) && track.readyState === "live") continue;
      stop();
      this.playing.delete(track);
      this.idle.push(element);
    }
    for (const [track, peer] of sources) {
      if (track.readyState !== "live") continue;
      const element = this.playing.get(track)?.element ?? this.idle.shift() ?? new Audio();
      if (!this.playing.has(track)) this.playing.set(track, { element, stop: this.play(track, element) });
      if (peer) element.dataset.peer = peer;
      else delete element.dataset.peer;
    }
  }
}
