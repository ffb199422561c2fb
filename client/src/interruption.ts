import { isMobile } from "./platform.js";

/** How long a phone gets to unmute a device by itself, once the page is visible again. */
const UNMUTE_MS = 1000;

interface Hooks {
  interrupted(interrupted: boolean): void;
  ended(): void;
  /** Opens the device again. Absent for a screen and for a stream of the application. */
  reopen?(): void;
}

/** Reports what the system does to a captured track, until `signal` aborts. Returns whether it is muted already. */
export function watchInterruptions(track: MediaStreamTrack, signal: AbortSignal, { interrupted, ended, reopen }: Hooks): boolean {
  const onPhone = reopen && isMobile();
  let mutedAt: number | undefined;
  const setMuted = (muted: boolean) => {
    mutedAt = muted ? performance.now() : undefined;
    interrupted(muted);
  };
  // Phones take devices from a page in the background.
  track.onended = () => signal.aborted || (onPhone && document.hidden ? setMuted(true) : ended());
  // Chromium also mutes screens and generated video, whenever their content does not change.
  if (track.kind === "video" && !reopen) return false;
  if (track.muted) mutedAt = performance.now();
  track.addEventListener("mute", () => setMuted(true), { signal });
  track.addEventListener("unmute", () => setMuted(false), { signal });
  if (onPhone) {
    let hiddenAt = document.hidden ? 0 : Infinity;
    // A mute that began while the page was visible may be the user's decision, so it stays.
    const recover = () => !signal.aborted && !document.hidden && (mutedAt ?? -Infinity) > hiddenAt - UNMUTE_MS && reopen();
    const follow = () => {
      if (document.hidden) hiddenAt = performance.now();
      else setTimeout(recover, UNMUTE_MS);
    };
    document.addEventListener("visibilitychange", follow, { signal });
  }
  return track.muted;
}
