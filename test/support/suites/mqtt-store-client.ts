// A client of an MQTT store that stands in for a connection. It records what the store sends.

import { expect } from 'vitest';
import type {
  Delivery,
  EndReason,
  Message,
  OpenRequest,
  Receiver,
  Session,
  Store,
  Subscription,
} from '#proxy/features/mqtt/store/store.ts';

export function message(topic: string, text: string, rest: Partial<Message> = {}): Message {
  return { topic, payload: Buffer.from(text), qos: 1, retain: false, ...rest };
}

export class StoreClient implements Receiver {
  writable = true;
  maxPayload = Infinity;
  readonly deliveries: Delivery[] = [];
  readonly releases: number[] = [];
  ended: EndReason | undefined;
  session!: Session;

  /** The session is persistent unless the request says otherwise. */
  static async open(store: Store, clientId: string, request: Partial<OpenRequest> = {}): Promise<StoreClient> {
    const client = new StoreClient();
    const defaults = { clientId, cleanStart: false, expirySeconds: 600, receiveMaximum: 100 };
    const session = await store.open({ ...defaults, ...request }, client);
    if (typeof session === 'string') throw new Error(session);
    client.session = session;
    session.resume();
    return client;
  }

  send(delivery: Delivery): boolean {
    if (delivery.message.payload.length > this.maxPayload) return false;
    this.deliveries.push(delivery);
    return true;
  }

  sendRelease(packetId: number): void {
    this.releases.push(packetId);
  }

  end(reason: EndReason): void {
    this.ended = reason;
  }

  get texts(): string[] {
    return this.deliveries.map((delivery) => delivery.message.payload.toString());
  }

  async subscribe(filter: string, rest: Partial<Subscription> = {}): Promise<boolean> {
    const defaults = { filter, qos: 1, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
    const granted = await this.session.subscribe({ ...defaults, ...rest });
    this.session.resume();
    return granted;
  }

  /** Waits until the client has received exactly these payloads. */
  async gets(...texts: string[]): Promise<void> {
    await expect.poll(() => this.texts, { interval: 5, timeout: 10_000 }).toEqual(texts);
  }

  /** The packet identifier of the delivery at this position. */
  idOf(index: number): number {
    return this.deliveries[index]?.packetId ?? 0;
  }
}
