import { abandon, Dialer, socketUrl } from "./dialer.js";
import type { Emitter } from "./emitter.js";
import type { WebRTCEndpoint } from "./endpoint.js";
import { closeError, FjordError, isAuthError, noMediaError } from "./errors.js";
import { EventLog } from "./eventlog.js";
import type { ConnectionState, SessionEvents } from "./events.js";
import { authFrame, mediaEventFrame, readFrame } from "./frames.js";
import { cancelLeaveReport, reportLeave } from "./leave.js";
import type { Liveness } from "./liveness.js";
import { isFirefox } from "./platform.js";
import { ReachabilityProbe } from "./probe.js";
import { deserialize, type ServerEvent, serialize, type TurnServer, uuid } from "./protocol.js";
import { backoff, MAX_PAUSE_MS, type ReconnectConfig } from "./reconnect.js";
import { type Rejoin, SESSION_LOST } from "./rejoin.js";
import { RunTime } from "./runtime.js";

export interface SessionOptions {
  urls: string[];
  token: string;
  reconnect: ReconnectConfig;
  /** Give up when no address opens at the start: that is more likely a mistake than an outage. */
  failFast: boolean;
}

interface Stall {
  since: number;
  /** The ICE restart that is to end it, and `Negotiation.busyMs` at its start. */
  restart?: { deadline: number; busyMs: number };
}

const CLOSE_RESTART = 1012;
const CLOSE_LOST = 4000; // the server reports a plain close as "left"
const TAKES_NO_CLIENTS = /^(Moved|Node not ready|Server restarts),/; // close reasons
const WAITING_RETRY_MS = 2000;
const TICK_MS = 200;
const PING_AFTER_MS = 5000;
const ANSWER_TIMEOUT_MS = 12_000; // above the 10 s that a server may hold an authentication
const OVERDUE_MS = 3000; // for a ping while media flow, and between the attempts that follow
const STALLED_TIMEOUT_MS = 2500; // from then on, joining anew is quicker than the old connection recovers
const SERVER_TIMEOUT_MS = 60_000;
const NO_MEDIA_MS = 8000;
const MOVE_MS = 5000; // from a step of a move; until then, the nodes need no help to restore the media
const BUSY_FACTOR = 3; // a browser that negotiates slowly is as slow to check the path, and to report packets
const HOLD_MS = 250; // for the old socket's answer, once a new one shows that the network works
const EARLY_HOLD_MS = 40; // for the next packet
const QUIET_RESUME_MS = 2000; // while media flow, a shorter wait for a websocket is not reported
// When the peer is "already connected" at first, the server may not have seen this page's last leave yet.
const ALREADY_CONNECTED_PAUSES_MS = [250, 500, 1000];

/**
 * Keeps an endpoint connected from `connect` to the end of the call.
 *
 * When the websocket is lost, media continue and the next one resumes: both ends resend the events
 * that the other has missed. When media stall, the websocket is pinged and a second one is opened.
 * If media come back, nothing has changed. If either socket answers, ICE is restarted. If that
 * fails, or the server does not resume, we join again.
 */
