import { Call, type CreateConfig, type Device, type FjordError } from "@fjord-media/client";

/** A Call with the defaults of the published React client, whose devices outlive a connection for a moment. */
export class CompatCall<P, T> extends Call<P, T> {
  everJoined = false;
  /** These turn off at the end of this task, unless the application needs them again. */
  readonly stopPending = new Set<Device>();
  protected override failFast = false;
  protected override componentTrackEvents = false;

  constructor(config: CreateConfig<P, T> = {}) {
    super({ ...config, reconnect: config.reconnect ?? false });
  }

  override leave = (): void => this.leaveRoom();

  override disconnect(): void {
    const mutedByHost = [this.camera, this.microphone].filter(({ mutedBy }) => mutedBy === "server");
    super.disconnect();
    // The host's mute ends with the room. A device that stays on must not go live by itself.
    queueMicrotask(() => {
      for (const device of mutedByHost) if (device.stream) device.setMuted(true);
    });
  }

  stopAll(): void {
    super.releaseDevices();
  }

  /**
   * After a join that failed, the preview stays on for the next attempt. If the application ended
   * the call and connects again or starts a device in the same task, the devices stay on: an effect that changes rooms does that.
   */
  protected override releaseDevices(error?: FjordError): void {
    if (!this.everJoined) return;
    if (error) this.stopAll();
    else for (const device of [this.camera, this.microphone, this.screen]) this.stopPending.add(device);
    queueMicrotask(() => {
      if (this.state.status === "disconnected") for (const device of this.stopPending) device.stop();
      this.stopPending.clear();
    });
  }
}
