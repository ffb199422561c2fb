import type { CaptureChange } from "./capture.js";
import type { WebRTCEndpoint } from "./endpoint.js";
import { GuardedCapture } from "./guard.js";
import { ENCODINGS } from "./layers.js";
import type { PublishOptions } from "./localtrack.js";
import type { MutedBy, SvcConfig, TrackEncoding, TrackSource } from "./types.js";

const cameraKbps = new Map<TrackEncoding, number>([
  ["l", 150],
  ["m", 500],
  ["h", 1500],
]);

/** A published track, with what it was last given. `metadata` is JSON. */
type Publication = { trackId: string; track: MediaStreamTrack | null; active: boolean; metadata?: string; accepted: Promise<unknown> };

/** A Capture that a call publishes. A camera or microphone keeps its track id while it is off. */
export class Device extends GuardedCapture {
  /** Send up to three layers. Set it before the first start. */
  simulcast: boolean;
  /** Send scalable VP9 or AV1 in place of simulcast. Set it before the first start. */
  svc?: SvcConfig;
  /** Those of its tracks; `active` is added, as applications of the published SDKs expect. */
  metadata: Record<string, unknown>;
  /** Each field that is present replaces what `metadata` and `simulcast` would send. */
  publishOptions: Pick<PublishOptions<unknown>, "metadata" | "simulcastConfig" | "maxBandwidth"> = {};
  /** Turn off when its track cannot be published. */
  stopsOnRefusal = true;
  private readonly publications = new Map<string, Publication>(); // by kind
  private publishes = true;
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
    return (this.publications.get("video") ?? this.publications.get("audio"))?.trackId;
  }

  /** It is "server" also while the device is off, if its next track will be muted. */
  get mutedBy(): MutedBy | undefined {
    if (this.endpoint.mutedSources.includes(this.source)) return "server";
    return this.endpoint.getLocalEndpoint().tracks.get(this.trackId ?? "")?.mutedBy;
  }

  override async start(deviceId?: string): Promise<void> {
    await super.start(deviceId);
    if (this.endpoint.joined) await this.accepted;
  }

  /** False removes its tracks from the call while the device keeps running. Resolves when the server has the tracks. */
  async setPublished(published: boolean): Promise<void> {
    this.publishes = published;
    this.update({});
    await this.accepted;
  }

  /** Publishes in the next room under the same track id, so that attached elements keep playing. */
  carryOver(): void {
    this.syncAll(true);
  }

  protected override update(change: CaptureChange): void {
    // The tracks come first, so that listeners see their ids.
    Object.assign(this, change);
    this.syncAll();
    super.update({});
  }

  private syncAll(keepIds = false): void {
    const accepted = Promise.all(["video", "audio"].map((kind) => this.sync(kind, keepIds)));
    this.accepted = accepted;
    accepted.catch((error) => {
      // At the end of a call, the Call decides which devices stay on.
      if (error.code === "not-connected" || error === this.error) return;
      if (this.input && this.stopsOnRefusal) this.stop();
      super.update({ error });
    });
    this.endpoint.markChanged();
  }

  /** Brings the published track of a kind in line with what is captured. */
  private async sync(kind: string, keepId = false): Promise<unknown> {
    const { endpoint, source } = this;
    const track = this.stream?.getTracks().find((t) => t.kind === kind) ?? null;
    const last = this.publications.get(kind);
    const own = last && endpoint.getLocalEndpoint().tracks.has(last.trackId) ? last : undefined;
    const active = track !== null && !this.muted && !this.interrupted;
    const { metadata } = { metadata: { ...this.metadata, active }, ...this.publishOptions };
    if (own && this.publishes && (track || source !== "screen" || (this.input && !this.stream))) {
      // Only differences are applied, so that what the application did to the track by its id stays.
      const before = { ...own };
      Object.assign(own, { track, active, metadata: JSON.stringify(metadata) });
      if (active !== before.active) endpoint.setTrackMuted(own.trackId, !active);
      const replaced = track !== before.track && endpoint.replaceTrack(own.trackId, track);
      if (own.metadata !== before.metadata) endpoint.updateTrackMetadata(own.trackId, metadata);
      return Promise.all([replaced, own.accepted]);
    }
    this.publications.delete(kind);
    if (own) return endpoint.removeTrack(own.trackId);
    if (!track || !this.publishes) return;
    const layered = this.simulcast && !this.svc && kind === "video" && !this.publishOptions.simulcastConfig;
    const { simulcastConfig, maxBandwidth } = kind === this.track?.kind ? this.publishOptions : {};
    const { trackId, accepted } = endpoint.publish(
      track,
      {
        metadata,
        source,
        svc: this.svc,
        simulcastConfig: layered ? { enabled: true, activeEncodings: ENCODINGS, disabledEncodings: [] } : simulcastConfig,
        maxBandwidth: maxBandwidth ?? (layered ? cameraKbps : undefined),
      },
      keepId ? last?.trackId : undefined,
    );
    const retried = accepted.catch((error) => {
      if (!layered || error.code !== "track-refused") throw error;
      this.simulcast = false; // the peer or the codec has none
      return this.sync(kind);
    });
    this.publications.set(kind, { trackId, track, active, metadata: JSON.stringify(metadata), accepted: retried });
    endpoint.setTrackMuted(trackId, !active);
    return retried;
  }
}