export class Session<P, T> {
  private socket?: WebSocket;
  private readonly clientId = uuid();
  private readonly clock = new RunTime(2 * TICK_MS);
  private readonly ticker = setInterval(() => this.tick(), TICK_MS);
  private readonly dialer: Dialer;
  private readonly networkReturned = () => {
    if (!this.stall && this.socket) return;
    // The browser may not be ready for the first attempt. The next must not wait for the backoff of the outage.
    this.attemptsAtReturn = this.attempts;
    this.dialer.dial(0, { holdMs: this.socket ? HOLD_MS : 0, beforeHandover: this.recheckStall, newNetwork: true });
  };
  /** A second websocket would end the media connection, which may have recovered since the last tick. */
  private readonly recheckStall = async () => {
    const liveness = this.endpoint.negotiation?.liveness;
    if (!liveness || !this.socket || this.resuming || !this.stall?.restart) return;
    await liveness.poll();
    if (this.stall && liveness.health() === "alive" && !liveness.missedPolls) this.recovered();
  };
  private readonly probe = new ReachabilityProbe(this.networkReturned);
  private turnServers: TurnServer[] = [];
  private state?: ConnectionState;
  private attempts = 0;
  private attemptsAtReturn = 0;
  private everJoined = false;
  private renewing = false;
  private readonly refusalPauses = [...ALREADY_CONNECTED_PAUSES_MS];
  private heardAt = 0;
  private askedAt?: number; // of the ping or authentication that waits for its answer
  private stall?: Stall;
  private pingedAt = 0;
  private checkedAt = 0;
  private movingUntil = 0;
  private log?: EventLog;
  /** From when a media connection is given up until the next join succeeds. */
  private rejoin?: Rejoin;
  /** From the loss of a websocket until the next one has resumed. Its events are emitted only if that fails. */
  private resuming?: { since: number; closed?: CloseEvent; opened?: Event; connect?: string };

  constructor(
    private readonly endpoint: WebRTCEndpoint<P, T>,
    private readonly events: Pick<Emitter<SessionEvents>, "emit">,
    private readonly options: SessionOptions,
  ) {
    this.dialer = new Dialer(options.urls, {
      now: () => this.clock.now(),
      opened: (socket, event) => this.adopt(socket, event),
      error: (event) => this.socket || this.resuming || events.emit("socketError", event),
      failed: (event) => (this.socket ? this.stall && this.retry() : this.closed(event)),
      forbidden: (error) => this.end(error),
    });
  }

  start(): void {
    cancelLeaveReport(this.options.token);
    addEventListener("online", this.networkReturned);
    this.endpoint.resumes = this.options.reconnect.maxAttempts !== 0;
    this.dialer.dial(0);
    this.setState("connecting", "Connecting…");
  }

  send(mediaEvent: string): void {
    this.log?.add(mediaEvent);
    if (!this.resuming) this.transmit(mediaEvent);
  }

  private transmit(mediaEvent: string): void {
    if (this.socket?.readyState === WebSocket.OPEN) this.socket.send(mediaEventFrame(mediaEvent));
  }

  /** The server has let the endpoint in. */
  joined(): void {
    if (!this.everJoined) this.recovered();
    this.everJoined = true;
    this.rejoin = undefined;
  }

  /** Ends the call. `leave` of the published SDK keeps the socket open. */
  end(error?: FjordError, keepSocket = false): void {
    if (!error && this.resuming && !this.socket && this.state?.status === "connected")
      reportLeave(this.dialer.nextUrl, this.options.token, this.clientId);
    if (!keepSocket || this.resuming) this.dropSocket(true);
    this.log = this.resuming = undefined;
    if (this.ended) return;
    clearInterval(this.ticker);
    removeEventListener("online", this.networkReturned);
    this.dialer.cancel();
    this.probe.reset();
    this.endpoint.cleanUp();
    this.setState("disconnected", error?.toString() ?? "You have left the call.", error);
  }

  get announcedHost(): string | undefined {
    return this.ended ? undefined : this.dialer.announcedHost;
  }

  private get ended(): boolean {
    return this.state?.status === "disconnected";
  }

  private adopt(socket: WebSocket, opened: Event): void {
    this.dropSocket();
    this.socket = socket;
    socket.onerror = (event) => this.canResume() || this.events.emit("socketError", event);
    socket.onclose = (event) => this.closed(event);
    socket.onmessage = ({ data }) => data instanceof ArrayBuffer && this.receive(data);
    this.askedAt = this.clock.now();
    socket.send(authFrame(this.options.token, this.clientId, this.endpoint.getLocalEndpoint().id));
    if (this.resuming && this.log) {
      const connect = this.endpoint.connectData();
      Object.assign(this.resuming, { opened, connect: JSON.stringify(connect) });
      this.transmit(
        serialize("ping", {
          resume: this.log.id,
          received: this.log.received,
          connect: { ...connect, fjordRejoin: SESSION_LOST, fjordMessages: this.endpoint.messageCursor },
        }),
      );
      return;
    }
    if (this.everJoined && !this.state?.error && !this.state?.waiting) this.setState("reconnecting", "Connection lost. Joining again…");
    this.events.emit("socketOpen", opened);
    // Servers read the next frame only once they have accepted the token, so this saves a round trip.
    this.sendConnect();
  }

