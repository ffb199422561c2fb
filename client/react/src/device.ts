import { type Device, FjordError, listDevices, type SimulcastConfig, type TrackBandwidthLimit } from "@fjord-media/client";
import type { CompatCall } from "./compatcall.js";
import { trackState } from "./snapshot.js";
import type { DeviceActions, DeviceConfig, DeviceState } from "./types.js";

export type DeviceMemory = { load(): MediaDeviceInfo | null | undefined; save(device: MediaDeviceInfo): void };

/** The published React client's interface to a Device. It only decides when the Device is published. */
export class DeviceAdapter<P, T> {
  config: DeviceConfig<T> = {};
  memory?: DeviceMemory;
  private devices: MediaDeviceInfo[] | null = null;
  private stream: MediaStream | null = null; // as of the last change
  private published: "no" | "pending" | "yes" = "no";
  private generation = 0; // of the publication: a promise of an earlier one has no effect
  private removedByApplication = false;

  // The same functions in every snapshot: applications list them as dependencies of effects.
  readonly actions: DeviceActions<T> = {
    start: (deviceId) => void this.start(typeof deviceId === "string" ? deviceId : undefined),
    stop: () => this.device.stop(),
    setEnable: (enabled) => this.device.setMuted(!enabled),
    addTrack: (metadata, maxBandwidth) => this.addTrack(metadata, undefined, maxBandwidth),
    removeTrack: () => this.removeTrack(),
    replaceTrack: async (metadata) => this.setMuted(this.device.muted, metadata),
    muteTrack: async (metadata) => this.setMuted(true, metadata),
    unmuteTrack: async (metadata) => this.setMuted(false, metadata),
    updateTrackMetadata: (metadata) => this.setMuted(this.device.muted, metadata),
  };

  constructor(
    readonly device: Device,
    private readonly call: CompatCall<P, T>,
    private readonly changed: () => void,
  ) {
    device.stopsOnRefusal = false;
    void this.unpublish();
    device.on("changed", () => this.followStream());
    // A track that the application removes by itself must not return with the next change.
    call.on("localTrackRemoved", ({ trackId }) => this.published === "yes" && trackId === device.trackId && this.removeTrack());
  }

  /** Starts the device that was used last, or else the default one. */
  async init(): Promise<void> {
    if (!this.config.trackConstraints) return;
    const last = this.memory?.load()?.deviceId;
    await this.start(last);
    if (last && this.device.error?.code === "device-missing") await this.start();
  }

  /** The room was joined; not called again after an outage. */
  joined(): void {
    if (this.config.broadcastOnConnect && this.stream) this.addTrack().catch(() => {}); // `error` reports it
  }

  readonly addTrack = async (
    metadata: T | undefined = this.config.defaultTrackMetadata,
    simulcastConfig: SimulcastConfig | undefined = this.config.defaultSimulcastConfig,
    maxBandwidth: TrackBandwidthLimit | undefined = this.config.defaultMaxBandwidth,
  ): Promise<string> => {
    const { device } = this;
    if (!device.stream) throw new FjordError("device-missing", `The ${device.source} is not started.`);
    if (this.published === "no") device.publishOptions = { metadata, simulcastConfig, maxBandwidth };
    this.published = "pending";
    this.removedByApplication = false;
    const generation = ++this.generation;
    await device.setPublished(true).catch((error) => {
      if (generation === this.generation) void this.unpublish();
      throw error;
    });
    if (generation === this.generation) this.published = "yes";
    return device.trackId ?? "";
  };

  unpublish(): Promise<void> {
    this.published = "no";
    this.generation++;
    return this.device.setPublished(false);
  }

  async refreshList(): Promise<void> {
    const { source } = this.device;
    if (source === "screen") return;
    this.devices = (await listDevices())[`${source}s`];
    const current = this.state().deviceInfo;
    if (current) this.memory?.save(current);
    this.changed();
  }

  state(): DeviceState<T> {
    const { stream, track, muted, starting, deviceId, error, trackId = "" } = this.device;
    const status = starting ? "Requesting" : error ? "Error" : stream || this.devices ? "OK" : "Not requested";
    const published = this.call.getLocalEndpoint()?.tracks.get(trackId);
    return {
      status,
      mediaStatus: status,
      stream,
      track,
      enabled: track !== null && !muted,
      error: error && { name: (error.cause as Error | undefined)?.name ?? "UNHANDLED_ERROR", message: error.toString() },
      devices: this.devices,
      deviceInfo: this.devices?.find((device) => device.deviceId === deviceId) ?? null,
      broadcast: published ? trackState(published) : null,
    };
  }

  private removeTrack(): Promise<void> {
    this.removedByApplication = true;
    return this.unpublish();
  }

  private async start(deviceId?: string): Promise<void> {
    const { device } = this;
    const wanted = this.config.trackConstraints;
    if (typeof wanted === "object") device.constraints = { [device.source === "microphone" ? "audio" : "video"]: wanted };
    this.removedByApplication = false;
    await device.start(deviceId).then(
      () => this.refreshList(),
      () => {}, // `error` reports it
    );
  }

  private followStream(): void {
    const { stream, source, starting } = this.device;
    const before = this.stream;
    // A device that restarts, or whose processor starts, has no stream for a moment.
    if (stream !== before && (stream || !starting)) {
      const { onDeviceChange, onDeviceStop, broadcastOnDeviceStart } = this.config;
      this.stream = stream;
      if (before && (source === "screen" ? !stream : (stream ? onDeviceChange : onDeviceStop) === "remove")) void this.unpublish();
      const broadcasts = broadcastOnDeviceStart && this.published === "no" && !this.removedByApplication;
      if (stream && broadcasts && this.call.getLocalEndpoint()?.id) this.addTrack().catch(() => {}); // `error` reports it
    }
    this.changed();
  }

  private setMuted(muted: boolean, metadata?: T): void {
    if (metadata !== undefined) this.device.publishOptions.metadata = metadata;
    this.device.setMuted(muted);
  }
}
