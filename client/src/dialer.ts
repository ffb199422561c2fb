import { FjordError } from "./errors.js";

export const SOCKET_PATH = "/socket/peer/websocket";
const OPEN_TIMEOUT_MS = 10_000;
const DISMISS_MS = 1000; // short, because Firefox opens one websocket per host at a time
const NEXT_ADDRESS_MS = 2000; // instead, while there are addresses that have not been tried

/** The peer websocket of a server: takes `peer_websocket_url`, a host, or an http(s) or ws(s) address. */
export function socketUrl(address: string): string {
  const secure = location.protocol === "https:";
  try {
    const given = address.trim().replace(/^http(s?):\/\//i, "ws$1://");
    const url = new URL(given.includes("://") ? given : `${secure ? "wss" : "ws"}://${given}`);
    if (!/^wss?:$/.test(url.protocol)) throw new TypeError(`scheme ${url.protocol}`);
    const path = url.pathname.replace(/\/+$/, "");
    return url.origin + (path.endsWith("/websocket") ? path : path + SOCKET_PATH) + url.search;
  } catch (error) {
    throw new FjordError("bad-url", `${JSON.stringify(address)} is not the address of a server.`, error);
  }
}

/** Closes a websocket without hearing of it again. */
export function abandon(socket?: WebSocket, code?: number): void {
  if (!socket) return;
  socket.onopen = socket.onerror = socket.onclose = socket.onmessage = null;
  socket.close(code);
}

interface Hooks {
  /** The clock of the timeouts, in milliseconds. */
  now(): number;
  opened(socket: WebSocket, event: Event): void;
  error(event: Event): void;
  /** Without an event, the time has run out. */
  failed(event?: CloseEvent): void;
  forbidden(error: FjordError): void;
}

interface DialOptions {
  /** How long an open socket is held before it is handed over. */
  holdMs?: number;
  beforeHandover?: () => Promise<void>;
  /** Shortens the timeout, because the attempt may begin before the network carries packets. */
  newNetwork?: boolean;
}

/** Opens one websocket at a time, to the next address after each failure. */
export class Dialer {
  failures = 0;
  private failuresAtOpen = 0;
  private inUse = 0; // the value of `failures` for the socket that was handed over last
  private socket?: WebSocket;
  private timer?: number;
  private attempt?: AbortController;
  private readonly blocked = new Set<string>(); // by the page's Content-Security-Policy

  constructor(
    public urls: string[],
    private readonly hooks: Hooks,
  ) {}

  /** An attempt is planned or under way. */
  get busy(): boolean {
    return this.timer !== undefined;
  }

  get nextUrl(): string {
    return this.urls[this.failures % this.urls.length] ?? "";
  }

  /** Replaces what is planned or under way. */
  dial(delayMs: number, options: DialOptions = {}): void {
    this.cancel();
    this.timer = setTimeout(() => this.open(options), delayMs);
  }

  /** Makes the address after the one in use the next, unless an attempt is under way. */
  skipAddressInUse(): void {
    if (!this.busy) this.failures = this.inUse + 1;
  }

  /** Makes another node the next address, with the scheme and query of the last one. */
  prefer(host: string): void {
    const { protocol, search } = new URL(this.nextUrl);
    const url = socketUrl(`${protocol}//${host}${search}`);
    const others = this.urls.filter((other) => other !== url);
    others.splice(this.failures % (others.length + 1), 0, url);
    this.urls = others;
  }

  cancel(): void {
    clearTimeout(this.timer);
    this.attempt?.abort();
    abandon(this.socket);
    this.socket = this.timer = undefined;
  }

  /**
   * `cancel` for when the network works. A websocket that is opening may finish first: browsers log an
   * error for one that is closed earlier.
   */
  dismiss(): void {
    const { socket } = this;
    if (socket?.readyState === WebSocket.CONNECTING) {
      this.socket = undefined;
      socket.onerror = socket.onclose = null;
      socket.onopen = () => abandon(socket);
      setTimeout(() => abandon(socket), DISMISS_MS);
    }
    this.cancel();
  }

  private wait(ms: number, then: () => void): void {
    const due = this.hooks.now() + ms;
    this.timer = setTimeout(() => {
      const left = due - this.hooks.now();
      if (left > 1) this.wait(left, then);
      else then();
    }, ms);
  }

  private open({ holdMs = 0, beforeHandover, newNetwork }: DialOptions): void {
    const url = this.nextUrl;
    const fail = (event?: CloseEvent) => {
      this.cancel();
      this.failures++;
      this.hooks.failed(event);
    };
    const { origin } = new URL(url);
    const blockedByPolicy = () => {
      this.blocked.add(url);
      if (!this.urls.every((each) => this.blocked.has(each))) fail();
      else this.hooks.forbidden(new FjordError("blocked-by-csp", `The Content-Security-Policy of this page does not allow ${origin}.`));
    };
    try {
      this.socket = new WebSocket(url);
    } catch (error) {
      if ((error as Error).name === "NS_ERROR_CONTENT_BLOCKED") blockedByPolicy();
      else this.hooks.forbidden(new FjordError("bad-url", `The browser does not open ${url}; pages on HTTPS need wss.`, error));
      return;
    }
    const { socket } = this;
    const hasUntried = this.failures - this.failuresAtOpen < this.urls.length - 1;
    this.wait(hasUntried || newNetwork ? NEXT_ADDRESS_MS : OPEN_TIMEOUT_MS, fail);
    // Where Firefox throws, Chromium returns a websocket that never closes.
    this.attempt = new AbortController();
    const violated = ({ blockedURI, disposition }: SecurityPolicyViolationEvent) => {
      if (disposition === "enforce" && `${blockedURI}/`.startsWith(`${origin}/`)) blockedByPolicy();
    };
    addEventListener("securitypolicyviolation", violated, { signal: this.attempt.signal });
    socket.binaryType = "arraybuffer";
    socket.onerror = this.hooks.error;
    socket.onclose = fail;
    socket.onopen = (event) => {
      this.attempt?.abort();
      this.failuresAtOpen = this.failures;
      clearTimeout(this.timer);
      this.wait(holdMs, async () => {
        if (beforeHandover) await beforeHandover();
        if (this.socket !== socket) return; // it has cancelled the attempt
        this.socket = this.timer = undefined;
        this.inUse = this.failures;
        this.hooks.opened(socket, event);
      });
    };
  }
}
