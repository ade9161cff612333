// The buffers in which one large body waits to be written to its file. The buffers are reused after each write, because
// a new buffer for every read of the socket would cause a full garbage collection for every 20 MB.

import { type BodyAccount, HeldBytes } from '#proxy/protocols/exchange/memory-budget.ts';

const bufferBytes = 64 * 1024;

export class WriteBuffers {
  /** Charges the memory budget for the full size of each buffer, however little the buffer contains. */
  private readonly held: HeldBytes;
  private readonly spare: Buffer[] = [];
  private filled: Buffer[] = [];
  /** The number of bytes used in the last buffer of `filled`. */
  private used = bufferBytes;

  constructor(account: BodyAccount | null) {
    this.held = new HeldBytes(account);
  }

  /** Appends a copy of `data` to `queue`. The caller must start a new queue whenever it calls handOver(). */
  add(queue: Buffer[], data: Buffer): void {
    for (let at = 0; at < data.length;) {
      const open = this.used < bufferBytes ? this.filled.at(-1) : undefined;
      const target = open ?? this.takeBuffer();
      if (open !== undefined) queue.pop();
      const copied = data.copy(target, this.used, at);
      at += copied;
      this.used += copied;
      queue.push(target.subarray(0, this.used));
    }
  }

  /**
   * Must be called when the queue is about to be written. Returns a function that makes its buffers reusable once the
   * write has succeeded.
   */
  handOver(): () => void {
    const { filled } = this;
    this.filled = [];
    this.used = bufferBytes;
    return () => void this.spare.push(...filled);
  }

  release(): void {
    this.spare.length = 0;
    this.filled = [];
    this.held.release();
  }

  private takeBuffer(): Buffer {
    if (this.spare.length === 0) this.held.add(bufferBytes);
    const buffer = this.spare.pop() ?? Buffer.allocUnsafeSlow(bufferBytes);
    this.filled.push(buffer);
    this.used = 0;
    return buffer;
  }
}
