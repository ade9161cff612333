// A data thread's access to the firewall's threads. Jobs go through the main thread, which keeps their queue and deadlines.

import { randomUUID } from 'node:crypto';
import { BroadcastChannel } from 'node:worker_threads';
import { resultWithin } from '#proxy/common/process/clock.ts';
import { wafLimits } from '#proxy/common/contract/reports/firewall.ts';
import type { DataThread, ThreadDeps } from '#proxy/pipeline/data-thread.ts';
import type { Job, JobMessage, JobResult } from './messages.ts';

/** A change of the configuration waits at most this long for rules to load, however many filters it has. */
const loadWaitMs = 8000;

export class EngineClient {
  private readonly deps: ThreadDeps;
  private readonly channel = new BroadcastChannel(randomUUID());
  private readonly pending = new Map<number, (result: JobResult) => void>();
  private lastId = 0;
  private loadDeadline = -Infinity;

  constructor({ deps }: DataThread) {
    this.deps = deps;
    this.channel.addEventListener('message', ({ data }) => {
      const [id, result] = data as [number, JobResult];
      this.pending.get(id)?.(result);
      this.pending.delete(id);
    });
    this.channel.unref();
  }

  /** Never rejects. */
  run(job: Job): Promise<JobResult> {
    const { sendToMain } = this.deps;
    if (sendToMain === undefined) return Promise.resolve({ error: 'this process has no firewall' });
    // Detection has no back-pressure, so its jobs could pile up in front of a busy main thread.
    if (!job.blocks && this.pending.size > 2 * wafLimits.queuedRequests)
      return Promise.resolve({ error: 'the queue is full' });
    return new Promise((resolve) => {
      this.pending.set(++this.lastId, resolve);
      sendToMain('wafJob', { job, channel: this.channel.name, id: this.lastId } satisfies JobMessage);
    });
  }

  /** Null if the rules have not loaded in time. Requests then wait for them in the queue. */
  async waitForLoad(loading: Promise<JobResult>): Promise<JobResult | null> {
    const { now, timer } = this.deps;
    // A change that was abandoned has not called endChange().
    if (now() > this.loadDeadline + loadWaitMs) this.loadDeadline = now() + loadWaitMs;
    return resultWithin(Math.max(0, this.loadDeadline - now()), loading, timer);
  }

  /** Ends a configuration change, so that the next one gets a new `loadWaitMs`. */
  endChange(): void {
    this.loadDeadline = -Infinity;
  }
}
