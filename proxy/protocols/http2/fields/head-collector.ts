// Collects a field block that spans several frames (RFC 9113 4.3, 6.10). Both its size and its number of frames are limited
// (CVE-2024-27983, CVE-2024-27316).

/** Minimum average frame size in a block. Small blocks are exempt. */
const usualFrame = 4096;
const fewFrames = 32;

export class HeadCollector {
  /** Stream ID of the incomplete block, or 0. */
  stream = 0;
  /** The block ends its stream. */
  ended = false;
  /** The stream depends on itself, which is an error (RFC 9113 5.3.1). */
  selfDependent = false;
  private maxBytes = 0;
  private parts: Buffer[] = [];
  private size = 0;

  /** Buffered bytes of the block. */
  get buffered(): number {
    return this.size;
  }

  /** The block had too many frames, not too many bytes. */
  get inPieces(): boolean {
    return this.stream !== 0 && this.size <= this.maxBytes;
  }

  /** `maxBytes`: limit for the encoded block. */
  begin(stream: number, ended: boolean, maxBytes: number): void {
    this.stream = stream;
    this.ended = ended;
    this.maxBytes = maxBytes;
  }

  /** Returns false if a limit is exceeded. */
  add(data: Buffer, start: number, end: number): boolean {
    this.size += end - start;
    const { maxBytes } = this;
    if (this.size > maxBytes || this.parts.length > Math.max(fewFrames, maxBytes / usualFrame)) return false;
    // Copied to separate memory, so that it keeps neither the read buffer nor Node's shared pool.
    const part = Buffer.allocUnsafeSlow(end - start);
    data.copy(part, 0, start, end);
    this.parts.push(part);
    return true;
  }

  finish(): Buffer {
    const whole = Buffer.concat(this.parts, this.size);
    this.stream = 0;
    this.parts = [];
    this.size = 0;
    return whole;
  }
}
