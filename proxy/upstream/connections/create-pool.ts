// Selects the kind of pool for the connections to one endpoint.

import type { Clock } from '#proxy/common/process/clock.ts';
import { AutoPool } from './auto-pool.ts';
import type { ConnectDeps, ConnectTarget } from './connect.ts';
import { Http2Pool } from './http2-pool.ts';
import type { IdleBudget } from './idle.ts';
import { EndpointPool, type Pool } from './pool.ts';
import { type ClientTargets, RelayedPool } from './relayed-pool.ts';

interface PoolSettings {
  readonly clientTargets: ClientTargets | null;
  readonly clock: Clock;
}

export function createPool(to: ConnectTarget, deps: ConnectDeps, budget: IdleBudget, settings: PoolSettings): Pool {
  const { clientTargets, clock } = settings;
  if (clientTargets === null) return plainPool(to, deps, budget, clock);
  return new RelayedPool({ target: to, clientTargets }, (...each) => plainPool(...each, clock), deps, budget);
}

function plainPool(to: ConnectTarget, deps: ConnectDeps, budget: IdleBudget, clock: Clock): Pool {
  switch (to.protocol) {
    case 'http2':
      return new Http2Pool(to, deps, budget);
    case 'auto':
      return new AutoPool(to, deps, budget, () => clock.now());
    case 'http1':
      return new EndpointPool(to, deps, budget);
  }
}