  private dropSocket(leaving = false): void {
    if (!this.socket && !this.resuming) return;
    abandon(this.socket, leaving ? undefined : CLOSE_LOST);
    this.socket = this.askedAt = undefined;
    if (leaving) this.resuming = undefined;
    const now = this.clock.now();
    if (this.stall && now < this.movingUntil && now - this.stall.since < NO_MEDIA_MS) this.stall.restart = undefined;
    if (!leaving && this.canResume()) this.resuming ??= { since: now };
    else this.giveUp(this.whyNotResumable());
  }

  /** An ICE restart that has failed would fail on the next websocket too. */
  private canResume(): boolean {
    const state = this.endpoint.negotiation?.connection.connectionState ?? "new";
    return this.log?.id !== undefined && !this.stall?.restart && !["closed", "failed"].includes(state);
  }

  private whyNotResumable(): Rejoin {
    const { failure, connection } = this.endpoint.negotiation ?? {};
    if (failure) return { cause: "negotiation-failed", detail: failure };
    if (this.stall?.restart) return { cause: "media-failed", detail: "No media arrived after an ICE restart." };
    if (this.log?.id) return { cause: "media-failed", detail: `The state of the media connection is ${connection?.connectionState}.` };
    return { cause: "websocket-lost", detail: "This server does not resume sessions." };
  }

  /** Ends the media connection. The next `connect` begins another. */
  private giveUp(why: Rejoin): void {
    if (this.everJoined) this.rejoin ??= why;
    const closed = this.resuming?.closed;
    this.log = this.resuming = this.stall = undefined;
    this.movingUntil = 0;
    this.endpoint.suspend();
    if (closed) this.events.emit("socketClose", closed);
  }

  private receive(frame: ArrayBuffer): void {
    const { authenticated, mediaEvent, hosts } = readFrame(frame);
    this.dialer.heard();

    // The list belongs to a websocket, and a node without one sends none. It says nothing about the media node.
    if (authenticated) this.dialer.setHosts([]);
    if (hosts) {
      this.dialer.setHosts(hosts);
      return;
    }

    const event = mediaEvent ? deserialize(mediaEvent) : undefined;
    if (this.resuming && event?.type !== "pong") return;
    const roundTrip = this.clock.now() - ((this.resuming ? this.askedAt : this.stall?.since) ?? 0);
    this.heardAt = this.clock.now();
    this.askedAt = undefined;
    if (!this.stall) this.dialer.dismiss(); // that of checkEarly
    if (this.resuming && event?.type === "pong") this.resume(event.data);
    else if (event) this.deliver(event);
    if (authenticated) this.authenticated();
    if (this.stall && !this.stall.restart && this.socket) this.restartIce(this.stall, roundTrip);
  }

  private deliver(event: ServerEvent): void {
    if (this.log && event.type === "connected") this.log.id = event.data.resumeId;
    if (this.log?.id) this.log.received++;
    if (event.type === "pong") this.log?.acknowledge(event.data?.received ?? 0);
    this.endpoint.receive(event);
  }

