import { isFirefox } from "./platform.js";
import type { TrackSource } from "./types.js";

export const AUTH_ERROR_REASONS = [
  "missing token",
  "invalid token",
  "expired token",
  "room not found",
  "peer not found",
  "peer already connected",
] as const;
export type AuthErrorReason = (typeof AUTH_ERROR_REASONS)[number];

export const isAuthError = (reason: string): reason is AuthErrorReason => (AUTH_ERROR_REASONS as readonly string[]).includes(reason);

const remedies = {
  "no-https": "Open this page over HTTPS, or on localhost.",
  "device-denied": "Allow it beside the address bar, or in the system's privacy settings.",
  "device-missing": "Plug one in, or choose another.",
  "device-busy": "Close other programs that use it.",
  unsupported: "Use another browser or device.",
  "processor-failed": "Set another processor, or none, and start the device again.",
  "bad-url": "Pass the peer_websocket_url that came with the token.",
  unreachable: "Check the address and the network, and that the server's FJ_CHECK_ORIGIN allows this page.",
  "blocked-by-csp": "Add it to connect-src.",
  "bad-token": "Get a new peer token from your backend.",
  "bad-join-token": "Correct the token that your backend signs.",
  "room-full": "Try again when a participant has left.",
  "project-limit": "Try again later.",
  "room-locked": "",
  "entry-denied": "",
  "already-connected": "Close the other tab, or get a token for another peer.",
  "room-ended": "",
  removed: "",
  refused: "Change the metadata and join again.",
  "media-blocked": "Open that port, or set FJ_WEBRTC_TURN_TCP_PORT for networks that block UDP.",
  "media-address": "FJ_WEBRTC_TURN_IP must be an address of the server that you can reach.",
  "firefox-loopback": "Set media.peerconnection.ice.loopback to true in about:config, or use another browser.",
  "track-encrypted": "Join with one of LiveKit's SDKs and the key, or publish without encryption.",
  "codec-missing": "Use another browser, or create the room with the videoCodec vp8.",
  "track-refused": "Check the room's videoCodec and the peer's enableSimulcast.",
  "not-permitted": "Ask the host for permission.",
  "not-connected": "Try again when the client is connected.",
  "no-such-track": "Use an id that addTrack or an event gave you.",
  "no-such-peer": "",
  "message-too-large": "Send at most 16 KiB of JSON.",
  "too-many-messages": "Send at most 64 messages and 128 KiB a second.",
};

export type ErrorCode = keyof typeof remedies;

/** Tells apart the errors that share a code. */
export type ErrorReason =
  | "meeting-ended" // removed
  | "other-device"
  | "disconnected" // device-missing
  | "speaker"
  | "no-webrtc" // unsupported
  | "no-devices"
  | "no-screen-share"
  | "no-speaker-choice"
  | "messages"; // not-permitted

/** `message` says what has happened and `remedy` what helps, if anything does. Branch on `code`, and then on `reason`. */
export class FjordError extends Error {
  override readonly name = "FjordError";
  readonly remedy: string;
  declare readonly reason?: ErrorReason;
  /** The device that the error is about. */
  declare readonly source?: TrackSource;
  /** The text that your backend has given for a removal. */
  declare readonly detail?: string;

  constructor(
    readonly code: ErrorCode,
    message: string,
    cause?: unknown,
    facts: Pick<FjordError, "reason" | "source" | "detail"> = {},
  ) {
    super(message, { cause });
    this.remedy = remedies[code];
    Object.assign(this, facts);
  }

  override toString(): string {
    return `${this.message} ${this.remedy}`.trim();
  }
}

/** The texts of the server's own removals; see package admit. */
const removals = new Map<string, ErrorReason>([
  ["the host has ended the call", "meeting-ended"],
  ["joined on another device", "other-device"],
]);

function removalError(closeReason: string, text?: string): FjordError {
  if (text === undefined) return new FjordError("removed", "You were removed from this call.", closeReason);
  const reason = removals.get(text);
  return new FjordError("removed", `You were removed from this call: ${text}`, closeReason, reason ? { reason } : { detail: text });
}

/** The meaning of a websocket's close reason; undefined if another attempt may succeed. */
export function closeError(reason: string): FjordError | undefined {
  const removed = /^Peer removed(?:: (.*))?$/s.exec(reason);
  if (removed) return removalError(reason, removed[1]);
  if (reason === "Room stopped" || reason === "room not found") return new FjordError("room-ended", "This call has ended.", reason);
  if (reason === "peer already connected") return new FjordError("already-connected", "This peer is connected elsewhere.", reason);
  if (reason === "room is full") return new FjordError("room-full", "This call is full.", reason);
  if (reason.startsWith("the project has reached "))
    return new FjordError("project-limit", `The server does not let us in: ${reason}.`, reason);
  if (reason === "room is locked") return new FjordError("room-locked", "The host has locked this call.", reason);
  if (reason === "entry denied") return new FjordError("entry-denied", "The host has not let you in.", reason);
  if (reason.startsWith("invalid token: ")) return new FjordError("bad-join-token", `The server does not let us in: ${reason}.`, reason);
  return isAuthError(reason) ? new FjordError("bad-token", `The server does not let us in: ${reason}.`, reason) : undefined;
}

/** The meaning of what getUserMedia or getDisplayMedia has thrown. */
export function deviceError(error: unknown, source: TrackSource): FjordError {
  if (error instanceof FjordError) return Object.assign(error, { source });
  switch ((error as Error).name) {
    case "NotAllowedError":
    case "SecurityError":
      return new FjordError("device-denied", `The browser does not let this page use the ${source}.`, error, { source });
    case "NotFoundError":
    case "OverconstrainedError":
      return new FjordError("device-missing", `No matching ${source} was found.`, error, { source });
    case "NotReadableError":
    case "AbortError":
      return new FjordError("device-busy", `The ${source} does not start.`, error, { source });
  }
  return new FjordError("unsupported", `The ${source} cannot be used: ${(error as Error).message}.`, error, { source });
}

export function noMediaError({ serverAddr, serverPort }: { serverAddr: string; serverPort: number }): FjordError {
  const loopback = (host: string) => /^(localhost$|127\.|\[::1\])/.test(host);
  const code = loopback(serverAddr) && !loopback(location.hostname) ? "media-address" : "media-blocked";
  if (code === "media-blocked" && loopback(serverAddr) && isFirefox()) {
    return new FjordError("firefox-loopback", `No media arrives: by default, Firefox sends none to a server on ${serverAddr}.`);
  }
  return new FjordError(code, `No media arrives: is UDP port ${serverPort} of ${serverAddr} open?`);
}
