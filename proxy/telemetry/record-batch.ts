// Hands finished requests to observers in batches. Between two requests, the code and the tables of an observer leave the
// CPU's caches, so handling many records in a row costs about half as much. Whoever reads the results of these observers
// must call flush() first.

import { containBug } from '#proxy/common/process/contain.ts';
import type { PipelineRun, RequestObserver, RequestRecord } from '#proxy/telemetry/metrics/record.ts';

export const maxBatchRecords = 64;
export const maxBatchMs = 50;

export class RecordBatch implements RequestObserver {
  readonly openRequests: RequestObserver['openRequests'];
  private readonly observers: readonly RequestObserver[];
  private readonly timer: (ms: number, run: () => void) => unknown;
  private records: RequestRecord[] = [];
  private isTimerSet = false;

  constructor(observers: readonly RequestObserver[], timer: (ms: number, run: () => void) => unknown) {
    this.openRequests = observers.find(({ openRequests }) => openRequests !== undefined)?.openRequests;
    this.observers = observers;
    this.timer = timer;
  }

  done(record: RequestRecord): void {
    if (this.records.push(record) >= maxBatchRecords) return this.flush();
    if (this.isTimerSet) return;
    this.isTimerSet = true;
    this.timer(maxBatchMs, this.onTimer);
  }

  packetDone(run: PipelineRun): void {
    for (const observer of this.observers) observer.packetDone?.(run);
  }

  /** Returns a function that calls `read` once the observers have all records. */
  flushingBefore<Input, Result>(read: (input: Input) => Result): (input: Input) => Result {
    return (input) => {
      this.flush();
      return read(input);
    };
  }

  flush(): void {
    const { records } = this;
    this.records = [];
    for (const observer of this.observers) {
      for (const record of records) {
        try {
          observer.done(record);
        } catch (thrown) {
          containBug({ work: 'request' }, thrown);
        }
      }
    }
  }

  private readonly onTimer = (): void => {
    this.isTimerSet = false;
    this.flush();
  };
}
