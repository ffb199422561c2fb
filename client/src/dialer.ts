import { FjordError } from "./errors.js";
import { isFirefox } from "./platform.js";
import type { TurnServer } from "./protocol.js";

export const SOCKET_PATH = "/socket/peer/websocket";
const OPEN_TIMEOUT_MS = 10_000;
const DISMISS_MS = 1000; // short, because Firefox opens one websocket per host at a time
const NEXT_ADDRESS_MS = 2000; // instead, while there are addresses that have not been tried
const HANG_MS = 500; // an attempt that is replaced earlier says nothing about its address
// Chromium connects one websocket to an address at a time, so a kept attempt blocks later ones. Behind a
// load balancer those can reach another node, so an attempt is kept only after this many timeouts.
const KEEP_AFTER_TIMEOUTS = 2;
// After this long without a websocket, an announced address may have a new tenant, who would receive the token.
const HOSTS_LIFE_MS = 120_000;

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

/** The same URL with a dot after its host, if that is a fully qualified DNS name. */
function withTrailingDot(url: string): string | undefined {
  const dotted = new URL(url);
  if (!/\.[a-z][a-z0-9-]*$/.test(dotted.hostname)) return undefined;
  dotted.hostname += ".";
  return dotted.href;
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
  /** Shortens the timeout, because the caller still has a websocket. */
  brief?: boolean;
}

/**
 * Opens one websocket at a time, to the next address after each failure.
 *
 * After a loss, the hosts that the node has announced come before each of the application's addresses. The application
 * did not name them, so their failures are not reported, and count neither as attempts nor for the backoff.
 *
 * A single name may have several IP addresses. Chromium caches their order, and tries the second only when
 * TCP gives up on the first. So after an attempt that hangs, the next adds a dot to the name, which
 * causes a new lookup. If attempts keep timing out, one stays open until the browser ends it.
 *
 * The dot helps only if the name server rotates its records, and the servers accept that name. Fjord's own
 * HTTPS does not, and neither does a Content-Security-Policy that lists only the plain name.
 */
export class Dialer {
  failures = 0;
  private failuresAtOpen = 0;
  private inUse = 0; // the value of `failures` for the socket that was handed over last
  private socket?: WebSocket;
  private timer?: number;
  private attempt?: AbortController;
  private readonly blocked = new Set<string>(); // URLs and hosts, by the page's Content-Security-Policy
  private options: DialOptions = {};
  private startedAt = 0; // of the attempt under way
  private everOpened = false;
  private dot: "off" | "on" | "refused" = "off";
  private timeouts = 0; // since a websocket last opened or failed by itself
  private kept?: WebSocket;
  private hosts: string[] = []; // never stored: the next tenant of an address would receive the token
  private deferred: string[] = []; // hosts that seem silent, and therefore wait for one attempt at `urls`
  private nextHost?: string; // undefined: one of `urls` is next
  private dialedHost?: string; // of the attempt under way
  private hostInUse?: string; // of the socket that was handed over last, unless that had one of `urls`
  private heardAt = Date.now(); // by the wall clock, which also runs while the device sleeps

  constructor(
    public urls: string[],
    private readonly hooks: Hooks,
  ) {}

  /** An attempt is planned or under way. */
  get busy(): boolean {
    return this.timer !== undefined;
  }

  /** The announced host of the socket that was handed over last, while the hosts last. */
  get announcedHost(): string | undefined {
    this.dropStaleHosts();
    return this.hostInUse;
  }

  get nextUrl(): string {
    this.dropStaleHosts();
    const url = this.urls[this.failures % this.urls.length] ?? "";
    return this.nextHost ? `wss://${this.nextHost}${SOCKET_PATH}${new URL(url).search}` : url;
  }

  /** A websocket has delivered a message, so its node's list is current. */
  heard(): void {
    this.heardAt = Date.now();
  }

