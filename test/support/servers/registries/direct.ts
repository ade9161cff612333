// Single calls of a driver, without a watcher around it.

import type { Driver } from '#operator/features/registries/discovery/driver.ts';
import { type Credentials, Transport } from '#operator/features/registries/discovery/transport.ts';
import { serviceRegistrySchema } from '#operator/features/registries/resources/service-registry.ts';
import { driverOf } from './followed.ts';
import type { RegistryServer } from './registry-server.ts';

export interface Direct extends Disposable {
  readonly driver: Driver;
  readonly transport: Transport;
}

/** `settings` are added to the spec of the server. */
export async function direct(
  server: Pick<RegistryServer, 'spec'>,
  settings = {},
  credentials: Credentials = {},
): Promise<Direct> {
  const spec = serviceRegistrySchema.parse({ ...server.spec({ tls: false, portOf: (port) => port }), ...settings });
  const closed = new AbortController();
  const transport = new Transport({
    spec,
    credentials,
    turn: 0,
    allows: (to) => to === '127.0.0.1',
    signal: closed.signal,
  });
  return { driver: await driverOf(spec), transport, [Symbol.dispose]: () => closed.abort() };
}
