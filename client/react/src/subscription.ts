"use client";
import type { Call, SubscriptionTarget } from "@fjord-media/client";
import { useEffect } from "react";
import { useCallContext } from "./context.js";

// How many mounted hooks want each target.
const users = new WeakMap<Call, Map<string, number>>();

/** Subscribes to a track or a participant while the component is mounted. For use with the option `autoSubscribe`. */
export function useSubscription(target?: SubscriptionTarget | null): void {
  const call = useCallContext();
  const key = target ? JSON.stringify("trackId" in target ? { trackId: target.trackId } : { id: target.id }) : undefined;
  useEffect(() => {
    if (!key) return;
    const counts = users.get(call) ?? new Map<string, number>();
    users.set(call, counts.set(key, (counts.get(key) ?? 0) + 1));
    call.subscribe(JSON.parse(key));
    return () => {
      const left = (counts.get(key) ?? 1) - 1;
      if (left) return void counts.set(key, left);
      counts.delete(key);
      call.resetSubscription(JSON.parse(key));
    };
  }, [call, key]);
}
