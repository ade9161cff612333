// The balancer of a Service with `sessionAffinity: ClientIP`: all requests of a client address go to the same target.

import type { Balancer } from './balancer.ts';
import { type NamedTarget, rendezvousOf } from './hashing.ts';

export function createClientAffinity<T extends NamedTarget>(targets: readonly T[]): Balancer<T> {
  const hash = rendezvousOf(targets);
  return { position: 0, pick: (_, { client, passed } = {}) => hash.find(client?.address ?? '', passed) };
}
