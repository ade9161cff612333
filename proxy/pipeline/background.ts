// A value that a filter fetches from the network while it serves, such as the keys of a login server. Building a filter
// never waits for it: until it has arrived, the filter responds with 503 or uses the value of its previous build.
//
//   fetch ──there──▶ value ──refreshMs──▶ fetch
//     └──failed, or 10 s without a result──▶ 1 s, 2 s, 4 s … 60 s ──▶ fetch      the value stays

import { backOff, jittered } from '#proxy/common/primitives/back-off.ts';
import type { Timer } from '#proxy/common/process/clock.ts';
import { RareWarning, type Warn } from './rare-warning.ts';

export interface Background<T> {
  /** Null until the first successful fetch. */
  readonly value: T | null;
  readonly isFailing: boolean;
  /** Fetches again, unless that was done within the last 5 s. Resolves when the fetch ends, whatever its outcome. */
  renew(): Promise<void>;
}

export interface BackgroundDeps {
  readonly random: () => number;
  readonly now: () => number;
  readonly timer: Timer;
  readonly warn?: Warn | undefined;
}

export interface BackgroundOptions<T> {
  /** For the log: which filter, and what it fetches. */
  readonly fields: Readonly<Record<string, unknown>>;
  readonly fetch: (signal: AbortSignal) => Promise<T>;
  /** Appended to the error for a timeout. */
  readonly advice?: string;
  /** 0 = fetch only once. */
  readonly refreshMs: number;
  /** What the filter fetched before its pipeline was edited. The value is reused, so that requests need not wait again. */
  readonly former: Pick<BackgroundFetch<T>, 'value' | 'fetchedAt'> | undefined;
}

const maxFetchMs = 10_000;
const firstBackOffMs = 1000;
const maxBackOffMs = 60_000;
export const shortestPauseMs = 5000;

export class BackgroundFetch<T> implements Background<T>, Disposable {
  /** How many fetches run in this thread. `easegress test` waits for them. */
  static pending = 0;
  value: T | null;
  fetchedAt: number;
  lastError: unknown = null;
  private readonly deps: BackgroundDeps;
  private readonly options: Omit<BackgroundOptions<T>, 'former'>;
  private running: AbortController | null = null;
  private run: Promise<void> = Promise.resolve();
  private startedAt = Number.NEGATIVE_INFINITY;
  private ended = false;
  private cancelTimer: () => void = () => {};
  private failures = 0;
  private readonly warning: RareWarning;

  constructor({ former, ...options }: BackgroundOptions<T>, deps: BackgroundDeps) {
    this.options = options;
    this.deps = deps;
    this.value = former?.value ?? null;
    this.fetchedAt = former?.fetchedAt ?? 0;
    this.warning = new RareWarning(options.fields, deps.warn);
    if (this.value === null) this.start();
    else this.settled();
  }

  get isFailing(): boolean {
    return this.failures > 0;
  }

  [Symbol.dispose](): void {
    this.ended = true;
    this.cancelTimer();
    this.running?.abort(new Error('the filter has ended'));
  }

  renew(): Promise<void> {
    const isRecent = this.deps.now() - this.startedAt < shortestPauseMs;
    if (this.running === null && !isRecent && !this.ended) {
      this.cancelTimer();
      this.start();
    }
    return this.running === null ? Promise.resolve() : this.run;
  }

  private start(): void {
    this.startedAt = this.deps.now();
    BackgroundFetch.pending++;
    this.run = this.fetch().finally(() => BackgroundFetch.pending--);
  }

  private async fetch(): Promise<void> {
    const running = new AbortController();
    const { signal } = running;
    const { promise: aborted, reject } = Promise.withResolvers<never>();
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    this.running = running;
    this.cancelTimer = this.deps.timer(maxFetchMs, () =>
      running.abort(new Error(`no result within ${maxFetchMs / 1000} s${this.options.advice ?? ''}`)),
    );
    try {
      this.value = await Promise.race([this.options.fetch(signal), aborted]);
      this.fetchedAt = this.deps.now();
      this.running = null;
      this.settled();
    } catch (error) {
      this.running = null;
      this.failed(error);
    }
  }

  private settled(): void {
    const { refreshMs } = this.options;
    this.failures = 0;
    // The wait is shortened by the age of the value. Otherwise a filter that is rebuilt every few minutes would never
    // fetch again.
    if (refreshMs === 0) this.again(0);
    else this.again(Math.max(1, refreshMs - (this.deps.now() - this.fetchedAt)));
  }

  private failed(error: unknown): void {
    if (this.ended) return;
    const { now, random } = this.deps;
    this.lastError = error;
    this.warning.report('a background fetch of a filter failed; retrying', error, now());
    const maxDelayMs = backOff(firstBackOffMs, maxBackOffMs, this.failures++);
    this.again(jittered(maxDelayMs, random));
  }

  /** 0 = never. */
  private again(ms: number): void {
    this.cancelTimer();
    if (ms > 0 && !this.ended) this.cancelTimer = this.deps.timer(ms, () => this.start());
  }
}

/** One filter's background fetches, by key. */
export type Backgrounds = Map<string, BackgroundFetch<unknown>>;
