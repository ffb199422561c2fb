"use client";
import type { Attachable, Call } from "@fjord-media/client";
import { createContext, useContext, useEffect, useMemo, useState, useSyncExternalStore } from "react";
import { shareUnchanged } from "./snapshot.js";

export const CallContext = createContext<Call | null>(null);

/** The nearest call. Its changes do not render the component. */
export function useCallContext(): Call {
  const call = useContext(CallContext);
  if (!call) throw new Error("This works only inside <FjordRoom> or a FishjamContextProvider.");
  return call;
}

/** Renders the component when `read` has another result after a change of the call. `read` must not change. */
export function useCallState<Result>(read: (call: Call) => Result): Result {
  const call = useCallContext();
  const store = useMemo(() => {
    let result = read(call);
    return {
      get: () => result,
      subscribe(listener: () => void) {
        const refresh = () => {
          result = shareUnchanged(result, read(call));
          listener();
        };
        call.on("changed", refresh);
        refresh(); // it may have changed since the render
        return () => void call.off("changed", refresh);
      },
    };
  }, [call, read]);
  return useSyncExternalStore(store.subscribe, store.get, store.get);
}

/** A ref for the element that plays a track. */
export function useAttachment(call: Call, track?: Attachable): (element: HTMLMediaElement | null) => void {
  const [element, setElement] = useState<HTMLMediaElement | null>(null);
  useEffect(() => (element && track ? call.attach(track, element) : undefined), [call, element, track]);
  return setElement;
}
