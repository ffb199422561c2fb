import type { Capture } from "./capture.js";
import type { WebRTCEndpoint } from "./endpoint.js";
import { GuardedCapture } from "./guard.js";
import { ENCODINGS } from "./layers.js";
import type { MutedBy, SvcConfig, TrackEncoding, TrackSource } from "./types.js";

const cameraKbps = new Map<TrackEncoding, number>([
  ["l", 150],
  ["m", 500],
  ["h", 1500],
]);

/** A Capture that a call publishes. A camera or microphone keeps its track id while it is off. */
export class Device extends GuardedCapture {
  /** Send up to three layers. Set it before the first start. */
  simulcast: boolean;
  /** Send scalable VP9 or AV1 in place of simulcast. Set it before the first start. */
  svc?: SvcConfig;
  /** Those of its tracks; `active` is added, as applications of the published SDKs expect. */
  metadata: Record<string, unknown>;
  private readonly trackIds = new Map<string, string>(); // by kind
  private accepted: Promise<unknown> = Promise.resolve();

  constructor(
    source: TrackSource,
    private readonly endpoint: WebRTCEndpoint,
  ) {
    super(source, endpoint);
    this.simulcast = source === "camera";
    this.metadata = { type: source };
  }

  /** For `attach`; undefined before the first start. */
  get trackId(): string | undefined {
    return this.trackIds.get("video") ?? this.trackIds.get("audio");
  }

  get mutedBy(): MutedBy | undefined {
    return this.endpoint.getLocalEndpoint().tracks.get(this.trackId ?? "")?.mutedBy;
  }

  override async start(deviceId?: string): Promise<void> {
    await super.start(deviceId);
    if (this.endpoint.joined) await this.accepted;
  }

  protected override update(change: Parameters<Capture["update"]>[0]): void {
    super.update(change);
    this.accepted = Promise.all(["video", "audio"].map((kind) => this.sync(kind)));
    this.accepted.catch((error) => {
      if (this.stream) this.stop();
      super.update({ error });
    });
    this.endpoint.markChanged();
  }

  /** Brings the published track of a kind in line with what is captured. */
  private async sync(kind: string): Promise<void> {
    const { endpoint, source } = this;
    const track = this.stream?.getTracks().find((t) => t.kind === kind) ?? null;
    const own = endpoint.getLocalEndpoint().tracks.get(this.trackIds.get(kind) ?? "");
    const metadata = { ...this.metadata, active: track !== null && !this.muted };
    if (own && (track || source !== "screen")) {
      endpoint.setTrackMuted(own.trackId, !metadata.active);
      return endpoint.replaceTrack(own.trackId, track, metadata);
    }
    this.trackIds.delete(kind);
    if (own) return endpoint.removeTrack(own.trackId);
    if (!track) return;
    const layered = this.simulcast && !this.svc && kind === "video";
    const layers = layered && {
      simulcastConfig: { enabled: true, activeEncodings: ENCODINGS, disabledEncodings: [] },
      maxBandwidth: cameraKbps,
    };
    const { trackId, accepted } = endpoint.publish(track, { metadata, source, svc: this.svc, ...layers });
    this.trackIds.set(kind, trackId);
    endpoint.setTrackMuted(trackId, this.muted);
    return accepted.catch((error) => {
      if (!layered || error.code !== "track-refused") throw error;
      this.simulcast = false; // the peer or the codec has none
      return this.sync(kind);
    });
  }
}
