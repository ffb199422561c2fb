/** "blocked" is a connection that has never worked, "stalled" one that has stopped. */
export type MediaHealth = "starting" | "blocked" | "alive" | "stalled";

const SILENCE_MS = 1200; // two of the server's heartbeats, and a little
// Time in which the page did not run is no proof of silence.
const SILENT_POLLS = 3;
const START_MS = 8000;
const STEADY_POLLS = 3; // heartbeats alone are too rare for so many polls in a row

/** Tells whether packets arrive, seconds before the browser's own connection state does. */
export class Liveness {
  private heardAt = performance.now();
  private silentPolls = 0;
  private heardPolls = 0; // in a row, before the silent ones
  private everConnected = false;
  private timestamps = "";
  private bytes?: Map<string, number>; // by candidate pair
  private polling = false;

  constructor(
    private readonly connection: RTCPeerConnection,
    private readonly heartbeats: boolean,
  ) {}

  health(): MediaHealth {
    const state = this.connection.connectionState;
    const silence = performance.now() - this.heardAt;
    if (state === "closed") return "stalled";
    if (!this.everConnected && state !== "connected") return silence > START_MS ? "blocked" : "starting";
    if (state === "failed" || state === "disconnected") return "stalled";
    return this.silentPolls >= SILENT_POLLS && silence > SILENCE_MS ? "stalled" : "alive";
  }

  /** The number of polls since a steady flow of packets has stopped. It is a hint, long before "stalled". */
  get missedPolls(): number {
    return this.heardPolls >= STEADY_POLLS ? this.silentPolls : 0;
  }

  /** To be called a few times a second. */
  async poll(): Promise<void> {
    if (this.polling || (!this.everConnected && this.connection.connectionState !== "connected")) return;
    this.polling = true;
    const heard = !this.everConnected || (await this.heard().catch(() => false));
    this.polling = false;
    this.everConnected = true;
    if (heard) this.heardPolls = this.silentPolls ? 1 : this.heardPolls + 1;
    this.silentPolls = heard ? 0 : this.silentPolls + 1;
    if (heard) this.heardAt = performance.now();
  }

  private async heard(): Promise<boolean> {
    const transceivers = this.connection.getTransceivers().filter((t) => t.currentDirection !== "inactive");
    if (!this.heartbeats || !transceivers.length) return true; // nothing to go by
    // getStats is slow in large rooms, so it is asked only when no track plays.
    const before = this.timestamps;
    this.timestamps = transceivers.flatMap((t) => t.receiver.getSynchronizationSources().map((s) => s.rtpTimestamp)).join();
    if (this.timestamps !== before && this.silentPolls === 0) {
      this.bytes = undefined;
      return true;
    }
    const earlier = this.bytes;
    this.bytes = new Map();
    for (const report of (await this.connection.getStats()).values()) {
      if (report.type === "candidate-pair") this.bytes.set(report.id, report.bytesReceived);
    }
    return earlier !== undefined && [...this.bytes].some(([id, count]) => count > (earlier.get(id) ?? 0));
  }
}
