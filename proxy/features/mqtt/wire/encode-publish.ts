// Encodes PUBLISH once for all subscribers of a message. A store hands a message to its subscribers one after the
// other, so it is enough to remember the encodings of the latest message.

import { steadyNow } from '../store/steady-clock.ts';
import type { Delivery, Message } from '../store/store.ts';
import { header } from './codes.ts';
import { encodeSharedProperties, propertyId } from './properties.ts';

/** The packet is `head`, then its identifier and `tail` unless the QoS is 0, then a separate `payload`. */
export interface EncodedPublish {
  readonly size: number;
  readonly head: Buffer;
  readonly tail: Buffer | undefined;
  readonly payload: Buffer | undefined;
}

/** A larger payload is not copied. */
const maxInlinePayload = 4096;

export class PublishEncoder {
  #message: Message | undefined;
  #secondsLeft: number | undefined;
  #shared: Buffer | undefined;
  /** By version, QoS and retain flag. */
  #variants: (EncodedPublish | undefined)[] = [];

  encode(delivery: Delivery, version5: boolean): EncodedPublish {
    const { message } = delivery;
    const secondsLeft = message.expiresAt === undefined ? undefined : secondsUntil(message.expiresAt);
    if (message !== this.#message || secondsLeft !== this.#secondsLeft) {
      this.#message = message;
      this.#secondsLeft = secondsLeft;
      this.#shared = undefined;
      this.#variants = [];
    }
    if (delivery.dup || (version5 && delivery.identifiers)) return this.#build(delivery, version5);
    const variant = (delivery.retain ? 6 : 0) + delivery.qos * 2 + (version5 ? 1 : 0);
    return (this.#variants[variant] ??= this.#build(delivery, version5));
  }

  #build({ message, qos, retain, dup, identifiers }: Delivery, version5: boolean): EncodedPublish {
    const { topic, payload } = message;
    const secondsLeft = this.#secondsLeft;
    const shared =
      version5 && message.properties ? (this.#shared ??= encodeSharedProperties(message.properties)) : undefined;
    let propertyBytes = (shared?.length ?? 0) + (secondsLeft === undefined ? 0 : 5);
    if (identifiers) for (const identifier of identifiers) propertyBytes += 1 + varintBytes(identifier);
    const topicBytes = Buffer.byteLength(topic);
    const remaining =
      2 +
      topicBytes +
      (qos === 0 ? 0 : 2) +
      (version5 ? varintBytes(propertyBytes) + propertyBytes : 0) +
      payload.length;
    const size = 1 + varintBytes(remaining) + remaining;
    const inline = payload.length <= maxInlinePayload;

    const bytes = Buffer.allocUnsafe(inline ? size : size - payload.length);
    bytes[0] = header.publish | (dup ? 8 : 0) | (qos << 1) | (retain ? 1 : 0);
    let at = bytes.writeUInt16BE(topicBytes, writeVarint(bytes, remaining, 1));
    at += bytes.write(topic, at);
    const idAt = at;
    if (qos !== 0) at += 2;
    if (version5) {
      at = writeVarint(bytes, propertyBytes, at);
      if (secondsLeft !== undefined) {
        bytes[at] = propertyId.messageExpiryInterval;
        at = bytes.writeUInt32BE(Math.min(secondsLeft, 0xffff_ffff), at + 1);
      }
      for (const identifier of identifiers ?? []) {
        bytes[at] = propertyId.subscriptionIdentifier;
        at = writeVarint(bytes, identifier, at + 1);
      }
      if (shared) at += shared.copy(bytes, at);
    }
    if (inline) bytes.set(payload, at);
    return {
      size,
      head: qos === 0 ? bytes : bytes.subarray(0, idAt),
      tail: qos === 0 ? undefined : bytes.subarray(idAt + 2),
      payload: inline ? undefined : payload,
    };
  }
}

function varintBytes(value: number): number {
  if (value < 0x4000) return value < 0x80 ? 1 : 2;
  return value < 0x20_0000 ? 3 : 4;
}

function writeVarint(bytes: Buffer, value: number, from: number): number {
  let at = from;
  let rest = value;
  for (; rest > 0x7f; rest >>>= 7) bytes[at++] = (rest & 0x7f) | 0x80;
  bytes[at] = rest;
  return at + 1;
}

/** Proxies know the time of a shared store only to a few milliseconds, so rounding up could lengthen the interval. */
function secondsUntil(time: number): number {
  const seconds = (time - steadyNow()) / 1000;
  return seconds > 0 ? Math.max(1, Math.round(seconds)) : 0;
}
