import {
  type FishjamClient,
  FjordError,
  GuardedCapture,
  listDevices,
  type SimulcastConfig,
  type TrackBandwidthLimit,
  type TrackContext,
  type TrackSource,
} from "@fjord-media/client";
import { trackState } from "./snapshot.js";
import type { DeviceActions, DeviceConfig, DeviceState } from "./types.js";

export type DeviceMemory = { load(): MediaDeviceInfo | null | undefined; save(device: MediaDeviceInfo): void };

/** The published React client's interface to a GuardedCapture. Unlike with a Device, starting and publishing are two steps. */
export class DeviceController<P, T> {
  config: DeviceConfig<T> = {};
  memory?: DeviceMemory;
  readonly capture: GuardedCapture;
  private stream: MediaStream | null = null; // as of the last change
  private devices: MediaDeviceInfo[] | null = null;
  private publishError: FjordError | null = null;
  private stopPending = false;

  // The same functions in every snapshot: applications list them as dependencies of effects.
  readonly actions: DeviceActions<T> = {
    start: (deviceId) => void this.start(typeof deviceId === "string" ? deviceId : undefined),
    stop: () => this.capture.stop(),
    setEnable: (enabled) => this.setMuted(!enabled),
    addTrack: (metadata, maxBandwidth) => this.addTrack(metadata, undefined, maxBandwidth),
    removeTrack: async () => void (await Promise.all(this.published().map(({ trackId }) => this.client.removeTrack(trackId)))),
    replaceTrack: (metadata) => this.replace(metadata),
    muteTrack: async (metadata) => this.setMuted(true, metadata),
    unmuteTrack: async (metadata) => this.setMuted(false, metadata),
    updateTrackMetadata: (metadata) => {
      for (const { trackId } of this.published()) this.client.updateTrackMetadata(trackId, metadata);
    },
  };

  constructor(
    private readonly source: TrackSource,
    private readonly client: FishjamClient<P, T>,
    private readonly changed: () => void,
  ) {
    this.capture = new GuardedCapture(source, client).on("changed", () => {
      this.followCapture().catch(this.failed);
      changed();
    });
  }

  /** Starts the device that was used last, or else the default one. */
  async init(): Promise<void> {
    if (!this.config.trackConstraints) return;
    const last = this.memory?.load()?.deviceId;
    await this.start(last);
    if (last && this.capture.error?.code === "device-missing") await this.start();
  }

  /** The room was joined; not called again after an outage. */
  joined(): void {
    if (this.config.broadcastOnConnect && this.stream) this.addTrack().catch(this.failed);
  }

  /**
   * Turns the device off after a call. If the application ended the call and, in the same task,
   * connects again or starts the device, the device stays on: an effect that changes rooms does that.
   */
  callEnded(byApplication: boolean): void {
    this.stopPending = byApplication;
    if (!byApplication) this.capture.stop();
    queueMicrotask(() => this.stopPending && this.client.state.status === "disconnected" && this.capture.stop());
  }

  addTrack = async (
    metadata: T | undefined = this.config.defaultTrackMetadata,
    simulcastConfig: SimulcastConfig | undefined = this.config.defaultSimulcastConfig,
    maxBandwidth: TrackBandwidthLimit | undefined = this.config.defaultMaxBandwidth,
  ): Promise<string> => {
    const { stream, track, source, muted } = this.capture;
    if (!stream || !track) throw new FjordError("device-missing", `The ${source} is not started.`);
    const main = this.client.publish(track, { stream, metadata, source, simulcastConfig, maxBandwidth });
    const sound = stream
      .getTracks()
      .filter((t) => t !== track)
      .map((t) => this.client.publish(t, { metadata, source }));
    this.setMuted(muted);
    await Promise.all([main, ...sound].map(({ accepted }) => accepted));
    return main.trackId;
  };

  async refreshList(): Promise<void> {
    if (this.source === "screen") return;
    this.devices = (await listDevices())[`${this.source}s`];
    const current = this.state().deviceInfo;
    if (current) this.memory?.save(current);
    this.changed();
  }

  state(): DeviceState<T> {
    const { stream, track, muted, starting, deviceId } = this.capture;
    const error = this.capture.error ?? this.publishError;
    const status = starting ? "Requesting" : error ? "Error" : stream || this.devices ? "OK" : "Not requested";
    const [published] = this.published();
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

  private async start(deviceId?: string): Promise<void> {
    const wish = this.config.trackConstraints;
    if (typeof wish === "object") this.capture.constraints = { [this.source === "microphone" ? "audio" : "video"]: wish };
    this.publishError = null;
    this.stopPending = false;
    await this.capture.start(deviceId).then(
      () => this.refreshList(),
      () => {},
    ); // capture.error tells
  }

  private async followCapture(): Promise<void> {
    const before = this.stream;
    this.stream = this.capture.stream;
    if (before === this.stream) return this.removeDroppedAudio();
    const { onDeviceChange, onDeviceStop, broadcastOnDeviceStart } = this.config;
    if (this.source === "screen" || (before && (this.stream ? onDeviceChange : onDeviceStop) === "remove"))
      await this.actions.removeTrack();
    if (this.published().length) await this.replace();
    else if (this.stream && broadcastOnDeviceStart && this.client.getLocalEndpoint()?.id) await this.addTrack();
  }

  /** The capture drops a screen's audio when that is forbidden. */
  private async removeDroppedAudio(): Promise<void> {
    if (this.source !== "screen" || this.stream?.getAudioTracks().length !== 0) return;
    for (const { trackId, track } of this.published()) if (track?.kind === "audio") await this.client.removeTrack(trackId);
  }

  private async replace(metadata?: T): Promise<void> {
    this.setMuted(this.capture.muted);
    await this.client.replaceTrack(this.published()[0]?.trackId ?? "", this.capture.track, metadata);
  }

  private setMuted(muted: boolean, metadata?: T): void {
    this.capture.setMuted(muted);
    for (const { trackId } of this.published()) this.client.setTrackMuted(trackId, muted || !this.stream);
    if (metadata !== undefined) this.actions.updateTrackMetadata(metadata);
  }

  private published(): TrackContext<P, T>[] {
    return [...(this.client.getLocalEndpoint()?.tracks.values() ?? [])].filter(({ source }) => source === this.source);
  }

  private readonly failed = (error: FjordError): void => {
    if (error.code !== "not-connected") this.publishError = error;
    this.changed();
  };
}
