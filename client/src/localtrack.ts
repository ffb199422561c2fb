import type { FjordError } from "./errors.js";
import { offerExtensions } from "./extensions.js";
import { ENCODINGS, fitLadder, type Ladder, layersToSend, shareOfPixels } from "./layers.js";
import { Track } from "./track.js";
import type { SimulcastConfig, SvcConfig, TrackBandwidthLimit, TrackEncoding, TrackSource } from "./types.js";

export interface PublishOptions<T> {
  stream?: MediaStream;
  metadata?: T;
  simulcastConfig?: SimulcastConfig;
  maxBandwidth?: TrackBandwidthLimit;
  source?: TrackSource;
  /** Scalable video, in place of simulcast. */
  svc?: SvcConfig;
}

// What the server is told to expect where there is no limit, in bit/s.
const usualBitrate = { audio: 50_000, l: 150_000, m: 500_000, h: 2_500_000 };

/** A track that we publish. It outlives connections: each new one sends it under the same id. */
export class LocalTrack<P, T> extends Track<P, T> {
  override kind = "";
  muted = false;
  transceiver?: RTCRtpTransceiver;
  svc?: SvcConfig;
  /** The highest simulcast layer that has a subscriber. */
  highestWanted: TrackEncoding = "h";
  private size: MediaTrackSettings = {};
  /** Settles the promise of addTrack; later calls do nothing. */
  settle: (error?: FjordError) => void = () => {};
  // Browsers refuse a setParameters while another one runs.
  private updates: Promise<unknown> = Promise.resolve();

  addTo(connection: RTCPeerConnection): void {
    this.resized();
    const svc = this.simulcastConfig.enabled ? undefined : this.svc;
    const isWanted = ({ mimeType }: RTCRtpCodec) => mimeType.toLowerCase() === `video/${svc?.codec}`;
    const codecs = (svc && RTCRtpSender.getCapabilities(this.kind)?.codecs) || [];
    const scalable = codecs.some(isWanted) ? { scalabilityMode: svc?.scalabilityMode ?? "L3T3_KEY" } : undefined;
    const sendEncodings: object[] = this.simulcastConfig.enabled ? ENCODINGS.map((rid) => ({ rid })) : [{ ...scalable }];
    for (const encoding of sendEncodings) this.configure(encoding);
    this.transceiver = connection.addTransceiver(this.track ?? this.kind, {
      direction: "sendonly",
      streams: this.stream ? [this.stream] : [],
      sendEncodings,
    });
    offerExtensions(this.transceiver);
    if (scalable) this.transceiver.setCodecPreferences([...codecs.filter(isWanted), ...codecs.filter((codec) => !isWanted(codec))]);
  }

  /** Reads the source's size, and returns whether it has changed. A source that is off keeps its last size. */
  resized(): boolean {
    const { width, height } = this.track?.getSettings() ?? {};
    if (!width || !height || (width === this.size.width && height === this.size.height)) return false;
    this.size = { width, height };
    return true;
  }

  /** What the server is to expect: bitrates, and the heights by which it serves subscribers. */
  declaration(): object {
    const layers: Ladder = this.simulcastConfig.enabled ? this.ladder() : { h: 1 };
    const heights = Object.entries(layers).map(([rid, scale]) => [rid, Math.round((this.size.height ?? 0) / scale)]);
    return { trackId: this.trackId, variantBitrates: this.bitrates(), variantHeights: Object.fromEntries(heights) };
  }

  /** Brings the sender in line with the layers and limits. Resolves to whether the browser took them. */
  updateSender(): Promise<boolean> {
    const update = this.updates
      .then(async () => {
        const sender = this.transceiver?.sender;
        if (!sender) return true;
        const parameters = sender.getParameters();
        for (const encoding of parameters.encodings) this.configure(encoding);
        await sender.setParameters(parameters);
        return true;
      })
      .catch(() => false);
    this.updates = update;
    return update;
  }

  /** Forgets a connection that is closed. */
  detach(): void {
    this.transceiver = undefined;
    this.vadStatus = "silence";
    this.highestWanted = "h";
    this.updates = Promise.resolve(); // those of a closed connection may never settle
  }

  setEncodingActive(encoding: TrackEncoding, active: boolean): void {
    this.setEncodingDisabled(encoding, !active);
    const { activeEncodings } = this.simulcastConfig;
    if (active && !activeEncodings.includes(encoding)) this.simulcastConfig.activeEncodings = [...activeEncodings, encoding];
  }

  /** The limit of a layer in kbit/s. A single limit for all is divided by their numbers of pixels. */
  limit(rid: TrackEncoding = "h"): number {
    if (typeof this.maxBandwidth !== "number") return this.maxBandwidth.get(rid) ?? 0;
    return this.maxBandwidth * (this.simulcastConfig.enabled ? shareOfPixels(this.ladder(), rid) : 1);
  }

  /** What the server is to expect, in bit/s. */
  bitrates(): number | Record<string, number> {
    const expected = (rid: TrackEncoding) => this.maxBitrate(rid) ?? usualBitrate[this.kind === "audio" ? "audio" : rid];
    return this.simulcastConfig.enabled ? Object.fromEntries(ENCODINGS.map((rid) => [rid, expected(rid)])) : expected("h");
  }

  inactiveEncodings(): TrackEncoding[] {
    const { enabled, activeEncodings, disabledEncodings = [] } = this.simulcastConfig;
    return ENCODINGS.filter((rid) => enabled && (!activeEncodings.includes(rid) || disabledEncodings.includes(rid)));
  }

  /** The simulcast layers to encode now. */
  sentEncodings(): TrackEncoding[] {
    const [ladder, inactive] = [this.ladder(), this.inactiveEncodings()];
    return layersToSend(
      ENCODINGS.filter((rid) => ladder[rid] && !inactive.includes(rid)),
      this.highestWanted,
    );
  }

  private ladder(): Ladder {
    return fitLadder(this.size, this.inactiveEncodings());
  }

  private maxBitrate(rid: TrackEncoding): number | undefined {
    return Math.round(this.limit(rid) * 1000) || undefined;
  }

  private configure(encoding: RTCRtpEncodingParameters): void {
    const rid = (encoding.rid || "h") as TrackEncoding;
    encoding.maxBitrate = this.maxBitrate(rid);
    if (!this.simulcastConfig.enabled) return;
    encoding.active = this.sentEncodings().includes(rid);
    encoding.scaleResolutionDownBy = this.ladder()[rid] ?? 1;
  }
}
