// The queue of the firewall's jobs. Requests in blocking mode go first, then the loading of new rules, then requests in
// detection mode. Within a priority, the namespace that has recently used the least engine time is next. Its small requests
// go before its large ones, and then its filters take turns like namespaces. A full queue drops jobs of the lowest
// priority, from the namespace with the most queued bytes, and large ones first.

import { wafLimits } from '#proxy/common/contract/reports/firewall.ts';
import type { Job } from '#proxy/filters/waf/engine/messages.ts';

/** After this much work, all recorded times are halved. */
const halfLifeMs = 5000;

export class FirewallJobQueue {
  /** One FIFO queue for each filter, priority and size. Empty queues are removed. */
  private readonly queues = new Map<string, Job[]>();
  /** Recent engine time and queued bytes. Both maps have keys for namespaces and for filter IDs. */
  private readonly usedMs = new Map<string, number>();
  private readonly queuedBytes = new Map<string, number>();
  private bytes = 0;
  private sinceHalvedMs = 0;
  size = 0;

  /** Returns the jobs that were dropped to make room, which may include this one. */
  add(job: Job): Job[] {
    this.queues.getOrInsertComputed(queueKey(job), (): Job[] => []).push(job);
    this.account(job, 1);
    const dropped: Job[] = [];
    while (this.bytes > wafLimits.queuedBytes) {
      const newest = this.selectQueue(this.queuedBytes, -1)?.at(-1) ?? job;
      this.remove(newest);
      dropped.push(newest);
    }
    return dropped;
  }

  take({ onlySmall = false } = {}): Job | undefined {
    const job = this.selectQueue(this.usedMs, 1, onlySmall)?.[0];
    if (job !== undefined) this.remove(job);
    return job;
  }

  /** False if the job is not in the queue. */
  remove(job: Job): boolean {
    const queue = this.queues.get(queueKey(job)) ?? [];
    if (!queue.includes(job)) return false;
    queue.splice(queue.indexOf(job), 1);
    if (queue.length === 0) this.queues.delete(queueKey(job));
    this.account(job, -1);
    return true;
  }

  charge({ tenant, filter }: Job, ms: number): void {
    for (const owner of [tenant, filter]) adjust(this.usedMs, owner, ms);
    this.sinceHalvedMs += ms;
    if (this.sinceHalvedMs < halfLifeMs) return;
    this.sinceHalvedMs = 0;
    for (const [owner, used] of this.usedMs) adjust(this.usedMs, owner, -Math.ceil(used / 2));
  }

  private account(job: Job, sign: 1 | -1): void {
    // Each job counts with a minimum size, so that the byte limit also bounds the number of jobs.
    const bytes =
      sign * Math.max(wafLimits.queuedBytes / wafLimits.queuedRequests, job.rules.length + (job.request?.length ?? 0));
    for (const owner of [job.tenant, job.filter]) adjust(this.queuedBytes, owner, bytes);
    this.bytes += bytes;
    this.size += sign;
  }

  /** With direction 1, the most urgent queue whose owner has the smallest amount. With -1, the opposite. */
  private selectQueue(amounts: ReadonlyMap<string, number>, direction: 1 | -1, onlySmall = false): Job[] | undefined {
    const difference = (a: string, b: string) => (amounts.get(a) ?? 0) - (amounts.get(b) ?? 0);
    const compare = (a: Job, b: Job) =>
      priorityOf(a) - priorityOf(b) ||
      difference(a.tenant, b.tenant) ||
      Number(isLarge(a)) - Number(isLarge(b)) ||
      difference(a.filter, b.filter);
    let first: Job[] | undefined;
    for (const queue of this.queues.values()) {
      const [job] = queue;
      if (job === undefined || (onlySmall && isLarge(job))) continue;
      if (first?.[0] === undefined || direction * compare(job, first[0]) < 0) first = queue;
    }
    return first;
  }
}

const sizes = new WeakMap<Job, boolean>();

/**
 * Whether a request is expensive to inspect. Each value passes through all rules, so a short body with many values
 * costs as much as a long text.
 */
export function isLarge(job: Job): boolean {
  return sizes.getOrInsertComputed(job, () => {
    const { buffer, byteOffset, length } = job.request ?? new Uint8Array();
    const request = Buffer.from(buffer, byteOffset, length);
    let size = request.length;
    // Commas separate the values of JSON, ampersands those of forms, and `<` the texts of XML. `=` and a quote start
    // an attribute of XML.
    for (const separator of [',', '&', '<', '="', "='"])
      for (let at = 0; size <= wafLimits.smallRequestBytes && (at = request.indexOf(separator, at) + 1) > 0;)
        size += wafLimits.bytesOfValue;
    return size > wafLimits.smallRequestBytes;
  });
}

function priorityOf({ request, blocks }: Job): number {
  if (request === undefined) return 1;
  return blocks ? 0 : 2;
}

function queueKey(job: Job): string {
  return `${priorityOf(job)} ${isLarge(job)} ${job.filter}`;
}

function adjust(amounts: Map<string, number>, owner: string, change: number): void {
  const amount = (amounts.get(owner) ?? 0) + change;
  if (amount > 0) amounts.set(owner, amount);
  else amounts.delete(owner);
}
