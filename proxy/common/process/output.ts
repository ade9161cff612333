// Writes lines to standard output or error without ever waiting for their reader. A line is written at once if there is
// room. Otherwise it waits in a bounded queue, and further lines are dropped and counted. So are lines that cannot be
// written, as on a full disk.

import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { stopBlocking } from '../node-internals/blocking-output.ts';
import { codeOf } from '../primitives/errors.ts';

export const maxWaitingBytes = 4 * 1024 * 1024;
const retryMs = 10;
/** How long a process that exits waits for the reader. Its last lines often say why it exits. */
const exitMs = 1000;

const outlets = new Map<number, LineOutlet>();
let dropped = 0;

export function lineOutlet(fd: 1 | 2): { write(line: string): void } {
  return outlets.getOrInsertComputed(fd, () => new LineOutlet(fd));
}

export function droppedLines(): number {
  return dropped;
}

/**
 * Opens a second, non-blocking descriptor for a pipe or terminal, so that other users of `fd` keep its blocking mode.
 * Returns -1 for other kinds of files, and on failure.
 */
export function openWithoutBlocking(fd: number): number {
  try {
    const flags = constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY;
    return fstatSync(fd).isFIFO() || isatty(fd) ? openSync(`/proc/self/fd/${fd}`, flags) : -1;
  } catch {
    // There is no /proc, or the pipe belongs to another user.
    return -1;
  }
}

class LineOutlet {
  private readonly standard: 1 | 2;
  private readonly fd: number;
  /**
   * Queued lines. Each gets its own write, because a pipe may interleave larger writes with those of the access log.
   */
  private readonly waiting: Buffer[] = [];
  private waitingBytes = 0;
  private timer: NodeJS.Timeout | null = null;

  constructor(standard: 1 | 2) {
    const own = openWithoutBlocking(standard);
    this.standard = standard;
    this.fd = own === -1 ? standard : own;
    process.on('exit', () => this.flushAtExit());
  }

  write(line: string): void {
    if (this.waitingBytes >= maxWaitingBytes) dropped++;
    else {
      const bytes = Buffer.from(line);
      this.waiting.push(bytes);
      this.waitingBytes += bytes.length;
    }
    this.flush();
  }

  private flush(): void {
    if (this.fd === this.standard) stopBlocking(this.standard);
    let complete = 0;
    for (const line of this.waiting) {
      const size = this.writeSome(line);
      this.waitingBytes -= size;
      if (size < line.length) {
        this.waiting[complete] = line.subarray(size);
        break;
      }
      complete++;
    }
    this.waiting.splice(0, complete);
    if (this.waiting.length === 0 || this.timer !== null) return;
    this.timer = setTimeout(() => {
      this.timer = null;
      this.flush();
    }, retryMs).unref();
  }

  /** Returns the number of bytes that were written or dropped. */
  private writeSome(line: Buffer): number {
    try {
      return writeSync(this.fd, line);
    } catch (error) {
      if (codeOf(error) === 'EAGAIN') return 0;
      dropped++;
      return line.length;
    }
  }

  private flushAtExit(): void {
    const end = performance.now() + exitMs;
    while (this.waiting.length > 0 && performance.now() < end) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs);
      this.flush();
    }
  }
}
