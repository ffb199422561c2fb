export type ReconnectConfig = {
  /** Attempts in one outage. Default: no limit. */
  maxAttempts?: number;
  /** Milliseconds before the first attempt. Default: 0. */
  initialDelay?: number;
  /** Milliseconds that each pause is longer than the one before. Default: pauses double, up to 30 s. */
  delay?: number;
  /** Publish our tracks again, under the same ids. Default: true. */
  addTracksOnReconnect?: boolean;
  /** Fetches another token when the server refuses ours. Null ends the call; if it throws, it is asked again later. */
  renewToken?: () => Promise<{ token: string; url?: string | string[] } | null>;
};

export const MAX_PAUSE_MS = 30_000;

/** The milliseconds before an attempt of an outage, counted from 0. */
export function backoff({ initialDelay = 0, delay }: ReconnectConfig, attempt: number): number {
  if (delay !== undefined) return initialDelay + attempt * delay;
  // The random part keeps the clients of a server from coming back all at once.
  return initialDelay + Math.min(250 * (2 ** attempt - 1), MAX_PAUSE_MS) * (0.75 + Math.random() / 4);
}
