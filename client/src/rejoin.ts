/** Why the client gave up a media connection. docs/operate/troubleshooting.md describes each cause. */
export type RejoinCause = "negotiation-failed" | "media-failed" | "network-lost" | "websocket-lost" | "session-lost" | "token-refused";

export interface Rejoin {
  cause: RejoinCause;
  /** For logs, such as the browser's error or the websocket's close reason. */
  detail: string;
}

export const SESSION_LOST: Rejoin = { cause: "session-lost", detail: "The server cannot resume the session." };
