"use client";
import { Call, type CallOptions, type Device, type FjordError, listDevices, type Participant, type Untyped } from "@fjord-media/client";
import { createElement, type ReactElement, type ReactNode, useEffect, useRef, useState } from "react";
import { CallContext, useCallContext, useCallState } from "./context.js";
import { trackState } from "./snapshot.js";
import type { Track } from "./types.js";

export interface FjordRoomProps<P> {
  url?: string | string[];
  /** Without one, the devices can be previewed. Another one changes rooms, and camera and microphone stay as they are. */
  token?: string;
  metadata?: P;
  /** Starts the camera on mount, and starts or stops it when the value changes. */
  camera?: boolean;
  microphone?: boolean;
  /** Read once, on mount. */
  options?: CallOptions<P>;
  /** Gets the failures of joining and of starting a device, and what ends the call. Default: console.error. */
  onError?: (error: FjordError) => void;
  children?: ReactNode;
}

function useDeviceProp(device: Device, on: boolean | undefined, report: (error: FjordError) => void): void {
  useEffect(() => {
    if (!on) return;
    device.start().catch(report);
    return () => device.stop();
  }, [device, on, report]);
}

/** Joins a room for as long as it is mounted, and provides the call to the hooks and components inside. */
export function FjordRoom<P = Untyped>(props: FjordRoomProps<P>): ReactElement {
  const [call] = useState(() => new Call<P>(props.options));
  // Inline objects and handlers are new in each render, which must not cause another join.
  const latest = useRef(props);
  useEffect(() => {
    latest.current = props;
  });
  const [report] = useState(() => (error: FjordError) => {
    if (error.code !== "not-connected") (latest.current.onError ?? console.error)(error);
  });

  useEffect(() => {
    const follow = () => call.state.error && report(call.state.error);
    call.on("disconnected", follow);
    return () => call.off("disconnected", follow).leave();
  }, [call, report]);

  const target = props.token ? JSON.stringify([props.url, props.token]) : undefined;
  useEffect(() => {
    if (!target) {
      if (call.state.status !== "disconnected") call.disconnect({ keepDevices: true });
      return;
    }
    const [url, token] = JSON.parse(target);
    // An error that ends the call arrives by `disconnected`.
    call.join(url, token, latest.current.metadata, { keepDevices: true }).catch((error) => error !== call.state.error && report(error));
  }, [call, target, report]);

  const metadata = JSON.stringify(props.metadata);
  useEffect(() => {
    const own = call.getLocalEndpoint();
    if (own && metadata !== JSON.stringify(own.rawMetadata)) call.updatePeerMetadata(latest.current.metadata as P);
  }, [call, metadata]);

  useDeviceProp(call.camera, props.camera, report);
  useDeviceProp(call.microphone, props.microphone, report);
  return createElement(CallContext.Provider, { value: call }, props.children);
}

const anyChange = () => Symbol();

/** The Call itself, which is the same object in every render. The component renders on each of its changes. */
export function useCall<P = Untyped, T = Untyped>(): Call<P, T> {
  useCallState(anyChange);
  return useCallContext();
}

export type RemotePeer<P = Untyped, T = Untyped> = Participant<P, T, Track<T>>;

function readPeers(call: Call): RemotePeer[] {
  return call.getParticipants().map(({ camera, microphone, screen, screenAudio, tracks, ...peer }) => ({
    ...peer,
    camera: camera && trackState(camera),
    microphone: microphone && trackState(microphone),
    screen: screen && trackState(screen),
    screenAudio: screenAudio && trackState(screenAudio),
    tracks: tracks.map(trackState),
  }));
}

/** The other peers, and the components that publish. A peer that has not changed is the same object as before. */
export function usePeers<P = Untyped, T = Untyped>(): RemotePeer<P, T>[] {
  return useCallState(readPeers);
}

const granted = ({ camera, microphone }: Call) => `${camera.deviceId} ${microphone.deviceId}`;

/** The result of `listDevices`, kept current. */
export function useDevices(): Awaited<ReturnType<typeof listDevices>> {
  const [devices, setDevices] = useState<Awaited<ReturnType<typeof listDevices>>>({ cameras: [], microphones: [], speakers: [] });
  const open = useCallState(granted);
  // Browsers name the devices only once one is open.
  useEffect(() => {
    if (!navigator.mediaDevices) return;
    const refresh = () => void listDevices().then(setDevices);
    navigator.mediaDevices.addEventListener("devicechange", refresh);
    refresh();
    return () => navigator.mediaDevices.removeEventListener("devicechange", refresh);
  }, [open]);
  return devices;
}
