import { abandon } from "./dialer.js";
import { authFrame } from "./frames.js";

const TIMEOUT_MS = 2000; // the server waits 4 s for a client whose media have stopped

const pending = new Map<string, WebSocket>(); // by token

/** Reports a leave that fell between two websockets: opens one more, and closes it once it is accepted. */
export function reportLeave(url: string, token: string, clientId: string): void {
  try {
    const socket = new WebSocket(url);
    const finish = () => pending.get(token) === socket && cancelLeaveReport(token);
    pending.set(token, socket);
    socket.onopen = () => socket.send(authFrame(token, clientId));
    socket.onmessage = finish;
    setTimeout(finish, TIMEOUT_MS);
  } catch {
    // The server then reports a lost connection.
  }
}

/** A new call with the same token must not find its peer already connected. */
export function cancelLeaveReport(token: string): void {
  abandon(pending.get(token));
  pending.delete(token);
}
