// The balancer of a Service with `sessionAffinity: ClientIP`: all requests of a client address go to the same target.

import type { Balancer } from './balancer.ts';
import { type NamedTarget, Rendezvous } from './hashing.ts';

export function createClientAffinity<T extends NamedTarget>(targets: readonly T[]): Balancer<T> {
  const hash = new Rendezvous(targets);
  return { position: 0, pick: (_, { client, passed } = {}) => hash.find(client?.address ?? '', passed) };
}