  private resume({ resumed = false, received = 0 } = {}): void {
    const missed = this.log?.after(received);
    const { opened, connect } = this.resuming ?? {};
    if (resumed && missed) {
      this.resuming = undefined;
      for (const event of missed) this.transmit(event);
      if (this.endpoint.negotiation?.liveness.health() === "alive") this.recovered();
      return;
    }
    this.giveUp(SESSION_LOST);
    if (resumed || connect !== JSON.stringify(this.endpoint.connectData())) {
      this.closed(); // the server would ignore a connect on this websocket
      return;
    }
    if (!this.state?.error) this.setState("reconnecting", "Connection lost. Joining again…");
    if (opened) this.events.emit("socketOpen", opened);
    this.sendConnect();
    this.authenticated();
  }

  private restartIce(stall: Stall, roundTrip: number): void {
    stall.restart = { deadline: this.heardAt + Math.min(300 + 8 * roundTrip, NO_MEDIA_MS), busyMs: this.endpoint.negotiation?.busyMs ?? 0 };
    this.dialer.dismiss();
    this.attempts = Math.max(0, this.attempts - 1); // that one was not needed
    this.endpoint.negotiation?.restartIce();
    if (!this.state?.error) this.setState("reconnecting", "Connection lost. Looking for another path…");
  }

  private sendConnect(): void {
    if (this.ended) return;
    const { tracks, rawMetadata } = this.endpoint.getLocalEndpoint();
    if (this.everJoined && this.options.reconnect.addTracksOnReconnect === false) {
      for (const id of tracks.keys()) void this.endpoint.removeTrack(id);
    }
    this.endpoint.sendConnect(rawMetadata, this.rejoin);
    if (this.endpoint.resumes) this.log = new EventLog();
  }

  private authenticated(): void {
    if (this.ended) return;
    this.askedAt = this.heardAt; // `connected` is due
    const { rejoin } = this;
    this.events.emit("authSuccess");
    if (!rejoin) return;
    console.warn(`Fjord: joining again (${rejoin.cause}): ${rejoin.detail}`);
    this.events.emit("rejoining", { ...rejoin });
  }

  private closed(event?: CloseEvent): void {
    // Without a close frame the node is probably gone. A stall has moved on to the next address already.
    if (this.socket && event?.code === 1006 && this.everJoined && !this.stall) this.dialer.skipAddressInUse();
    if (this.socket && event && event.code !== 1006) this.dialer.closedByNode(!TAKES_NO_CLIENTS.test(event.reason));
    // A move has interrupted the ICE restart, which says nothing about the path to the new node.
    if (this.stall && event?.code === CLOSE_RESTART) this.stall.restart = undefined;
    this.dropSocket();
    const reason = event?.reason ?? "";
    if (reason === "waiting for the host") {
      this.options.failFast = false; // the address is right, so the wait outlasts a restart
      this.dialer.dial(WAITING_RETRY_MS);
      this.setState(this.everJoined ? "reconnecting" : "connecting", "Waiting for the host to let you in…", undefined, { waiting: true });
      return;
    }
    const movedTo = /^Moved, connect to (\S+)$/.exec(reason)?.[1];
    if (movedTo) this.dialer.prefer(movedTo);
    const pause = this.options.failFast && !this.everJoined && reason === "peer already connected" && this.refusalPauses.shift();
    if (pause) {
      this.dialer.dial(pause);
      return;
    }
    // After an outage, the peer that is "already connected" is our own dead socket.
    const error = this.everJoined && reason === "peer already connected" ? undefined : closeError(reason);
    if (error && isAuthError(reason)) this.events.emit("authError", reason);
    if (error?.code === "bad-join-token") this.events.emit("authError", "invalid token");
    if (this.resuming) this.resuming.closed = event ?? this.resuming.closed;
    else if (event) this.events.emit("socketClose", event);
    if (error && this.resuming) this.giveUp({ cause: "token-refused", detail: reason });
    if (!error) this.retry();
    else if (this.options.reconnect.renewToken && ["bad-token", "already-connected"].includes(error.code)) void this.renew(error);
    else this.end(error);
  }

