import { Emitter } from "./emitter.js";
import { deviceError, FjordError } from "./errors.js";
import type { TrackSource } from "./types.js";

const defaults = {
  camera: { video: { width: { ideal: 1280 }, height: { ideal: 720 } } },
  microphone: { audio: { echoCancellation: true, noiseSuppression: true } },
  screen: { video: true, audio: true },
};

function mediaDevices(): MediaDevices {
  if (!navigator.mediaDevices) throw new FjordError("no-https", "Cameras, microphones and screens need HTTPS.");
  return navigator.mediaDevices;
}

/** Browsers show names, and more than one of each, only once the page may use a device. */
export async function listDevices(): Promise<Record<"cameras" | "microphones" | "speakers", MediaDeviceInfo[]>> {
  const all = await mediaDevices().enumerateDevices();
  const ofKind = (kind: MediaDeviceKind) => all.filter((device) => device.kind === kind);
  return { cameras: ofKind("videoinput"), microphones: ofKind("audioinput"), speakers: ofKind("audiooutput") };
}

/** A camera, microphone or screen, in a call or before one. */
export class Capture extends Emitter<{ changed: () => void }> {
  /** Null while it is off. A screen may have two tracks. */
  stream: MediaStream | null = null;
  muted = false;
  starting = false;
  /** Why the last start has failed. */
  error: FjordError | null = null;
  /** What the next start asks the browser for. */
  constraints: MediaStreamConstraints;
  private chosen?: string;
  private request = 0; // a later start or stop wins over one that waits for the browser

  constructor(readonly source: TrackSource) {
    super();
    this.constraints = defaults[source];
  }

  get track(): MediaStreamTrack | null {
    return this.stream?.getVideoTracks()[0] ?? this.stream?.getTracks()[0] ?? null;
  }

  get deviceId(): string | undefined {
    return this.track?.getSettings().deviceId;
  }

  /** Turns it on, or changes to another device. Without an id, the last choice is preferred. */
  async start(deviceId?: string): Promise<void> {
    if (this.stream && (!deviceId || deviceId === this.deviceId)) return;
    const request = ++this.request;
    this.update({ starting: true, error: null });
    try {
      const stream = await this.open(deviceId).catch((error) => {
        if (!this.stream || request !== this.request || deviceError(error, this.source).code !== "device-busy") throw error;
        stopTracks(this.stream); // phones open one camera at a time
        this.update({ stream: null });
        return this.open(deviceId);
      });
      if (request !== this.request) return stopTracks(stream);
      this.chosen = deviceId || this.chosen;
      this.use(stream);
      if (this.track && this.source !== "screen") this.track.onended = () => this.unplugged();
    } catch (cause) {
      const error = deviceError(cause, this.source);
      if (request === this.request) this.update({ starting: false, error });
      throw error;
    }
  }

  /** Takes over a stream of your own, such as a canvas. `stop` stops its tracks. */
  use(stream: MediaStream | null): void {
    this.request++;
    if (stream !== this.stream) stopTracks(this.stream);
    for (const track of stream?.getVideoTracks() ?? []) {
      if (this.source === "screen") track.contentHint ||= "detail";
      track.onended = () => this.stop(); // the browser's own button
    }
    this.update({ stream, starting: false });
  }

  /** Turns it off, and its light with it. */
  stop(): void {
    this.use(null);
  }

  /** Unlike `stop`, this keeps the device open, so that unmuting is instant. */
  setMuted(muted: boolean): void {
    this.update({ muted });
  }

  protected update(change: Partial<Pick<Capture, "stream" | "muted" | "starting" | "error">>): void {
    Object.assign(this, change);
    for (const track of this.stream?.getTracks() ?? []) track.enabled = !this.muted;
    this.emit("changed");
  }

  // Whoever pulls out a headset expects to be heard still. Another camera might show what it should not.
  private unplugged(): void {
    this.stop();
    if (this.source === "microphone") this.start().catch(() => {}); // `error` tells
  }

  private async open(deviceId?: string): Promise<MediaStream> {
    const devices = mediaDevices();
    if (this.source === "screen") {
      if (!devices.getDisplayMedia) throw new FjordError("unsupported", "This browser cannot share a screen.");
      return devices.getDisplayMedia(this.constraints);
    }
    const kind = this.source === "camera" ? "video" : "audio";
    const open = (id?: string) =>
      devices.getUserMedia({ [kind]: { ...(this.constraints[kind] as object), ...(id && { deviceId: { exact: id } }) } });
    if (deviceId || !this.chosen) return open(deviceId);
    return open(this.chosen).catch((error) => (deviceError(error, this.source).code === "device-missing" ? open() : Promise.reject(error)));
  }
}

function stopTracks(stream: MediaStream | null): void {
  for (const track of stream?.getTracks() ?? []) track.stop();
}
