// What the Kafka filters share at run time: a bounded queue in front of a producer. It counts each message as `sent`,
// `lost` or `full`, and logs why sending fails.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { Batches } from './batches.ts';
import type { Message } from './brokers.ts';
import { type Done, maxWaitMs } from './partition.ts';
import type { KafkaSpec } from './schema.ts';
import { securityOf } from './security.ts';

export interface KafkaQueue {
  /** False when the queue is full. Otherwise `done` is called later, within 20 s. */
  readonly add: (topic: string, message: Message, done?: Done) => boolean;
  readonly flush: () => Promise<void>;
  readonly dispose: () => void;
}

/** Longer than any message is held. */
const closeMs = 2 * maxWaitMs + 1000;

/** With `acks: all`, a message counts as sent when all in-sync replicas have it, and retries do not repeat it. */
export async function openQueue(spec: KafkaSpec, scope: FilterScope): Promise<KafkaQueue> {
  const { backend, partitioner, acks } = spec;
  const isDurable = acks !== 1;
  const url = `kafka://${backend.join(',')}`;
  const trouble = scope.trouble(url);
  const onFallback = scope.trouble(url, 'sending to Kafka without idempotence, so a retry can repeat messages');
  const options = { ...securityOf(spec, scope), partitioner, isDurable };
  // The library is only loaded where it is used.
  const { Producer } = await import('./producer.ts');
  const brokers = new Producer(backend, scope.outbound, options);
  const batches = new Batches({
    brokers,
    timer: (ms, fn) => scope.timer(ms, fn),
    now: () => scope.now(),
    isIdempotent: isDurable,
    onFallback,
  });
  return {
    add(topic, message, done) {
      const isTaken = batches.add(topic, message, (error) => {
        scope.count(error === null ? 'sent' : 'lost');
        if (error !== null) trouble(error);
        done?.(error);
      });
      if (!isTaken) scope.count('full');
      return isTaken;
    },
    flush: () => batches.emptied(),
    dispose: () => void scope.timer(closeMs, () => brokers[Symbol.dispose]()),
  };
}

interface Choice {
  readonly default?: string | undefined;
  readonly dynamic?: { readonly header: string } | undefined;
}

/** Selects a topic or a key. Header values and the result have one character per byte. */
export function choice({ default: fixed = '', dynamic }: Choice): (headers: HeaderList) => string {
  const other = Buffer.from(fixed).toString('latin1');
  if (dynamic === undefined) return () => other;
  const name = dynamic.header.toLowerCase();
  return (headers) => headers.get(name) || other;
}
