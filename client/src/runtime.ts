/**
 * The time during which the page has run. A timer may fire before the events that arrived while the
 * page was frozen or busy, so a deadline on the wall clock would blame the server or the network for that.
 */
export class RunTime {
  private total = performance.now();
  private tickedAt = this.total;

  /** `longestStep` is the most that counts between two ticks. */
  constructor(private readonly longestStep: number) {}

  tick(): void {
    this.total = this.now();
    this.tickedAt = performance.now();
  }

  now(): number {
    const step = performance.now() - this.tickedAt;
    // Browsers delay the timers of a hidden page, although it runs.
    return this.total + (globalThis.document?.hidden ? step : Math.min(step, this.longestStep));
  }
}