  /** The backoff comes first, because the new token may be valid for less time than the backoff lasts. */
  private async renew(refusal: FjordError): Promise<void> {
    if (this.renewing) return;
    this.renewing = true;
    if (this.everJoined) this.setState("reconnecting", "Connection lost. Reconnecting…");
    try {
      const pause = this.nextPause();
      if (pause) await new Promise((resolve) => setTimeout(resolve, pause));
      if (this.ended || this.socket) return;
      const renewed = await this.options.reconnect.renewToken?.();
      if (!renewed) return this.end(refusal);
      this.options.token = renewed.token;
      if (renewed.url) this.dialer.setUrls([renewed.url].flat().map(socketUrl));
    } catch {
      // The backend may be as far away as the server was. The next refusal asks it again.
    } finally {
      this.renewing = false;
    }
    this.retry(true);
  }

  private retry(waited = false): void {
    if (this.ended) return;
    const { maxAttempts = Infinity } = this.options.reconnect;
    const { dialer } = this;
    if (this.attempts >= maxAttempts || (this.options.failFast && !this.everJoined && dialer.failures >= dialer.urls.length)) {
      if (!this.socket) this.end(new FjordError("unreachable", `There is no connection to ${dialer.urls[0]}.`));
      return;
    }
    const pause = this.nextPause();
    this.attempts++;
    // Each attempt without a network would delay the one that can succeed.
    const offline = this.probe.result === "offline";
    dialer.dial(waited ? 0 : offline ? MAX_PAUSE_MS : pause, { holdMs: this.socket ? HOLD_MS : 0, beforeHandover: this.recheckStall });
    this.probe.start(this.turnServers);
    if (this.everJoined && !this.socket && !this.resuming)
      this.setState("reconnecting", `Connection lost. ${offline ? "Waiting for a network" : "Reconnecting"}…`);
  }

  private nextPause(): number {
    return backoff(this.options.reconnect, Math.max(0, this.attempts - this.attemptsAtReturn));
  }

  private tick(): void {
    this.clock.tick();
    const now = this.clock.now();
    const { negotiation, joined } = this.endpoint;
    if (negotiation?.takeMoveProgress()) this.movingUntil = now + MOVE_MS;
    if (this.askedAt && now - this.askedAt > this.answerTimeout()) {
      this.closed(new CloseEvent("close", { code: 1006 }));
      return;
    }
    if (!joined) return;
    // Pings also carry the acknowledgements.
    if (now - (this.log?.id ? this.pingedAt : this.heardAt) > PING_AFTER_MS) this.ping();
    this.turnServers = negotiation?.turnServers ?? this.turnServers;
    void negotiation?.liveness.poll().then(() => this.checkEarly(negotiation.liveness));
    const health = negotiation?.liveness.health() ?? (this.endpoint.getLocalEndpoint().tracks.size ? "starting" : "alive");
    this.checkOverdue(now);
    if (this.resuming) this.awaitResume(now, this.resuming.since, health === "stalled" || health === "blocked");
    else if (health === "stalled" || health === "blocked") this.stalled(now, health === "blocked");
    else if (health === "alive" && !negotiation?.liveness.missedPolls && !this.replacing(now)) this.recovered();
  }

  /**
   * When packets stop and a ping gets no response, either our network or the node is gone. It is the
   * node if a second websocket opens and still no packet arrives. Firefox would delay the next
   * websockets for each one that fails, so there this is left to the stall.
   */
  private checkEarly(liveness: Liveness): void {
    if (this.resuming || this.stall || !this.canResume() || isFirefox()) return;
    if (liveness.missedPolls === 1) this.ping();
    if (liveness.missedPolls !== 2 || !this.askedAt || this.dialer.busy) return;
    this.dialer.skipAddressInUse(this.turnServers);
    const beforeHandover = async () => {
      await liveness.poll();
      if (!liveness.missedPolls) this.dialer.cancel();
    };
    this.dialer.dial(0, { holdMs: EARLY_HOLD_MS, beforeHandover });
  }

