// The send queue of a connection. It collects references to shared encodings and joins them when its turn comes. It is
// deliberately small: while it is not `writable`, messages wait in the session, where they are bounded and counted.

import type { Writable } from 'node:stream';

import { containBug } from '#proxy/common/process/contain.ts';
import type { EncodedPublish } from '../wire/encode-publish.ts';
import type { TurnScheduler } from './turn-scheduler.ts';

/** A number stands for two bytes, so acknowledgements and packet identifiers allocate nothing. */
type Piece = Buffer | number;

const maxWeight = 256 * 1024;
/** Overhead of a piece in addition to its bytes. */
const pieceWeight = 32;
/** A long packet is written in parts, so that a slow link shows progress. */
const maxWriteBytes = 64 * 1024;
const maxUnreadReplies = 1024;

export class PacketWriter {
  /** When the client stopped reading pending data, according to `performance.now`. */
  blockedSince: number | undefined;
  readonly #stream: Writable;
  readonly #turns: TurnScheduler;
  readonly #owner: { onWritable(): void };
  #pieces: Piece[] | undefined;
  #weight = 0;
  #unreadReplies = 0;
  #scheduled = false;

  constructor(stream: Writable, scheduler: TurnScheduler, owner: { onWritable(): void }) {
    this.#stream = stream;
    this.#turns = scheduler;
    this.#owner = owner;
  }

  get writable(): boolean {
    return this.blockedSince === undefined && this.#weight < maxWeight;
  }

  /** The client keeps sending requests without reading the replies. Its connection must stop reading. */
  get overfull(): boolean {
    return this.#unreadReplies > maxUnreadReplies;
  }

  publish({ head, tail, payload }: EncodedPublish, packetId: number): void {
    this.#add(head);
    if (tail) {
      this.#add(packetId);
      this.#add(tail);
    }
    if (!payload) return;
    for (let at = 0; at < payload.length; at += maxWriteBytes) this.#add(payload.subarray(at, at + maxWriteBytes));
  }

  reply(packet: Piece): void {
    if (this.blockedSince !== undefined) this.#unreadReplies++;
    this.#add(packet);
  }

  /** PUBACK, PUBREC, PUBREL or PUBCOMP. Success needs no reason code (3.4.2.1). */
  acknowledge(header: number, packetId: number, reasonCode: number): void {
    this.reply((header << 8) | (reasonCode === 0 ? 2 : 4));
    this.#add(packetId);
    if (reasonCode !== 0) this.#add(reasonCode << 8);
  }

  flush(): void {
    this.#scheduled = false;
    if (this.blockedSince !== undefined) return;
    const wasFull = !this.writable;
    try {
      if (!this.#write(false)) this.#block();
      else if (wasFull) this.#owner.onWritable();
    } catch (error) {
      containBug({ work: 'connection' }, error);
      this.#stream.destroy();
    }
  }

  /** Hands everything to the stream and ends it. */
  end(): void {
    this.#write(true);
    if (this.#stream.writable) this.#stream.end();
  }

  #add(piece: Piece): void {
    if (this.#pieces) this.#pieces.push(piece);
    else this.#pieces = [piece];
    this.#weight += pieceWeight + sizeOf(piece);
    if (this.#scheduled || this.blockedSince !== undefined) return;
    this.#scheduled = true;
    this.#turns.writeLater(this);
  }

  #block(): void {
    this.blockedSince = performance.now();
    this.#stream.once('drain', () => {
      this.blockedSince = undefined;
      this.#unreadReplies = 0;
      // Continue in the next turn, because a stream may drain immediately and this would then never yield.
      this.#weight = maxWeight;
      this.#scheduled = true;
      this.#turns.writeLater(this);
    });
  }

  /** Returns false if the stream is congested. */
  #write(all: boolean): boolean {
    const stream = this.#stream;
    const pieces = this.#pieces ?? [];
    this.#pieces = undefined;
    this.#weight = 0;
    let flowing = true;
    let from = 0;
    while (from < pieces.length && stream.writable && (flowing || all)) {
      let to = from;
      let size = 0;
      while (to < pieces.length && size < maxWriteBytes) size += sizeOf(pieces[to++] ?? 0);
      // A small buffer that waits in the stream would keep a whole block of Node's pool alive.
      const waits = stream.writableLength > 0;
      const only = to === from + 1 && !waits ? pieces[from] : undefined;
      flowing = stream.write(
        typeof only === 'object'
          ? only
          : join(pieces, from, waits ? Buffer.allocUnsafeSlow(size) : Buffer.allocUnsafe(size)),
      );
      from = to;
    }
    if (flowing || all) return true;
    if (from < pieces.length) this.#pieces = pieces.slice(from);
    return false;
  }
}

function sizeOf(piece: Piece): number {
  return typeof piece === 'number' ? 2 : piece.length;
}

function join(pieces: readonly Piece[], from: number, into: Buffer): Buffer {
  for (let index = from, at = 0; at < into.length; index++) {
    const piece = pieces[index] ?? 0;
    if (typeof piece === 'number') {
      into[at++] = piece >> 8;
      into[at++] = piece & 0xff;
    } else {
      into.set(piece, at);
      at += piece.length;
    }
  }
  return into;
}
