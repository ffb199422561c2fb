import { Capture } from "./capture.js";
import { FjordError } from "./errors.js";
import type { Permissions, TrackSource } from "./types.js";

const permissionFor = { camera: "publishVideo", microphone: "publishAudio", screen: "publishScreen" } as const;

/** A client or an endpoint. */
export interface PermissionSource {
  readonly permissions: Permissions;
  on(event: "permissionsChanged", listener: () => void): unknown;
}

/**
 * A Capture that holds only what the peer may publish. The server resumes a forbidden track when
 * the permission returns, so a device that stayed open would go live without the user's action.
 */
export class GuardedCapture extends Capture {
  constructor(
    source: TrackSource,
    private readonly peer: PermissionSource,
  ) {
    super(source);
    peer.on("permissionsChanged", () => {
      if (!this.permitted) this.stop();
      else if (this.error?.code === "not-permitted") this.update({ error: null });
      else if ([this.input, this.stream].filter((stream) => this.dropForbiddenAudio(stream)).length) this.update({});
    });
  }

  get permitted(): boolean {
    return this.peer.permissions[permissionFor[this.source]];
  }

  override async start(deviceId?: string): Promise<void> {
    if (!this.permitted) throw this.refuse();
    await super.start(deviceId);
  }

  /** Without the permission, this stops the stream and sets `error`. */
  override use(stream: MediaStream | null): void {
    if (stream && !this.permitted) {
      for (const track of stream.getTracks()) track.stop();
      this.refuse();
      return;
    }
    this.dropForbiddenAudio(stream);
    super.use(stream);
  }

  private refuse(): FjordError {
    const error = new FjordError("not-permitted", `You may not use the ${this.source} in this call.`, undefined, { source: this.source });
    this.update({ error });
    return error;
  }

  /** A screen's audio needs publishAudio too. Returns whether there was any to drop. */
  private dropForbiddenAudio(stream: MediaStream | null): boolean {
    const forbidden = this.peer.permissions.publishAudio ? [] : (stream?.getAudioTracks() ?? []);
    for (const track of forbidden) {
      track.stop();
      stream?.removeTrack(track);
    }
    return forbidden.length > 0;
  }
}