  /** Whether the websocket seems silent although media flow. A resume then loses nothing. */
  private replacing(now: number): boolean {
    if (this.askedAt === undefined || now - Math.max(this.askedAt, this.movingUntil) <= OVERDUE_MS) return false;
    return !this.resuming && !this.stall && this.canResume();
  }

  /** Opens a second websocket, which replaces the first unless that responds meanwhile. */
  private checkOverdue(now: number): void {
    if (!this.replacing(now) || this.dialer.busy || now - this.checkedAt < OVERDUE_MS) return;
    if (this.checkedAt < this.pingedAt) this.dialer.skipAddressInUse();
    this.checkedAt = now;
    this.dialer.dial(0, { holdMs: HOLD_MS, brief: true });
  }

  private awaitResume(now: number, since: number, stalled: boolean): void {
    if (stalled) this.stall ??= { since: now };
    if (this.stall || now - since > QUIET_RESUME_MS) {
      const offline = this.probe.result === "offline";
      if (!this.state?.error) this.setState("reconnecting", `Connection lost. ${offline ? "Waiting for a network" : "Reconnecting"}…`);
    }
    if (stalled && this.stall && !this.socket && now - this.stall.since > NO_MEDIA_MS)
      this.giveUp({ cause: "network-lost", detail: `No media and no websocket for ${NO_MEDIA_MS / 1000} s.` });
  }

  /** A client that may run out of attempts holds on to its socket for as long as the server does. */
  private answerTimeout(): number {
    if (Number.isFinite(this.options.reconnect.maxAttempts)) return SERVER_TIMEOUT_MS;
    return this.stall && !this.resuming ? STALLED_TIMEOUT_MS : ANSWER_TIMEOUT_MS;
  }

  private restartDeadline(): number | undefined {
    const restart = this.stall?.restart;
    if (!restart) return undefined;
    const busyMs = (this.endpoint.negotiation?.busyMs ?? restart.busyMs) - restart.busyMs;
    // The server begins no ICE restart during a move.
    const deadline = Math.max(restart.deadline, Math.min(this.movingUntil, restart.deadline + NO_MEDIA_MS));
    return deadline + Math.min(BUSY_FACTOR * busyMs, NO_MEDIA_MS);
  }

  private stalled(now: number, blocked: boolean): void {
    const overdue = now - (this.restartDeadline() ?? now);
    const { result } = this.probe;
    if (!this.stall) {
      this.stall = { since: now };
      this.ping();
      this.dialer.skipAddressInUse(this.turnServers); // the ping tests this address, so the second websocket tries the next
      this.retry();
      if (!blocked) this.setState("reconnecting", "Connection lost. Reconnecting…");
    } else if (!this.dialer.busy && overdue > (result === "reachable" ? 0 : result === "unknown" ? NO_MEDIA_MS : Infinity)) {
      this.retry();
    }
    const [server] = this.turnServers;
    if (server && (blocked || overdue > NO_MEDIA_MS)) {
      const error = noMediaError(server);
      this.setState("reconnecting", error.toString(), error);
    }
  }

  private recovered(): void {
    if (this.stall && this.endpoint.extended) this.send(serialize("pathRestored"));
    this.stall = undefined;
    this.attempts = this.attemptsAtReturn = 0;
    this.dialer.dismiss();
    this.probe.reset();
    const { unsupported } = this.endpoint;
    this.setState("connected", unsupported?.toString() ?? "Connected.", unsupported);
  }

  private ping(): void {
    if (this.askedAt || this.resuming || !this.endpoint.extended) return;
    this.askedAt = this.pingedAt = this.clock.now();
    this.send(serialize("ping", this.log?.id ? { received: this.log.received } : undefined));
  }

  private setState(status: ConnectionState["status"], text: string, error?: FjordError, more?: Partial<ConnectionState>): void {
    if (this.ended || (this.state?.status === status && this.state.text === text)) return;
    this.state = { status, text, error, ...more };
    this.events.emit("stateChanged", this.state);
  }
}
