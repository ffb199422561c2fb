"use client";
import type { Caption, ConnectConfig, CreateConfig, FishjamClient, MessageEvents, ReceivedMessage, Untyped } from "@fjord-media/client";
import {
  createContext,
  createElement,
  type ReactElement,
  type ReactNode,
  useCallback,
  useContext,
  useEffect,
  useMemo,
  useState,
  useSyncExternalStore,
} from "react";
import { CallContext, useAttachment } from "./context.js";
import { shareUnchanged } from "./snapshot.js";
import { Store } from "./store.js";
import type { Selector, State, UseReconnection, UseSetupMediaConfig, UseSetupMediaResult } from "./types.js";

export type UseConnect<P> = (config: ConnectConfig<P>) => () => void;
export type CreateFishjamClient<P, T> = ReturnType<typeof create<P, T>>;

/** Makes a provider and its hooks, with the types of your metadata. Each mounted provider is one peer. */
export function create<P = Untyped, T = Untyped>(config?: CreateConfig<P, T>) {
  const Context = createContext<Store<P, T> | null>(null);

  function FishjamContextProvider({ children }: { children?: ReactNode }): ReactElement {
    const [store] = useState(() => new Store(config));
    useEffect(() => store.mount(), [store]);
    return createElement(Context.Provider, { value: store }, createElement(CallContext.Provider, { value: store.call }, children));
  }

  function useStore(): Store<P, T> {
    const store = useContext(Context);
    if (!store) throw new Error("These hooks work only inside the FishjamContextProvider that the same create() returned.");
    return store;
  }

  function useSelector<Result>(selector: Selector<P, T, Result>): Result {
    const store = useStore();
    // React wants the same result for the same state, also of a selector that makes new objects.
    const select = useMemo(() => {
      let last: { state: State<P, T>; result: Result } | undefined;
      return () => {
        if (last?.state !== store.state) last = { state: store.state, result: shareUnchanged(last?.result, selector(store.state)) };
        return last.result;
      };
    }, [store, selector]);
    return useSyncExternalStore(store.subscribe, select, select);
  }

  const useClient = (): FishjamClient<P, T> => useStore().call;

  function useDisconnect(): () => void {
    const client = useClient();
    return useCallback(() => client.disconnect(), [client]);
  }

  function useConnect(): UseConnect<P> {
    const client = useClient();
    return useCallback(
      (options) => {
        client.connect(options);
        return () => client.disconnect();
      },
      [client],
    );
  }

  function useSetupMedia(media: UseSetupMediaConfig<T>): UseSetupMediaResult {
    const store = useStore();
    useEffect(() => store.configure(media), [store, media]);
    useEffect(() => (media.startOnMount ? store.init() : undefined), [store, media.startOnMount]);
    return useMemo(() => ({ init: store.init }), [store]);
  }

  function useReconnection(): UseReconnection {
    const status = useSelector((s) => s.reconnectionStatus);
    return useMemo(
      () => ({ status, isReconnecting: status === "reconnecting", isError: status === "error", isIdle: status === "idle" }),
      [status],
    );
  }

  /** A ref for the video or audio element that plays a track; see FishjamClient.attach. */
  function useTrackRef(trackId?: string): (element: HTMLMediaElement | null) => void {
    return useAttachment(useStore().call, trackId);
  }

  function useEvent<E extends keyof MessageEvents<P, T>>(event: E, listener: MessageEvents<P, T>[E]): void {
    const client = useClient();
    useEffect(() => {
      client.on(event, listener);
      return () => void client.off(event, listener);
    }, [client, event, listener]);
  }

  return {
    FishjamContextProvider,
    useClient,
    useConnect,
    useDisconnect,
    useSelector,
    useSetupMedia,
    useReconnection,
    useTrackRef,
    useMessages: (listener: (message: ReceivedMessage) => void) => useEvent("message", listener),
    useCaptions: (listener: (caption: Caption) => void) => useEvent("caption", listener),
    useStatus: () => useSelector((s) => s.status),
    useTracks: () => useSelector((s) => s.tracks),
    useCamera: () => useSelector((s) => s.devices.camera),
    useMicrophone: () => useSelector((s) => s.devices.microphone),
    useScreenShare: () => useSelector((s) => s.devices.screenShare),
    useConnectionState: () => useSelector((s) => s.connection),
    usePermissions: () => useSelector((s) => s.permissions),
    useSpeakers: () => useSelector((s) => s.speakers),
  };
}
