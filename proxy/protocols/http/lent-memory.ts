// Read buffers of a body that is being written to a socket. They are returned once the kernel has their data, never while
// the socket may still read them. A connection creates this object when the first buffer is lent.

import type { Socket } from 'node:net';

/** A Body that may offer recycle(). */
export interface BufferRecycler {
  readonly recycle?: ((data: Buffer) => void) | undefined;
}

export class LentMemory {
  private readonly socket: Socket;
  private parts: Buffer[] = [];
  private lenders: BufferRecycler[] = [];
  /** Number of buffers that were passed to the socket. */
  private written = 0;
  private onTaken: (() => void) | undefined;

  constructor(socket: Socket) {
    this.socket = socket;
  }

  add(part: Buffer, lender: BufferRecycler): void {
    this.parts.push(part);
    this.lenders.push(lender);
  }

  /** Must be called when the socket has finished a write. `drain` is not enough, because short writes do not emit it. */
  get taken(): (() => void) | undefined {
    return this.parts.length === 0 ? undefined : (this.onTaken ??= () => this.giveBack());
  }

  /** All lent buffers were written to the socket. */
  handedOver(): void {
    if (this.parts.length === 0) return;
    this.written = this.parts.length;
    this.giveBack();
  }

  /** Buffers lent since the last write were copied. */
  copied(): void {
    if (this.parts.length > this.written) this.recycle(this.written);
  }

  giveBack(): void {
    const count = this.written;
    // The socket still reads from data that the kernel has not accepted yet.
    if (count === 0 || this.socket.writableLength > 0) return;
    this.written = 0;
    this.recycle(0, count);
  }

  private recycle(from: number, count: number = this.parts.length - from): void {
    const parts = this.parts.splice(from, count);
    const lenders = this.lenders.splice(from, count);
    for (let i = 0; i < count; i++) lenders[i]?.recycle?.(parts[i] as Buffer);
  }

  /** The socket is about to be destroyed and may still use the buffers, so they are not returned. */
  forget(): void {
    this.parts = [];
    this.lenders = [];
    this.written = 0;
  }
}
