type Setting = { volume: number; muted: boolean };
const PROPERTIES = ["volume", "muted"] as const;

/** The volumes of participants. An element plays one participant after another, so it cannot hold them. */
export class Volumes {
  private readonly standard: Setting = { volume: 1, muted: false };
  private readonly chosen = new Map<string | undefined, Partial<Setting>>();
  private readonly applied = new WeakMap<HTMLMediaElement, Setting & { peer?: string }>();

  of(peer?: string): Setting {
    return { ...this.standard, ...this.chosen.get(peer) };
  }

  set(peer: string, setting: Partial<Setting>): void {
    this.chosen.set(peer, { ...this.chosen.get(peer), ...setting });
  }

  /** Takes over what the page has set on the elements. The same change to all of them holds for everyone. */
  adopt(elements: HTMLMediaElement[]): void {
    for (const name of PROPERTIES) {
      const changed = elements.filter((element) => element[name] !== this.applied.get(element)?.[name]);
      const forAll = changed.length > 1 && elements.every((element) => element[name] === changed[0]?.[name]);
      if (forAll) for (const setting of this.chosen.values()) delete setting[name];
      for (const element of changed) {
        const peer = this.applied.get(element)?.peer;
        if (forAll) Object.assign(this.standard, { [name]: element[name] });
        else if (peer) this.set(peer, { [name]: element[name] });
      }
    }
  }

  apply(element: HTMLMediaElement, peer?: string): void {
    const { volume, muted } = this.of(peer);
    Object.assign(element, { volume, muted: muted || volume === 0 }); // iOS ignores the volume
    this.applied.set(element, { volume: element.volume, muted: element.muted, peer });
  }
}
