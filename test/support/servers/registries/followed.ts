// A real driver and watcher on a test server, behind a relay, with everything that they deliver.

import type { TlsOptions } from 'node:tls';
import { expect } from 'vitest';
import { logTo, type LogFields } from '#proxy/common/process/log.ts';
import type { Driver } from '#operator/features/registries/discovery/driver.ts';
import { drivers } from '#operator/features/registries/discovery/drivers.ts';
import type { Credentials } from '#operator/features/registries/discovery/transport.ts';
import { RegistryWatcher } from '#operator/features/registries/discovery/watcher.ts';
import {
  serviceRegistrySchema,
  type ServiceRegistrySpec,
} from '#operator/features/registries/resources/service-registry.ts';
import { reportMeasurement } from '#test/support/full-run.ts';
import type { RegistryServer } from './registry-server.ts';
import { startRelay, type Relay } from './relay.ts';

export interface FollowOptions {
  readonly credentials?: Credentials;
  readonly tls?: TlsOptions;
  /** Changes the spec of the server. */
  readonly spec?: (spec: ServiceRegistrySpec) => Partial<ServiceRegistrySpec>;
}

export interface Followed extends AsyncDisposable {
  readonly relay: Relay;
  readonly watcher: RegistryWatcher;
  /** Each list that was delivered, as sorted `address:port`. */
  readonly history: readonly (readonly [service: string, places: readonly string[]])[];
  readonly warnings: readonly LogFields[];
  /** These methods wait until the expected state is reached. */
  has(service: string, places: readonly string[]): Promise<void>;
  is(state: string, reason?: string): Promise<void>;
}

export const soon = { interval: 10, timeout: 20_000 };
const timing = { firstMs: 10, unreachableMs: 80, maxBackOffMs: 80, confirmMs: 20, startMs: 60_000 };

/** Waits for `outcome`. With EASEGRESS_JUDGE=figures, a wait longer than `ms` is reported. */
export async function within(ms: number, outcome: Promise<unknown>): Promise<void> {
  const begun = performance.now();
  await outcome;
  reportMeasurement('delay in ms', performance.now() - begun, ms);
}

export function driverOf({ type }: ServiceRegistrySpec): Promise<Driver> {
  return drivers[type]?.() ?? Promise.reject(new Error(`${type} has no driver`));
}

export async function follow(
  server: Pick<RegistryServer, 'ports' | 'spec'>,
  services: readonly string[],
  options: FollowOptions = {},
): Promise<Followed> {
  const relay = await startRelay(server.ports, options.tls);
  const given = serviceRegistrySchema.parse({ ...server.spec(relay), ...(relay.tls && { tls: {} }) });
  const spec = { ...given, ...options.spec?.(given) };
  const history: [string, string[]][] = [];
  const warnings: LogFields[] = [];
  const watcher = new RegistryWatcher({
    driver: await driverOf(spec),
    spec,
    credentials: options.credentials ?? {},
    allows: (address) => address === '127.0.0.1',
    log: logTo((level, fields) => {
      if (level === 'warn') warnings.push(fields);
    }),
    onInstances: (service, instances) =>
      history.push([service, instances.map((i) => `${i.address}:${i.port}`).toSorted()]),
    timing,
  });
  watcher.want(new Set(services));
  return {
    relay,
    watcher,
    history,
    warnings,
    async has(service, places) {
      const now = (): object => ({ places: history.findLast(([name]) => name === service)?.[1], ...watcher.state });
      await expect.poll(now, soon).toEqual(expect.objectContaining({ places }));
    },
    is: (state, reason) =>
      expect.poll(() => watcher.state, soon).toMatchObject({ state, ...(reason !== undefined && { reason }) }),
    async [Symbol.asyncDispose]() {
      await watcher[Symbol.asyncDispose]();
      relay[Symbol.dispose]();
    },
  };
}
