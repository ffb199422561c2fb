type Listener = (...args: never[]) => void;
type Subscription = { listener: Listener; once: boolean };

/** Events with the methods of Node's EventEmitter, which applications of the published SDK use. */
export class Emitter<Events extends { [E in keyof Events]: Listener }> {
  private readonly subscriptions = new Map<keyof Events, Subscription[]>();
  private maxListeners = Infinity;

  on<E extends keyof Events>(event: E, listener: Events[E]): this {
    return this.setSubscriptions(event, [...this.subscriptionsOf(event), { listener, once: false }]);
  }

  once<E extends keyof Events>(event: E, listener: Events[E]): this {
    return this.setSubscriptions(event, [...this.subscriptionsOf(event), { listener, once: true }]);
  }

  off<E extends keyof Events>(event: E, listener: Events[E]): this {
    return this.drop(
      event,
      this.subscriptionsOf(event).find((s) => s.listener === listener),
    );
  }

  /** A listener that throws is reported to the page. It stops neither the others nor the call. */
  emit<E extends keyof Events>(event: E, ...args: Parameters<Events[E]>): boolean {
    const subscriptions = this.subscriptionsOf(event);
    for (const subscription of subscriptions) {
      if (subscription.once) this.drop(event, subscription);
      try {
        Reflect.apply(subscription.listener, this, args);
      } catch (error) {
        reportError(error);
      }
    }
    return subscriptions.length > 0;
  }

  addListener<E extends keyof Events>(event: E, listener: Events[E]): this {
    return this.on(event, listener);
  }

  removeListener<E extends keyof Events>(event: E, listener: Events[E]): this {
    return this.off(event, listener);
  }

  prependListener<E extends keyof Events>(event: E, listener: Events[E]): this {
    return this.setSubscriptions(event, [{ listener, once: false }, ...this.subscriptionsOf(event)]);
  }

  prependOnceListener<E extends keyof Events>(event: E, listener: Events[E]): this {
    return this.setSubscriptions(event, [{ listener, once: true }, ...this.subscriptionsOf(event)]);
  }

  removeAllListeners(event?: keyof Events): this {
    if (event !== undefined) return this.setSubscriptions(event, []);
    this.subscriptions.clear();
    return this;
  }

  listeners<E extends keyof Events>(event: E): Events[E][] {
    return this.subscriptionsOf(event).map((s) => s.listener as Events[E]);
  }

  rawListeners<E extends keyof Events>(event: E): Events[E][] {
    return this.listeners(event);
  }

  listenerCount(event: keyof Events): number {
    return this.subscriptionsOf(event).length;
  }

  eventNames(): (keyof Events)[] {
    return [...this.subscriptions.keys()].filter((event) => this.listenerCount(event));
  }

  /** Node warns above this number; we don't. */
  setMaxListeners(count: number): this {
    this.maxListeners = count;
    return this;
  }

  getMaxListeners(): number {
    return this.maxListeners;
  }

  private subscriptionsOf(event: keyof Events): Subscription[] {
    return this.subscriptions.get(event) ?? [];
  }

  // Lists are replaced, never changed: a listener may subscribe while an event is emitted.
  private setSubscriptions(event: keyof Events, list: Subscription[]): this {
    this.subscriptions.set(event, list);
    return this;
  }

  private drop(event: keyof Events, subscription?: Subscription): this {
    return this.setSubscriptions(
      event,
      this.subscriptionsOf(event).filter((s) => s !== subscription),
    );
  }
}