  private dropStaleHosts(): void {
    if (Math.abs(Date.now() - this.heardAt) > HOSTS_LIFE_MS) this.dropHosts();
  }

  private dropHosts(): void {
    this.hosts = [];
    this.deferred = [];
    this.nextHost = this.hostInUse = undefined;
  }

  /** Replaces the announced hosts. */
  setHosts(hosts: string[]): void {
    this.hosts = hosts;
    this.deferred = [];
    if (!this.busy) this.nextHost = this.hostInUse;
  }

  /** Replaces the application's addresses. A new one may be that of another cluster, to which the hosts do not belong. */
  setUrls(urls: string[]): void {
    if (urls.some((url) => !this.urls.includes(url))) this.dropHosts();
    this.urls = urls;
  }

  /** The node in use has closed the websocket, so it runs. It is the next address, unless it takes no more clients. */
  closedByNode(takesClients: boolean): void {
    this.nextHost = takesClients ? this.hostInUse : this.hostAfter(this.hostInUse);
  }

  /** The first host follows any address that is not in the list, and none follows the last. */
  private hostAfter(host = ""): string | undefined {
    const later = this.hosts.slice(this.hosts.indexOf(host) + 1);
    return later.find((next) => !this.blocked.has(next) && !this.deferred.includes(next));
  }

  /** Replaces what is planned or under way. */
  dial(delayMs: number, options: DialOptions = {}): void {
    this.endAttempt();
    if (options.newNetwork) {
      this.dropKept();
      this.dot = "off";
    }
    this.options = options;
    this.timer = setTimeout(() => this.open(), delayMs);
  }

  /** Makes the address after the one in use the next, unless an attempt is under way. `silent` has the servers whose media have stopped. */
  skipAddressInUse(silent: TurnServer[] = []): void {
    if (this.busy) return;

    const isSilent = (host: string) => silent.some(({ serverAddr }) => serverAddr === host.replace(/:\d+$/, ""));
    this.deferred = this.hosts.filter((host) => isSilent(host) && !this.blocked.has(host));
    this.failures = this.inUse + 1;
    this.nextHost = this.hostAfter(this.hostInUse);
  }

  /** Makes another node the next address, with the scheme and query of the last one. */
  prefer(host: string): void {
    const announced = this.nextHost;
    this.nextHost = undefined;
    const { protocol, search } = new URL(this.nextUrl);
    const url = socketUrl(`${protocol}//${host}${search}`);

    // In a cluster with one name, the node can give only that name, which may lead to a silent machine.
    if (this.urls.includes(url)) this.nextHost = announced;

    const others = this.urls.filter((other) => other !== url);
    others.splice(this.failures % (others.length + 1), 0, url);
    this.urls = others;
  }

