import { Emitter } from "./emitter.js";
import type { FjordError } from "./errors.js";
import type {
  EncodingReason,
  Endpoint,
  MetadataParser,
  MutedBy,
  SimulcastConfig,
  TrackBandwidthLimit,
  TrackContext,
  TrackContextEvents,
  TrackEncoding,
  TrackSource,
  VadStatus,
  WithMetadata,
} from "./types.js";

export function parseMetadata<M>(rawMetadata: unknown, parser: MetadataParser<M>): WithMetadata<M> {
  try {
    return { rawMetadata, metadata: parser(rawMetadata), metadataParsingError: undefined };
  } catch (metadataParsingError) {
    return { rawMetadata, metadata: undefined, metadataParsingError };
  }
}

/** The writable side of a TrackContext. */
export class Track<P, T> extends Emitter<TrackContextEvents<P, T>> implements TrackContext<P, T> {
  kind?: string;
  track: MediaStreamTrack | null = null;
  stream: MediaStream | null = null;
  metadata?: T;
  rawMetadata: unknown;
  metadataParsingError?: unknown;
  simulcastConfig: SimulcastConfig = { enabled: false, activeEncodings: [], disabledEncodings: [] };
  maxBandwidth: TrackBandwidthLimit = 0;
  vadStatus: VadStatus = "silence";
  encoding?: TrackEncoding;
  encodingReason?: EncodingReason;
  source?: TrackSource;
  mutedBy?: MutedBy;
  suspended = false;
  error?: FjordError;

  constructor(
    readonly endpoint: Endpoint<P, T>,
    readonly trackId: string,
  ) {
    super();
  }

  setEncodingDisabled(encoding: TrackEncoding, disabled: boolean): void {
    const others = (this.simulcastConfig.disabledEncodings ?? []).filter((e) => e !== encoding);
    this.simulcastConfig = { ...this.simulcastConfig, disabledEncodings: disabled ? [...others, encoding] : others };
  }
}
