const MAX_CHARACTERS = 1 << 20;

/** Counts the media events of one `connect`, and keeps ours until the server acknowledges them. */
export class EventLog {
  /** What the server calls this connection. Events are received from then on. */
  id?: string;
  received = 0;
  private readonly events: string[] = [];
  private dropped = 0; // how many came before events[0]
  private characters = 0;

  add(event: string): void {
    this.events.push(event);
    this.characters += event.length;
    while (this.characters > MAX_CHARACTERS) this.dropOldest();
  }

  acknowledge(count: number): void {
    while (this.dropped < count && this.events.length) this.dropOldest();
  }

  /** Our events after the first `count`, or undefined if some of them were dropped. */
  after(count: number): string[] | undefined {
    return count < this.dropped ? undefined : this.events.slice(count - this.dropped);
  }

  private dropOldest(): void {
    this.characters -= this.events.shift()?.length ?? 0;
    this.dropped++;
  }
}
