import type { FjordError } from "./errors.js";
import { Track } from "./track.js";
import type { SimulcastConfig, TrackBandwidthLimit, TrackEncoding, TrackSource } from "./types.js";

export interface PublishOptions<T> {
  stream?: MediaStream;
  metadata?: T;
  simulcastConfig?: SimulcastConfig;
  maxBandwidth?: TrackBandwidthLimit;
  source?: TrackSource;
}

export const ENCODINGS: TrackEncoding[] = ["l", "m", "h"];
const scale = { l: 4, m: 2, h: 1 };
const shareOfPixels = { l: 1 / 21, m: 4 / 21, h: 16 / 21 };
// What the server is told to expect where there is no limit, in bit/s.
const usualBitrate = { audio: 50_000, l: 150_000, m: 500_000, h: 2_500_000 };

/** A track that we publish. It outlives connections: each new one sends it under the same id. */
export class LocalTrack<P, T> extends Track<P, T> {
  kind = "";
  muted = false;
  transceiver?: RTCRtpTransceiver;
  /** Settles the promise of addTrack; later calls do nothing. */
  settle: (error?: FjordError) => void = () => {};
  // Browsers refuse a setParameters while another one runs.
  private updates: Promise<unknown> = Promise.resolve();

  addTo(connection: RTCPeerConnection): void {
    const sendEncodings = this.simulcastConfig.enabled ? ENCODINGS.map((rid) => ({ rid, scaleResolutionDownBy: scale[rid] })) : [{}];
    for (const encoding of sendEncodings) this.configure(encoding);
    this.transceiver = connection.addTransceiver(this.track ?? this.kind, {
      direction: "sendonly",
      streams: this.stream ? [this.stream] : [],
      sendEncodings,
    });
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
    return this.maxBandwidth * (this.simulcastConfig.enabled ? shareOfPixels[rid] : 1);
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

  private maxBitrate(rid: TrackEncoding): number | undefined {
    return Math.round(this.limit(rid) * 1000) || undefined;
  }

  private configure(encoding: RTCRtpEncodingParameters): void {
    const rid = (encoding.rid || "h") as TrackEncoding;
    encoding.active = !this.inactiveEncodings().includes(rid);
    encoding.maxBitrate = this.maxBitrate(rid);
  }
}
