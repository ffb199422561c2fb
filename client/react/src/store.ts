import type { CreateConfig, Endpoint } from "@fjord-media/client";
import { CompatCall } from "./compatcall.js";
import { DeviceAdapter, type DeviceMemory } from "./device.js";
import { peerState, shareUnchanged } from "./snapshot.js";
import type { PeerStatus, ScreenShareManagerConfig, State, UseSetupMediaConfig } from "./types.js";

function deviceMemory(storage: UseSetupMediaConfig<unknown>["storage"], kind: "Audio" | "Video"): DeviceMemory | undefined {
  if (!storage) return undefined;
  if (storage !== true) return { load: () => storage[`getLast${kind}Device`]?.(), save: storage[`saveLast${kind}Device`] };
  const key = `fjord last ${kind} device`;
  // Storage may be blocked, full or damaged. The default device starts then.
  const attempt = <Result>(use: () => Result) => {
    try {
      return use();
    } catch {
      return undefined;
    }
  };
  return {
    load: () => attempt(() => JSON.parse(localStorage.getItem(key) ?? "null")),
    save: (device) => attempt(() => localStorage.setItem(key, JSON.stringify(device))),
  };
}

/** A client and its devices as an external store of React. Creating one touches no browser API. */
export class Store<P, T> {
  readonly call: CompatCall<P, T>;
  state: State<P, T>;
  private readonly camera: DeviceAdapter<P, T>;
  private readonly microphone: DeviceAdapter<P, T>;
  private readonly screen: DeviceAdapter<P, T>;
  private readonly listeners = new Set<() => void>();
  private screenConfig?: ScreenShareManagerConfig;
  private status: PeerStatus = null;

  constructor(config?: CreateConfig<P, T>) {
    const call = new CompatCall(config);
    this.call = call;
    this.camera = new DeviceAdapter(call.camera, call, this.update);
    this.microphone = new DeviceAdapter(call.microphone, call, this.update);
    this.screen = new DeviceAdapter(call.screen, call, this.update);
    this.state = this.snapshot();
    call
      .on("changed", this.update)
      .on("socketOpen", () => this.setStatus("connected"))
      .on("authSuccess", () => this.setStatus("authenticated"))
      .on("socketClose", () => this.setStatus("closed"))
      .on("joined", () => {
        if (!call.everJoined) for (const device of this.devices()) device.joined();
        call.everJoined = true;
        this.setStatus("joined");
      })
      .on("stateChanged", ({ status, error }) => {
        if (status === "connecting") {
          call.everJoined = false;
          this.setStatus(status);
        } else if (status === "disconnected") {
          for (const device of this.devices()) void device.unpublish();
          this.setStatus(error ? (call.everJoined ? "closed" : "error") : null);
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
      this.call.disconnect();
      this.call.stopAll();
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
    this.call.screen.constraints = { video, audio };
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

  private devices(): DeviceAdapter<P, T>[] {
    return [this.camera, this.microphone, this.screen];
  }

  private snapshot(): State<P, T> {
    const { call: client, camera, microphone, screen } = this;
    const states = (endpoints: Record<string, Endpoint<P, T>>) =>
      Object.fromEntries(Object.values(endpoints).map((e) => [e.id, peerState(e)]));
    const remote = states(client.getRemotePeers());
    const components = states(client.getRemoteComponents());
    const tracks = Object.values({ ...remote, ...components }).flatMap(({ tracks, ...origin }) =>
      Object.values(tracks).map((t) => [t.trackId, { ...t, origin }]),
    );
    const local = client.getLocalEndpoint();
    const gaveUp = client.everJoined && client.state.error?.code === "unreachable";
    return {
      client,
      status: this.status,
      connection: client.state,
      reconnectionStatus: client.state.status === "reconnecting" ? "reconnecting" : gaveUp ? "error" : "idle",
      local: local?.id ? peerState(local) : null,
      remote,
      components,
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
