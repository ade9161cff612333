// Aborts a call into a module if it takes too long. The time is checked whenever the module has used up a portion of
// fuel, and in host functions. The limit counts the thread's CPU time, so a busy machine does not fail well-behaved
// calls. Most calls end before a clock is read.

import { threadCpuMs } from '#proxy/common/process/clock.ts';
import { engine } from './engine.ts';

export class TimeLimitError extends Error {}

/** Lasts about 50 µs, and a few milliseconds at worst. */
const portion = 20_000;
/** Reading the CPU time takes a system call, so it only starts after this many milliseconds. */
const unmeasuredMs = 1;

/** Imports a function `() -> i32` and exports it, because tables only accept functions from modules. */
const wrapper = Buffer.from('0061736d010000000105016000017f02070101610166000007050101660000', 'hex');
let wrapperModule: object | null = null;

export class TimeLimit {
  /** For the table of withLimits(). */
  readonly refuel: unknown;
  private limitMs = 0;
  private startedAt = -1;
  private startCpuMs = -1;

  constructor() {
    const f = (): number => {
      this.check();
      return portion;
    };
    wrapperModule ??= new engine.Module(wrapper);
    this.refuel = new engine.Instance(wrapperModule, { a: { f } }).exports['f'];
  }

  start(limitMs: number): void {
    this.limitMs = limitMs;
    this.startedAt = -1;
    this.startCpuMs = -1;
  }

  /** The approximate CPU time since start(). One long instruction may run before measurement begins. */
  get usedMs(): number {
    if (this.startCpuMs !== -1) return threadCpuMs() - this.startCpuMs + unmeasuredMs;
    return this.startedAt === -1 ? 0 : Math.min(performance.now() - this.startedAt, this.limitMs);
  }

  /** Throws TimeLimitError. */
  check(): void {
    const now = performance.now();
    if (this.startedAt === -1) this.startedAt = now;
    const elapsed = now - this.startedAt;
    if (elapsed < unmeasuredMs) return;
    if (this.startCpuMs === -1) this.startCpuMs = threadCpuMs();
    if (elapsed >= this.limitMs && this.usedMs >= this.limitMs) {
      throw new TimeLimitError(`it has not finished within ${this.limitMs} ms`);
    }
  }
}
