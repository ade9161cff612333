// Finds the boundaries of WebSocket frames in one direction (RFC 6455 5.2). It only reads frame headers (2 to 14 bytes),
// skips payloads and buffers nothing. Invalid frames are not refused, but their boundaries are unknown from then on. Used by
// tunnel.ts.

const closeOpcode = 8;
/** Maximum plausible frame length. Longer ones are considered invalid. */
const maxPayload = 2 ** 48;

export class FrameFollower {
  /** A Close frame has started, which is the last one in this direction (RFC 6455 5.5.1). */
  closing = false;
  private lost = false;
  private payload = 0;
  /** Received and total length of the frame header. */
  private head = 0;
  private headLength = 2;
  /** Number of header bytes for an extended length. */
  private extended = 0;
  private length = 0;

  /** Between two frames, so that another one can be inserted. */
  get between(): boolean {
    return this.head === 0 && this.payload === 0 && !this.lost;
  }

  /** Reads from `at` to the end of the frame or the data. Returns the new position. */
  next(data: Buffer, at: number): number {
    if (this.lost) return data.length;
    let from = at;
    if (this.payload === 0) {
      while (from < data.length && this.head < this.headLength) this.headByte(data[from++] as number);
      if (this.head < this.headLength || this.lost) return this.lost ? data.length : from;
      this.payload = this.length;
      this.head = 0;
      this.headLength = 2;
    }
    const taken = Math.min(this.payload, data.length - from);
    this.payload -= taken;
    return from + taken;
  }

  private headByte(byte: number): void {
    const at = this.head++;
    if (at === 0) {
      this.closing ||= (byte & 0x0f) === closeOpcode;
      this.length = 0;
    } else if (at === 1) {
      const short = byte & 0x7f;
      this.extended = short === 126 ? 2 : short === 127 ? 8 : 0;
      this.headLength = 2 + this.extended + ((byte & 0x80) === 0 ? 0 : 4);
      if (this.extended === 0) this.length = short;
    } else if (at < 2 + this.extended) {
      this.length = this.length * 256 + byte;
      if (this.length > maxPayload) this.lost = true;
    }
  }
}