  cancel(): void {
    this.dropKept();
    this.dropAttempt();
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

  /** At the start of a call, an address that hangs is more likely a mistake than a silent machine. */
  private get hasOnlyOneName(): boolean {
    return this.everOpened && this.urls.every((url) => url === this.urls[0]);
  }

  private dropAttempt(): void {
    clearTimeout(this.timer);
    this.attempt?.abort();
    abandon(this.socket);
    this.socket = this.timer = undefined;
  }

  /** `dropAttempt` for one that another follows. */
  private endAttempt(): void {
    const hangs = this.socket?.readyState === WebSocket.CONNECTING && this.hooks.now() - this.startedAt >= HANG_MS;
    // Firefox tries a name's next address by itself.
    if (hangs && !this.dialedHost && this.dot !== "refused" && !isFirefox()) this.dot = this.dot === "on" ? "off" : "on";
    this.dropAttempt();
  }

  private fail(event?: CloseEvent): void {
    this.endAttempt();
    if (this.dialedHost) {
      this.nextHost = this.hostAfter(this.dialedHost);
      this.open();
      return;
    }

    this.deferred = [];
    this.nextHost = this.hostAfter();
    this.failures++;
    this.hooks.failed(event);
  }

  private timedOut(): void {
    const { socket } = this;
    if (socket && ++this.timeouts >= KEEP_AFTER_TIMEOUTS && !this.kept && this.hasOnlyOneName) {
      this.socket = undefined;
      this.kept = socket;
      socket.onerror = null;
      socket.onclose = () => this.dropKept();
      socket.onopen = (event) => {
        if (!this.busy) return this.dropKept();
        this.kept = undefined;
        this.dropAttempt();
        this.socket = socket;
        this.nextHost = this.dialedHost = undefined;
        this.opened(socket, event);
      };
    }
    this.fail();
  }

  private dropKept(): void {
    abandon(this.kept);
    this.kept = undefined;
    this.timeouts = 0;
  }

  private open(): void {
    this.dropStaleHosts();
    const host = this.nextHost;
    this.dialedHost = host;

    const dotted = this.dot === "on" && this.hasOnlyOneName ? withTrailingDot(this.nextUrl) : undefined;
    const url = dotted && !this.blocked.has(dotted) ? dotted : this.nextUrl;
    const refused = (event?: CloseEvent) => {
      if (!host) this.timeouts = 0;
      if (url !== dotted) return this.fail(event);
      // A proxy may not know the name with a dot. The application did not name it, so this is not its failure.
      this.dropAttempt();
      this.dot = "refused";
      this.open();
    };
    const { origin } = new URL(url);
    const blockedByPolicy = () => {
      this.blocked.add(host ?? url);
      if (!this.urls.every((each) => this.blocked.has(each))) refused();
      else this.hooks.forbidden(new FjordError("blocked-by-csp", `The Content-Security-Policy of this page does not allow ${origin}.`));
    };
    try {
      this.socket = new WebSocket(url);
    } catch (error) {
      if ((error as Error).name === "NS_ERROR_CONTENT_BLOCKED") blockedByPolicy();
      else if (host) this.fail();
      else this.hooks.forbidden(new FjordError("bad-url", `The browser does not open ${url}; pages on HTTPS need wss.`, error));
      return;
    }
    const { socket } = this;
    this.startedAt = this.hooks.now();
    const hasUntried = this.deferred.length > 0 || this.failures - this.failuresAtOpen < this.urls.length - 1;
    if (host || hasUntried || this.options.newNetwork || this.options.brief) this.wait(NEXT_ADDRESS_MS, () => this.fail());
    else this.wait(OPEN_TIMEOUT_MS, () => this.timedOut());
    // Where Firefox throws, Chromium returns a websocket that never closes.
    this.attempt = new AbortController();
    const violated = ({ blockedURI, disposition }: SecurityPolicyViolationEvent) => {
      if (disposition === "enforce" && `${blockedURI}/`.startsWith(`${origin}/`)) blockedByPolicy();
    };
    addEventListener("securitypolicyviolation", violated, { signal: this.attempt.signal });
    socket.binaryType = "arraybuffer";
    socket.onerror = host || url === dotted ? null : this.hooks.error;
    socket.onclose = refused;
    socket.onopen = (event) => this.opened(socket, event);
  }

  private opened(socket: WebSocket, event: Event): void {
    const { holdMs = 0, beforeHandover } = this.options;
    this.attempt?.abort();
    this.dropKept();
    this.everOpened = true;
    this.dot = socket.url === withTrailingDot(this.nextUrl) ? "on" : "off"; // the browser remembers that lookup
    this.failuresAtOpen = this.failures;
    socket.onerror = this.hooks.error;
    socket.onclose = (closed) => this.fail(closed);
    clearTimeout(this.timer);
    this.wait(holdMs, async () => {
      if (beforeHandover) await beforeHandover();
      if (this.socket !== socket) return; // it has cancelled the attempt
      this.socket = this.timer = undefined;
      this.inUse = this.failures;
      this.hostInUse = this.dialedHost;
      this.hooks.opened(socket, event);
    });
  }
}
