// Compacts queued body chunks. A chunk is a view of a socket read and retains the whole read, so one byte could pin
// 60,000 unaccounted bytes. Chunks that are small, or a small part of their read, are copied together; the rest are
// kept as they are. A queue's memory then stays within a few times its length. Used for bodies that have no consumer
// yet, are fully buffered or may be resent, and for streams that are blocked from sending.

const smallPiece = 1024;
const tailBytes = 4096;
/** A piece may retain up to this multiple of its own size. */
const waste = 4;
const none = Buffer.alloc(0);

/** For a queue's first piece, usually its only one. Copies `data` only if it retains much more than its size. */
export function firstPiece(data: Buffer): Buffer {
  const { byteLength } = data.buffer;
  if (byteLength <= tailBytes || data.length * waste >= byteLength) return data;
  const copy = Buffer.allocUnsafeSlow(data.length);
  data.copy(copy);
  return copy;
}

export class Pieces {
  private tail: Buffer = none;
  private used = 0;

  /** Returns true if `data` was copied and is no longer needed. */
  add(queue: Buffer[], data: Buffer): boolean {
    const { length } = data;
    if (length >= smallPiece && length * waste >= data.buffer.byteLength) {
      queue.push(data);
      return false;
    }
    const last = queue.length - 1;
    const open = last >= 0 && queue[last]?.buffer === this.tail.buffer;
    if (open && this.tail.length - this.used >= length) {
      this.used += data.copy(this.tail, this.used);
      queue[last] = this.tail.subarray(0, this.used);
      return true;
    }
    this.tail = Buffer.allocUnsafeSlow(Math.max(length, tailBytes));
    this.used = data.copy(this.tail);
    queue.push(this.tail.subarray(0, this.used));
    return true;
  }
}
