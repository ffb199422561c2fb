// Under packet loss, the server has the browser delay a video. A browser lets the voice follow only slowly, so this does it at once.
import { isScreen } from "./participants.js";
import type { TrackRef } from "./protocol.js";
import type { TrackContext } from "./types.js";

/** Audio takes about this much longer than video from its jitter buffer to the user. */
const AUDIO_PATH_MS = 40;
/** The server repeats a delay every 2 s while its video flows. It says nothing when the video stops. */
const EXPIRY_MS = 5000;

type Remote = Pick<TrackContext<unknown, unknown>, "track" | "source" | "rawMetadata">;
type Delay = TrackRef & { ms: number; expiry: number };

export const canDelayAudio = (): boolean => "jitterBufferTarget" in (globalThis.RTCRtpReceiver?.prototype ?? {});

/** Delays each microphone with its peer's camera, and the audio of a screen with that screen. */
export class LipSync {
  private readonly delays = new Map<string, Delay>();
  private targets = new Map<RTCRtpReceiver, number>();

  constructor(
    private readonly tracksOf: (endpointId: string) => ReadonlyMap<string, Remote> | undefined,
    private readonly receivers: () => RTCRtpReceiver[],
  ) {}

  /** Takes the playout delay of a video; 0 ends it. */
  setDelay({ endpointId, trackId }: TrackRef, ms: number): void {
    const key = JSON.stringify([endpointId, trackId]);
    clearTimeout(this.delays.get(key)?.expiry);
    this.delays.delete(key);

    if (ms > AUDIO_PATH_MS) {
      const expiry = setTimeout(() => this.setDelay({ endpointId, trackId }, 0), EXPIRY_MS);
      this.delays.set(key, { endpointId, trackId, ms, expiry });
    }
    this.update();
  }

  /** Follows a change of the tracks, or of the receivers that carry them. */
  update(): void {
    if (!this.delays.size && !this.targets.size) return;

    const wanted = this.wantedTargets();
    const previous = this.targets;
    this.targets = new Map();
    for (const receiver of this.receivers()) {
      const target = wanted.get(receiver.track);
      if (target !== undefined) this.targets.set(receiver, target);
      if (target !== previous.get(receiver)) receiver.jitterBufferTarget = target ?? null;
    }
  }

  /** Forgets all of a connection that has ended. */
  reset(): void {
    for (const { expiry } of this.delays.values()) clearTimeout(expiry);
    this.delays.clear();
    this.targets.clear();
  }

  private wantedTargets(): Map<MediaStreamTrack, number> {
    const wanted = new Map<MediaStreamTrack, number>();
    for (const { endpointId, trackId, ms } of this.delays.values()) {
      const tracks = this.tracksOf(endpointId);
      const video = tracks?.get(trackId);
      if (!tracks || !video?.track) continue;

      for (const other of tracks.values()) {
        if (other.track?.kind !== "audio" || isScreen(other) !== isScreen(video)) continue;
        wanted.set(other.track, Math.max(wanted.get(other.track) ?? 0, ms - AUDIO_PATH_MS));
      }
    }
    return wanted;
  }
}
