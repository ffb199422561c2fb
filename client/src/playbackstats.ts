import type { Untyped } from "./types.js";

/** What the meter needs of a remote track. */
export interface Played {
  trackId: string;
  track: MediaStreamTrack | null;
  mutedBy?: string;
  source?: string;
}

const TICK_MS = 1000;
const REPORT_TICKS = 5; // getStats is slow in large rooms
// The browser records a gap when it ends, which is after the track has resumed.
const RESUME_MS = 2000;
const SAMPLES_PER_MS = 48;

let usedGcm = false;

/** Whether this browser has been seen to use AES-GCM. The server may then offer no other cipher. */
export const hasUsedGcm = (): boolean => usedGcm;

/** Measures concealed audio and frozen video for the call report; docs/reference/reports.md defines both. */
export class PlaybackMeter {
  private readonly totals = { audioMs: 0, concealedMs: 0, videoMs: 0, frozenMs: 0 };
  private readonly paused = new Set<string>();
  private readonly idleAt = new WeakMap<Played, number>();
  private previous = new Map<string, { stats: Untyped; countedMs: number }>();
  private sampledAt = performance.now();

  constructor(
    connection: RTCPeerConnection,
    private readonly tracks: () => Played[],
    send: (stats: object) => void,
  ) {
    let ticks = 0;
    const closed = () => connection.signalingState === "closed";
    const timer = setInterval(async () => {
      if (closed()) return clearInterval(timer);
      for (const t of tracks()) if (t.mutedBy || this.paused.has(t.trackId)) this.idleAt.set(t, performance.now());
      if (++ticks % REPORT_TICKS !== 2) return;
      const stats = await connection.getStats().catch(() => undefined);
      if (stats && !closed()) send(this.measure(stats));
    }, TICK_MS);
  }

  /** A video that we have paused is not frozen. */
  setPaused(trackId: string, paused: boolean): void {
    if (paused) this.paused.add(trackId);
    else if (this.paused.delete(trackId)) this.noteIdle(trackId);
  }

  /** The track has been muted or unmuted just now. */
  noteIdle(trackId: string): void {
    for (const t of this.tracks()) if (t.trackId === trackId) this.idleAt.set(t, performance.now());
  }

  private measure(report: RTCStatsReport): object {
    const { totals, previous, sampledAt } = this;
    const tracks = new Map(this.tracks().map((t) => [t.track?.id, t]));
    const all: Untyped[] = [...report.values()];
    usedGcm ||= all.some((s) => s.srtpCipher?.endsWith("AES_128_GCM"));
    this.previous = new Map();
    this.sampledAt = performance.now();
    for (const stats of all.filter((s) => s.type === "inbound-rtp")) {
      const before = previous.get(stats.id);
      const entry = { stats, countedMs: 0 };
      this.previous.set(stats.id, entry);
      const track = tracks.get(stats.trackIdentifier);
      if (!track || (this.idleAt.get(track) ?? -Infinity) > sampledAt - RESUME_MS) continue;
      const growth = (field: string) => Math.max(0, (stats[field] ?? 0) - (before?.stats[field] ?? 0));
      if (stats.concealedSamples !== undefined) {
        totals.audioMs += growth("totalSamplesReceived") / SAMPLES_PER_MS;
        totals.concealedMs += Math.max(0, growth("concealedSamples") - growth("silentConcealedSamples")) / SAMPLES_PER_MS;
      }
      // A shared screen has no frames while it does not change.
      if (stats.totalFreezesDuration === undefined || !before?.stats.framesDecoded || track.source === "screen") continue;
      const elapsed = growth("timestamp");
      totals.videoMs += elapsed;
      if (growth("framesDecoded")) {
        totals.frozenMs += Math.max(0, 1000 * (growth("totalFreezesDuration") + growth("totalPausesDuration")) - before.countedMs);
      } else {
        // The freeze may never end, so it counts now and not again.
        totals.frozenMs += elapsed;
        entry.countedMs = before.countedMs + elapsed;
      }
    }
    // Firefox marks the pair, Chromium names it in the transport.
    const pair = report.get(all.find((s) => s.type === "transport")?.selectedCandidatePairId) ?? all.find((s) => s.selected);
    const roundTrip = pair?.currentRoundTripTime;
    return {
      audioMs: Math.round(totals.audioMs),
      concealedMs: Math.round(Math.min(totals.concealedMs, totals.audioMs)),
      videoMs: Math.round(totals.videoMs),
      frozenMs: Math.round(Math.min(totals.frozenMs, totals.videoMs)),
      roundTripMs: roundTrip === undefined ? undefined : Math.min(Math.round(roundTrip * 1000), 60_000),
      userAgent: globalThis.navigator?.userAgent?.replace(/[^ -~]/g, "").slice(0, 256),
    };
  }
}
