// A body that is forwarded at a limited rate. The source is paused while a chunk waits, so only that chunk is held.

import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';

const intervalMs = 100;

type Clock = Pick<FilterScope, 'now' | 'timer'>;

export class PacedBody extends BodyRelay {
  private readonly rate: number;
  private readonly clock: Clock;
  private readonly waiting: Buffer[] = [];
  /** Bytes that may be sent now. At most one second's allowance accumulates during a pause. */
  private credit: number;
  private creditedAt: number;
  private isPaused = false;
  private hasTimer = false;
  /** Undefined until the source has ended. */
  private trailers: HeaderList | null | undefined;

  constructor(source: Body, limit: { readonly bytesPerSecond: number; readonly after: number }, clock: Clock) {
    super(source);
    this.rate = limit.bytesPerSecond;
    this.clock = clock;
    this.credit = limit.after + limit.bytesPerSecond;
    this.creditedAt = clock.now();
  }

  override pause(): void {
    this.isPaused = true;
    super.pause();
  }

  override resume(): void {
    this.isPaused = false;
    this.proceed();
  }

  override chunk(data: Buffer): void {
    this.waiting.push(data);
    this.send();
    if (this.waiting.length > 0) super.pause();
  }

  override end(trailers: HeaderList | null): void {
    this.trailers = trailers;
    if (this.waiting.length === 0) super.end(trailers);
  }

  private proceed(): void {
    this.send();
    if (this.waiting.length > 0) return;
    if (this.trailers !== undefined) super.end(this.trailers);
    else if (!this.isPaused) super.resume();
  }

  private send(): void {
    const { waiting, rate, clock } = this;
    const now = clock.now();
    if (this.credit < rate) this.credit = Math.min(rate, this.credit + ((now - this.creditedAt) * rate) / 1000);
    this.creditedAt = now;
    for (let data = waiting[0]; data !== undefined && !this.over && !this.isPaused; data = waiting[0]) {
      const size = Math.min(data.length, Math.floor(this.credit));
      if (size === 0) return this.wait();
      this.credit -= size;
      if (size === data.length) waiting.shift();
      else waiting[0] = data.subarray(size);
      super.chunk(data.subarray(0, size));
    }
  }

  private wait(): void {
    if (this.hasTimer) return;
    this.hasTimer = true;
    this.clock.timer(intervalMs, () => {
      this.hasTimer = false;
      this.proceed();
    });
  }
}
