import { iceServer, type TurnServer } from "./protocol.js";

const ROUND_MS = 1000;
// Chromium lets a page have 500 RTCPeerConnections, closed ones included until they are collected.
const MAX_ROUNDS = 300;

/**
 * Notices when the server can be reached again, by asking its TURN ports. Websockets cannot be
 * tried this often: browsers delay them after repeated failures, and TCP backs off by itself.
 */
export class ReachabilityProbe {
  /** What the last round has shown. "offline": this device has not even an address. */
  result: "unknown" | "reachable" | "unreachable" | "offline" = "unknown";
  private connection?: RTCPeerConnection;
  private timer?: number;
  private rounds = 0;

  /** `returned` is called at the first answer after a round without one. */
  constructor(private readonly returned: () => void) {}

  /** Asks until the first answer. */
  start(servers: TurnServer[]): void {
    if (this.connection) return;
    if (!servers.length || this.rounds++ >= MAX_ROUNDS) {
      this.result = "unknown";
      return;
    }
    const connection = new RTCPeerConnection({ iceServers: servers.map(iceServer), bundlePolicy: "max-bundle" });
    this.connection = connection;
    let hasAddress = false;
    connection.onicecandidate = ({ candidate }) => {
      const [, , , , address, , , type] = candidate?.candidate.split(" ") ?? [];
      hasAddress ||= address !== undefined && !/^(127\.|::1$|fe80:)/i.test(address);
      if (type === "srflx" || type === "relay") this.answered();
    };
    // A refusal of credentials that have expired is an answer, too. Codes from 700 on are the browser's own.
    connection.onicecandidateerror = ({ errorCode }) => errorCode >= 400 && errorCode < 600 && this.answered();
    connection.createDataChannel("probe");
    connection.setLocalDescription().catch(() => {}); // closed meanwhile
    this.timer = setTimeout(() => {
      this.endRound(hasAddress ? "unreachable" : "offline");
      this.start(servers);
    }, ROUND_MS);
  }

  /** The outage is over. */
  reset(): void {
    this.endRound("unknown");
    this.rounds = 0;
  }

  private answered(): void {
    const before = this.result;
    this.endRound("reachable");
    if (before === "unreachable" || before === "offline") this.returned();
  }

  private endRound(result: ReachabilityProbe["result"]): void {
    clearTimeout(this.timer);
    this.connection?.close();
    this.connection = undefined;
    this.result = result;
  }
}
