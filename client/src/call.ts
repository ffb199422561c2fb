import { type CreateConfig, FishjamClient } from "./client.js";
import { Device } from "./device.js";
import { socketUrl } from "./dialer.js";
import { FjordError } from "./errors.js";
import type { ConnectionState } from "./events.js";
import type { SavedMessageCursor, Untyped } from "./types.js";

export type CallOptions<P, T = Untyped> = CreateConfig<P, T>;

export interface JoinOptions {
  /** Aborting it cancels the join, or leaves the call afterwards. */
  signal?: AbortSignal;
  /** When this join ends another call, camera and microphone carry over. They also stay on if it fails. */
  keepDevices?: boolean;
  /** A result of `getMessageCursor`. The messages since then arrive too. */
  messageCursor?: SavedMessageCursor;
}

/** A FishjamClient with a camera, a microphone and a screen, which comes back after outages. */
export class Call<P = Untyped, T = Untyped> extends FishjamClient<P, T> {
  readonly camera: Device = new Device("camera", this.endpoint);
  readonly microphone: Device = new Device("microphone", this.endpoint);
  readonly screen: Device = new Device("screen", this.endpoint);
  protected override failFast = true;
  protected override componentTrackEvents = true;
  private kept: Device[] = []; // these outlive the call or the join that is under way

  constructor(options: CallOptions<P, T> = {}) {
    super({ ...options, reconnect: options.reconnect ?? true });
  }

  /** Resolves when we are in the room. Rejects with a FjordError, or with the reason of the signal. */
  join(url: string | string[], token: string, metadata?: P, { signal, keepDevices, messageCursor }: JoinOptions = {}): Promise<this> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const urls = [url ?? ""].flat().map(socketUrl); // a wrong address must not end the current call
      const leave = () => {
        if (!keepDevices) return this.leave();
        // The next run of an effect joins again in the same task.
        this.disconnect({ keepDevices });
        queueMicrotask(() => this.state.status === "disconnected" && this.stopDevices());
      };
      const abort = () => {
        reject(signal?.reason);
        leave();
      };
      const follow = ({ status, text, error }: ConnectionState) => {
        if (status === "connected") {
          this.kept = [];
          resolve(this);
        }
        if (status !== "disconnected") return;
        reject(error ?? new FjordError("not-connected", text));
        this.off("stateChanged", follow);
        signal?.removeEventListener("abort", abort); // it must not end a later call
      };
      if (this.state.status !== "disconnected") this.disconnect({ keepDevices });
      try {
        this.connect({ messageCursor, url: urls, token, peerMetadata: metadata as P });
      } catch (error) {
        if (keepDevices) leave();
        throw error;
      }
      if (keepDevices && this.state.status === "connecting") this.kept = [this.camera, this.microphone];
      this.on("stateChanged", follow);
      signal?.addEventListener("abort", abort);
      // A listener may have acted on the events of connect.
      if (signal?.aborted) abort();
      else follow(this.state);
    });
  }

  /** Leaves the room and turns the devices off. This signature lets the bound method serve as any callback. */
  override disconnect(): void;
  /** Leaves the room. With `keepDevices`, camera and microphone stay on, and are published in the next room. */
  override disconnect(options?: Pick<JoinOptions, "keepDevices">): void;
  override disconnect(options?: Pick<JoinOptions, "keepDevices">): void {
    const kept = options?.keepDevices ? [this.camera, this.microphone] : [];
    // The host's mute ends with the room. Only the user may make the device live again.
    for (const device of kept) if (device.mutedBy === "server") device.setMuted(true);
    this.kept = kept;
    super.disconnect();
    this.kept = [];
  }

  /** Ends the call and turns the devices off. */
  override leave = (): void => {
    this.disconnect();
    this.stopDevices();
  };

  /** Sends the audio of all attached elements to a device of `listDevices().speakers`. */
  setSpeaker(deviceId: string): Promise<void> {
    return this.playback.setSpeaker(deviceId);
  }

  protected override ended(error?: FjordError): void {
    if (!this.kept.length) super.ended(error);
    this.releaseDevices(error);
    for (const device of this.kept.splice(0)) device.carryOver();
  }

  /** Turns the devices off at the end of a call. */
  protected releaseDevices(_error?: FjordError): void {
    this.stopDevices();
  }

  private stopDevices(): void {
    for (const device of [this.camera, this.microphone, this.screen]) if (!this.kept.includes(device)) device.stop();
  }

  /**
   * Keeps a video or audio element in the container for each track but our own sound. They have
   * the attributes data-peer, data-source, data-local, data-speaking and data-suspended. Returns what undoes it.
   */
  show(container: Element): () => void {
    const shown = new Map<string, { element: HTMLMediaElement; detach(): void }>();
    const keepOnly = (ids: Set<string>) => {
      for (const [id, { element, detach }] of shown) {
        if (ids.has(id)) continue;
        detach();
        element.remove();
        shown.delete(id);
      }
    };
    const draw = () => {
      const local = this.endpoint.getLocalEndpoint();
      const own = [...local.tracks.values()].filter(({ track }) => track?.kind === "video");
      // A video gets a slot of the pool only once it has an element.
      const tracks = [...own, ...Object.values(this.getRemoteTracks())].filter(({ track, kind, mutedBy }) =>
        kind === "audio" ? track && !this.playsAudio : !mutedBy && (track || this.endpoint.pool),
      );
      keepOnly(new Set(tracks.map(({ trackId }) => trackId)));
      for (const { trackId, kind, endpoint, source = "", suspended = false } of tracks) {
        let element = shown.get(trackId)?.element;
        if (!element) {
          // Without a width, the element's size would follow the layer, and the layer the size.
          element = container.appendChild(
            kind === "video" ? Object.assign(document.createElement("video"), { width: 480, tabIndex: -1 }) : new Audio(),
          );
          shown.set(trackId, { element, detach: this.attach(trackId, element) });
        }
        Object.assign(element.dataset, { peer: endpoint.id, source });
        element.toggleAttribute("data-local", endpoint === local);
        element.toggleAttribute("data-suspended", suspended);
        element.toggleAttribute("data-speaking", this.getSpeakers().includes(endpoint.id));
      }
    };
    this.on("changed", draw);
    draw();
    return () => {
      this.off("changed", draw);
      keepOnly(new Set());
    };
  }
}

/** Joins a room with the `peer_websocket_url` and `token` that your backend got for a peer. */
export async function join<P = Untyped>(
  url: string | string[],
  token: string,
  options: CallOptions<P> & { metadata?: P; signal?: AbortSignal } = {},
): Promise<Call<P>> {
  return new Call(options).join(url, token, options.metadata, { signal: options.signal });
}
