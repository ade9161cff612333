// Messages that the memory store keeps, and the memory accounting of sessions. Sizes are estimates that include the
// objects around a payload, so that empty messages are bounded too.

import type { Message, StoreLimits } from './store.ts';

/** One copy of a message, shared by all queues that hold it. */
export interface SharedMessage {
  readonly message: Message;
  readonly bytes: number;
  /** The position among all messages of the store. */
  readonly sequence: number;
  /** The number of queues that hold it. */
  holders: number;
}

const MESSAGE_BYTES = 320;
const PROPERTY_BYTES = 120;
export const ENTRY_BYTES = 100;

export class MemoryAccount {
  limits: StoreLimits;
  /** Each message counts once, however many queues hold it. */
  queuedBytes = 0;
  queuedMessages = 0;
  /** Client ids, subscriptions, wills, and the identifiers of QoS 2 messages. */
  stateBytes = 0;

  constructor(limits: StoreLimits) {
    this.limits = limits;
  }

  /** Whether `bytes` more keep the total within `share`, which is a fraction of `maxSessionBytes` (budget.ts). */
  admits(share: number, bytes: number): boolean {
    return this.queuedBytes + this.stateBytes + bytes <= this.limits.maxSessionBytes * share;
  }

  hold(kept: SharedMessage): void {
    this.queuedMessages++;
    this.queuedBytes += ENTRY_BYTES + (kept.holders++ === 0 ? kept.bytes : 0);
  }

  release(kept: SharedMessage): void {
    this.queuedMessages--;
    this.queuedBytes -= ENTRY_BYTES + (--kept.holders === 0 ? kept.bytes : 0);
  }
}

export function keep(message: Message, sequence: number): SharedMessage {
  return { message: copyOf(message), bytes: bytesOf(message), sequence, holders: 0 };
}

export function copyOf(message: Message): Message {
  const { topic, qos, retain, expiresAt } = message;
  let { properties } = message;
  if (properties?.correlationData) properties = { ...properties, correlationData: owned(properties.correlationData) };
  return { topic, payload: owned(message.payload), qos, retain, expiresAt, properties };
}

export function bytesOf({ topic, payload, properties }: Message): number {
  let bytes = MESSAGE_BYTES + topic.length + payload.length;
  if (!properties) return bytes;
  const { contentType, responseTopic, correlationData, userProperties = [] } = properties;
  bytes += PROPERTY_BYTES + (contentType?.length ?? 0) + (responseTopic?.length ?? 0) + (correlationData?.length ?? 0);
  for (const [name, value] of userProperties) bytes += PROPERTY_BYTES + name.length + value.length;
  return bytes;
}

export function hasExpired({ expiresAt }: Message, now: number): boolean {
  return expiresAt !== undefined && expiresAt <= now;
}

/** A view would keep a whole chunk of the socket alive, and `Buffer.from` a whole slab of Node's pool. */
function owned(bytes: Buffer): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}
