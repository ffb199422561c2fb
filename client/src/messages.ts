import { FjordError } from "./errors.js";
import type { MessageFailure, Send } from "./protocol.js";
import type { SavedMessageCursor, SentMessage } from "./types.js";

const MAX_BYTES = 16 << 10;

const failures = {
  "not-permitted": "This peer may not send messages.",
  "message-too-large": "The message is too large.",
  "too-many-messages": "Messages are sent too fast.",
  "no-such-peer": "The receiver is not in the call.",
  "not-connected": "There is no connection; the message may not have arrived.",
};

export const messageError = (code: keyof typeof failures): FjordError =>
  new FjordError(code, failures[code], undefined, code === "not-permitted" ? { reason: "messages" } : {});

/** Messages that wait for the server's result. */
export class Outbox {
  private readonly waiting = new Map<number, (error?: FjordError, order?: number) => void>();
  private lastRef = 0;

  constructor(private readonly send: Send) {}

  post(message: unknown, to?: string): Promise<SentMessage> {
    return new Promise((resolve, reject) => {
      // The server would close the socket on a very large one.
      if (new Blob([JSON.stringify(message)]).size > MAX_BYTES) throw messageError("message-too-large");
      this.waiting.set(++this.lastRef, (error, order) => (error ? reject(error) : resolve({ order })));
      this.send("sendMessage", { ref: this.lastRef, to, message });
    });
  }

  settle(ref: number, failure?: MessageFailure | "not-connected", order?: number): void {
    this.waiting.get(ref)?.(failure && messageError(failure), order);
    this.waiting.delete(ref);
  }

  failAll(): void {
    for (const ref of this.waiting.keys()) this.settle(ref, "not-connected");
  }
}

const MAX_STREAMS = 64;

/** The wall clock also runs through a reload, and while the device sleeps. */
const elapsedMs = (since: number): number => Math.min(Math.max(0, Math.floor(Date.now() - since)), 2 ** 31);

/** Which messages have arrived, so that the server sends the others after a rejoin. */
export class MessageCursor {
  private last = new Map<number, number>();
  private since?: number;
  private heard?: number;

  /** Begins a call, or continues an earlier one. */
  start(saved?: SavedMessageCursor): void {
    this.since = saved?.since ?? Date.now();
    this.heard = saved?.heard;
    this.last = new Map(saved?.last);
  }

  /** Events arrive in order, so any event of a session shows that no earlier message is under way. */
  noteEvent(): void {
    this.heard = Date.now();
  }

  save(): SavedMessageCursor | undefined {
    const { since, heard } = this;
    return since === undefined || heard === undefined ? undefined : { since, heard, last: [...this.last] };
  }

  note(position?: [stream: number, number: number]): void {
    if (!position) return;
    this.last.delete(position[0]);
    this.last.set(...position);
    for (const stream of this.last.keys()) if (this.last.size > MAX_STREAMS) this.last.delete(stream);
  }

  /** Undefined where the application owns the websocket, and so only the server knows when the call began. */
  toJSON(): object | undefined {
    if (this.since === undefined) return undefined;
    const awayMs = this.heard === undefined ? undefined : elapsedMs(this.heard);
    return { sinceMs: elapsedMs(this.since), awayMs, last: [...this.last] };
  }
}
