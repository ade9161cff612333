// A contiguous buffer for the body bytes that a proxy-wasm module has paused. The module may read or change them after
// each chunk. To keep that linear, the capacity doubles, and a change only moves the bytes that follow it.

const empty = Buffer.alloc(0);

export class PluginBodyBuffer {
  bytes: Buffer = empty;
  /**
   * The allocation behind `bytes`. It is empty while `bytes` is the first chunk, which is borrowed and must not be
   * changed.
   */
  private memory: Buffer = empty;

  append(data: Buffer): void {
    if (this.bytes === empty) this.bytes = data;
    else this.splice(this.bytes.length, this.bytes.length, data);
  }

  /** Replaces the bytes from `start` to `end`, which must be within the buffer. */
  splice(start: number, end: number, data: Buffer): void {
    const { bytes } = this;
    const length = bytes.length - (end - start) + data.length;
    if (length > this.memory.length) {
      this.memory = Buffer.allocUnsafe(Math.max(length, 2 * this.memory.length));
      bytes.copy(this.memory, 0, 0, start);
    }
    bytes.copy(this.memory, start + data.length, end);
    data.copy(this.memory, start);
    this.bytes = this.memory.subarray(0, length);
  }

  /** Empties the buffer without reusing its memory, so the caller can keep the previous `bytes`. */
  clear(): void {
    this.bytes = this.memory = empty;
  }
}
