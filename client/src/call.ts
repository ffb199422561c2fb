import { type CreateConfig, FishjamClient } from "./client.js";
import { Device } from "./device.js";
import { FjordError } from "./errors.js";
import type { ConnectionState } from "./events.js";
import type { Untyped } from "./types.js";

export type CallOptions<P> = Omit<CreateConfig<P, Untyped>, "trackMetadataParser">;

/** A FishjamClient with a camera, a microphone and a screen, which comes back after outages. */
export class Call<P = Untyped> extends FishjamClient<P> {
  readonly camera: Device = new Device("camera", this.endpoint);
  readonly microphone: Device = new Device("microphone", this.endpoint);
  readonly screen: Device = new Device("screen", this.endpoint);
  protected override failFast = true;
  protected override componentTrackEvents = true;
  private readonly players = new Set<HTMLMediaElement>();
  private speakerId = "";

  constructor(options: CallOptions<P> = {}) {
    super({ ...options, reconnect: options.reconnect ?? true });
    this.on("stateChanged", ({ status }) => status === "disconnected" && this.stopDevices());
  }

  /** Resolves when we are in the room; rejects with a FjordError. */
  join(url: string | string[], token: string, metadata?: P): Promise<this> {
    return new Promise((resolve, reject) => {
      this.connect({ url: url ?? "", token, peerMetadata: metadata as P });
      const settle = ({ status, text, error }: ConnectionState) => {
        if (status === "connected") resolve(this);
        else reject(error ?? new FjordError("not-connected", text));
      };
      this.once("stateChanged", settle);
    });
  }

  /** Ends the call and turns the devices off. */
  override leave = (): void => {
    this.disconnect();
    this.stopDevices();
  };

  private stopDevices(): void {
    for (const device of [this.camera, this.microphone, this.screen]) device.stop();
  }

  /** Sends the sound of all attached elements to a device of `listDevices().speakers`. */
  async setSpeaker(deviceId: string): Promise<void> {
    const trial = new Audio();
    if (!trial.setSinkId) throw new FjordError("unsupported", "This browser cannot choose a speaker.");
    // Chromium refuses for an element that plays only video.
    const audible = [...this.players].filter(({ srcObject }) => (srcObject as MediaStream | null)?.getAudioTracks().length !== 0);
    await Promise.all([trial, ...audible].map((element) => element.setSinkId(deviceId))).catch((error) => {
      throw new FjordError("device-missing", "This speaker cannot be used.", error);
    });
    this.speakerId = deviceId;
  }

  override attach(trackId: string, element: HTMLMediaElement): () => void {
    const detach = super.attach(trackId, element);
    this.players.add(element);
    if (this.speakerId) element.setSinkId(this.speakerId).catch(() => {}); // unplugged: the default one plays
    return () => {
      this.players.delete(element);
      detach();
    };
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
      const tracks = [...own, ...Object.values(this.getRemoteTracks())].filter(
        ({ track, mutedBy }) => track && (!mutedBy || track.kind === "audio"),
      );
      keepOnly(new Set(tracks.map(({ trackId }) => trackId)));
      for (const { trackId, track, endpoint, source = "", suspended = false } of tracks) {
        let element = shown.get(trackId)?.element;
        if (!element) {
          // Without a width, the element's size would follow the layer, and the layer the size.
          element = container.appendChild(
            track?.kind === "video" ? Object.assign(document.createElement("video"), { width: 480, tabIndex: -1 }) : new Audio(),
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
export function join<P = Untyped>(
  url: string | string[],
  token: string,
  options: CallOptions<P> & { metadata?: P } = {},
): Promise<Call<P>> {
  return new Call(options).join(url, token, options.metadata);
}
