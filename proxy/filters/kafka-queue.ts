// What the Kafka filters share at run time: a bounded queue in front of a producer. It counts each message as `sent` or
// `lost`, and logs why sending fails.

import type { HeaderList } from '#proxy/exchange/headers.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { Batches, type Done, type Message } from './kafka-batches.ts';
import { openSender } from './kafka-producer.ts';
import type { KafkaSpec } from './kafka-schema.ts';
import { securityOf } from './kafka-security.ts';

export interface KafkaQueue {
  /** False when the queue is full. Otherwise `done` is called later, within 20 s. */
  readonly add: (topic: string, message: Message, done?: Done) => boolean;
  readonly flush: () => Promise<void>;
  readonly dispose: () => void;
}

const closeMs = 15_000;

/** With `isDurable`, messages keep their order and count as sent when all in-sync replicas have them. */
export async function openQueue(spec: KafkaSpec, scope: FilterScope, { isDurable = false } = {}): Promise<KafkaQueue> {
  const { backend, partitioner } = spec;
  const trouble = scope.trouble(`kafka://${backend.join(',')}`);
  const sender = await openSender(backend, scope, { ...securityOf(spec, scope), partitioner, isDurable });
  const batches = new Batches({
    send: (topic, messages) => sender.send(topic, messages),
    timer: (ms, fn) => scope.timer(ms, fn),
    now: () => scope.now(),
    isOrdered: isDurable,
  });
  return {
    add: (topic, message, done) =>
      batches.add(topic, message, (error) => {
        scope.count(error === null ? 'sent' : 'lost');
        if (error !== null) trouble(error);
        done?.(error);
      }),
    flush: () => batches.emptied(),
    dispose() {
      batches[Symbol.dispose]();
      // Leaves time to send the last messages.
      scope.timer(closeMs, () => sender[Symbol.dispose]());
    },
  };
}

interface Choice {
  readonly default?: string | undefined;
  readonly dynamic?: { readonly header: string } | undefined;
}

/** Selects a topic or a key. Header values have one character per byte, as has the result. */
export function choice({ default: fixed = '', dynamic }: Choice): (headers: HeaderList) => string {
  const other = Buffer.from(fixed).toString('latin1');
  if (dynamic === undefined) return () => other;
  const name = dynamic.header.toLowerCase();
  return (headers) => headers.get(name) || other;
}
