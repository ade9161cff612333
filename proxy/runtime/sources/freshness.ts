// Tracks when the proxy was last in sync with a connected operator. The time is stored next to the units, so that a
// proxy restarting without an operator reports the age of the units rather than its uptime. Created by the composition
// root; read by metrics and the debug page.

import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { Log } from '#proxy/common/process/log.ts';
import { replaceFile } from '#proxy/common/process/atomic-file.ts';
import type { Timer } from '#proxy/common/process/clock.ts';

export interface FreshnessOptions {
  /** State folder; `` = nothing is kept. */
  readonly dir: string;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
  readonly timer: Timer;
  readonly log: Log;
}

/** Milliseconds by which the stored time may lag. */
export const keepMs = 60_000;

/** Resolves once the stored time has been read. */
export async function openFreshness(options: FreshnessOptions): Promise<ConfigFreshness> {
  const file = options.dir === '' ? '' : path.join(options.dir, 'units.as-of');
  const kept = file === '' ? null : await readTime(file);
  if (kept !== null) {
    const asOf = new Date(kept).toISOString();
    options.log.info({ asOf }, 'time at which an operator last confirmed the units on disk');
  }
  return new ConfigFreshness(options, file, kept);
}

export class ConfigFreshness implements AsyncDisposable {
  private readonly options: FreshnessOptions;
  private readonly file: string;
  private last: number | null;
  private written: number | null;
  private inStep = false;
  private cancel: () => void = () => undefined;
  private writing: Promise<void> = Promise.resolve();

  constructor(options: FreshnessOptions, file: string, kept: number | null) {
    this.options = options;
    this.file = file;
    this.last = kept;
    this.written = kept;
  }

  /** Records whether the proxy is in sync: an operator is connected and one of its changes was applied. */
  step(inStep: boolean): void {
    if (inStep === this.inStep) return;
    this.last = this.asOf;
    this.inStep = inStep;
    this.keep();
  }

  /** Milliseconds since 1970; null = never, as far as is known. */
  get asOf(): number | null {
    return this.inStep ? this.options.wallClock() : this.last;
  }

  /** Seconds; null = never. It is never negative, even if the clock was set back. */
  get age(): number | null {
    const { asOf } = this;
    return asOf === null ? null : Math.max(0, Math.round((this.options.wallClock() - asOf) / 1000));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.keep();
    this.cancel();
    await this.writing;
  }

  private keep(): void {
    const { asOf, file, written } = this;
    this.cancel();
    this.cancel = this.inStep ? this.options.timer(keepMs, () => this.keep()) : () => undefined;
    if (asOf === null || asOf === written || file === '') return;
    this.written = asOf;
    // If this write fails, writing the units fails too, and that failure is logged.
    this.writing = this.writing.then(() => writeTime(file, asOf)).catch(() => undefined);
  }
}

async function readTime(file: string): Promise<number | null> {
  const text = await readFile(file, 'utf8').catch(() => '');
  const time = Date.parse(text.trim());
  return Number.isNaN(time) ? null : time;
}

async function writeTime(file: string, time: number): Promise<void> {
  await replaceFile(file, `${new Date(time).toISOString()}\n`);
}
