import { type CreateConfig, type Endpoint, FishjamClient } from "@fjord-media/client";
import { DeviceController, type DeviceMemory } from "./device.js";
import { peerState, shareUnchanged } from "./snapshot.js";
import type { PeerStatus, ScreenShareManagerConfig, State, UseSetupMediaConfig } from "./types.js";

function deviceMemory(storage: UseSetupMediaConfig<unknown>["storage"], kind: "Audio" | "Video"): DeviceMemory | undefined {
  if (!storage) return undefined;
  if (storage !== true) return { load: () => storage[`getLast${kind}Device`]?.(), save: storage[`saveLast${kind}Device`] };
  const key = `fjord last ${kind} device`;
  return {
    load: () => JSON.parse(localStorage.getItem(key) ?? "null"),
    save: (device) => localStorage.setItem(key, JSON.stringify(device)),
  };
}

/** A client and its devices as an external store of React. Creating one touches no browser API. */
export class Store<P, T> {
  readonly client: FishjamClient<P, T>;
  state: State<P, T>;
  private readonly camera: DeviceController<P, T>;
  private readonly microphone: DeviceController<P, T>;
  private readonly screen: DeviceController<P, T>;
  private readonly listeners = new Set<() => void>();
  private screenConfig?: ScreenShareManagerConfig;
  private status: PeerStatus = null;
  private everJoined = false;

  constructor(config?: CreateConfig<P, T>) {
    const client = new FishjamClient(config);
    this.client = client;
    this.camera = new DeviceController("camera", client, this.update);
    this.microphone = new DeviceController("microphone", client, this.update);
    this.screen = new DeviceController("screen", client, this.update);
    this.state = this.snapshot();
    client
      .on("changed", this.update)
      .on("socketOpen", () => this.setStatus("connected"))
      .on("authSuccess", () => this.setStatus("authenticated"))
      .on("socketClose", () => this.setStatus("closed"))
      .on("joined", () => {
        if (!this.everJoined) for (const device of this.devices()) device.joined();
        this.everJoined = true;
        this.setStatus("joined");
      })
      .on("stateChanged", ({ status, error }) => {
        if (status === "connecting") {
          this.everJoined = false;
          this.setStatus(status);
        } else if (status === "disconnected") {
          // After a join that failed, the preview stays on for the next attempt.
          if (this.everJoined) for (const device of this.devices()) device.callEnded(!error);
          this.setStatus(error ? (this.everJoined ? "closed" : "error") : null);
        }
      });
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  /** Returns what ends the call and turns the devices off. The store can be mounted again. */
  mount(): () => void {
    const refresh = () => Promise.all(this.devices().map((device) => device.refreshList()));
    navigator.mediaDevices?.addEventListener("devicechange", refresh);
    return () => {
      navigator.mediaDevices?.removeEventListener("devicechange", refresh);
      this.client.disconnect();
      for (const device of this.devices()) device.capture.stop();
    };
  }

  configure({ camera = {}, microphone = {}, screenShare = {}, storage }: UseSetupMediaConfig<T>): void {
    Object.assign(this.camera, { config: camera, memory: deviceMemory(storage, "Video") });
    Object.assign(this.microphone, { config: microphone, memory: deviceMemory(storage, "Audio") });
    this.screen.config = screenShare;
    this.screenConfig = screenShare.streamConfig;
  }

  readonly init = (): void => void Promise.all([this.camera.init(), this.microphone.init()]);

  private readonly startScreen = (config?: ScreenShareManagerConfig): void => {
    const { videoTrackConstraints: video = true, audioTrackConstraints: audio = false } = { ...this.screenConfig, ...config };
    this.screen.capture.constraints = { video, audio };
    this.screen.actions.start();
  };

  private readonly update = (): void => {
    this.state = shareUnchanged(this.state, this.snapshot());
    for (const listener of this.listeners) listener();
  };

  private setStatus(status: PeerStatus): void {
    this.status = status;
    this.update();
  }

  private devices(): DeviceController<P, T>[] {
    return [this.camera, this.microphone, this.screen];
  }

  private snapshot(): State<P, T> {
    const { client, camera, microphone, screen } = this;
    const states = (endpoints: Record<string, Endpoint<P, T>>) =>
      Object.fromEntries(Object.values(endpoints).map((e) => [e.id, peerState(e)]));
    const remote = states(client.getRemotePeers());
    const tracks = Object.values(remote).flatMap(({ tracks, ...origin }) =>
      Object.values(tracks).map((t) => [t.trackId, { ...t, origin }]),
    );
    const local = client.getLocalEndpoint();
    const gaveUp = this.everJoined && client.state.error?.code === "unreachable";
    return {
      client,
      status: this.status,
      connection: client.state,
      reconnectionStatus: client.state.status === "reconnecting" ? "reconnecting" : gaveUp ? "error" : "idle",
      local: local?.id ? peerState(local) : null,
      remote,
      components: states(client.getRemoteComponents()),
      tracks: Object.fromEntries(tracks),
      speakers: client.getSpeakers(),
      permissions: client.permissions,
      bandwidthEstimation: client.getBandwidthEstimation(),
      devices: {
        camera: { ...camera.state(), ...camera.actions, addTrack: camera.addTrack },
        microphone: { ...microphone.state(), ...microphone.actions },
        screenShare: { ...screen.state(), ...screen.actions, start: this.startScreen },
      },
    };
  }
}
