// Passes datagrams to the thread that owns their connection. The kernel picks a thread by the client's address, so that is
// needed after a client has moved. The owner answers from its own socket.

import type { Address } from '#proxy/common/primitives/net/address.ts';
import { contain } from '#proxy/common/process/contain.ts';
import type { ThreadContext, ThreadGroupFacts } from '#proxy/runtime/worker/thread-feature.ts';
import { CounterLease, type Counters } from '#proxy/common/process/counter-lease.ts';
import { type AddStat, maxThreads } from '../stats.ts';

export interface RelayDeps extends Pick<ThreadContext, 'index' | 'shared'> {
  readonly group: ThreadGroupFacts;
  readonly add: AddStat;
}

export interface Datagram {
  readonly data: Uint8Array;
  readonly from: Address;
  /** The local address. */
  readonly to: string;
}

/** Datagrams that may wait for one thread. */
export const maxQueued = 2048;

export class ThreadRelay {
  private readonly prefix: string;
  private readonly add: AddStat;
  /** The number of datagrams that wait for each thread, in shared memory. */
  private readonly queued: Counters;
  private readonly lease: CounterLease;
  private readonly inbox: BroadcastChannel;
  private readonly batches = new Map<number, Datagram[]>();

  constructor(port: string, { index, group, shared, add }: RelayDeps, receive: (datagram: Datagram) => void) {
    this.prefix = `${group.id} http3 ${port}`;
    this.add = add;
    this.lease = new CounterLease(port);
    this.queued = shared(`http3/queued ${port}`, maxThreads, this.lease);
    this.inbox = new BroadcastChannel(`${this.prefix} ${index}`);
    // If this thread replaces one that crashed, the datagrams that waited for it are gone.
    Atomics.store(this.queued.words, index, 0);
    this.inbox.addEventListener('message', (message) => {
      // Only forward() writes to this channel.
      const batch = (message as MessageEvent).data as Datagram[];
      Atomics.sub(this.queued.words, index, batch.length);
      for (const datagram of batch) contain({ work: 'request' }, () => receive(datagram));
    });
  }

  forward(thread: number, datagram: Datagram): void {
    if (Atomics.load(this.queued.words, thread) >= maxQueued) return this.add('dropped_total', 1);
    Atomics.add(this.queued.words, thread, 1);
    this.add('forwarded_total', 1);
    if (this.batches.size === 0) setImmediate(() => this.post());
    this.batches.getOrInsertComputed(thread, () => []).push(datagram);
  }

  close(): void {
    this.inbox.close();
    this.lease.release();
  }

  /** Each channel is closed at once, or it would also receive what other threads send on it. */
  private post(): void {
    for (const [thread, batch] of this.batches) {
      const channel = new BroadcastChannel(`${this.prefix} ${thread}`);
      channel.postMessage(batch);
      channel.close();
    }
    this.batches.clear();
  }
}
