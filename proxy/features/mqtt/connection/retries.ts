// Resends unacknowledged messages on a live connection, for `retryInterval`. Only MQTT 3 allows that.

import type { Delivery } from '../store/store.ts';

export class Retries {
  /** In the order of sending. */
  readonly #unacknowledged = new Map<number, { readonly delivery: Delivery; readonly sentAt: number }>();

  sent(delivery: Delivery, now: number): void {
    this.#unacknowledged.set(delivery.packetId, { delivery, sentAt: now });
  }

  acknowledged(packetId: number): void {
    this.#unacknowledged.delete(packetId);
  }

  /** Removes the oldest message if it was sent before `time`, and returns it as a duplicate. */
  takeOlderThan(time: number): Delivery | undefined {
    const [oldest] = this.#unacknowledged.values();
    if (!oldest || oldest.sentAt >= time) return undefined;
    this.#unacknowledged.delete(oldest.delivery.packetId);
    return { ...oldest.delivery, dup: true };
  }
}
