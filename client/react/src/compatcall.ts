import { Call, type CreateConfig, type FjordError } from "@fjord-media/client";

/** A Call with the defaults of the published React client, whose devices outlive a connection. */
export class CompatCall<P, T> extends Call<P, T> {
  everJoined = false;
  protected override failFast = false;
  protected override componentTrackEvents = false;

  constructor(config: CreateConfig<P, T> = {}) {
    super({ ...config, reconnect: config.reconnect ?? false });
  }

  override leave = (): void => {
    this.keepHostMutes();
    this.leaveRoom();
  };

  override disconnect(): void {
    this.keepHostMutes();
    super.disconnect();
  }

  stopAll(): void {
    super.releaseDevices();
  }

  /**
   * Devices turn off only when the server ends the call. After its own disconnect, a failed join or a lost
   * connection, an application connects again without starting them.
   */
  protected override releaseDevices(error?: FjordError): void {
    if (this.everJoined && error && error.code !== "unreachable") this.stopAll();
  }

  /** The host's mute ends with the room. A device that stays on must not go live by itself. */
  private keepHostMutes(): void {
    for (const device of [this.camera, this.microphone, this.screen]) {
      if (device.mutedBy !== "server" || !device.stream) continue;
      if (device === this.screen) device.stop();
      else device.setMuted(true);
    }
  }
}
