// The drivers by type of registry. Each is loaded when a ServiceRegistry first needs it.

import type { RegistryType } from '#operator/resources/registry/service-registry.ts';
import type { Driver } from './driver.ts';

export type Drivers = Readonly<Partial<Record<RegistryType, () => Promise<Driver>>>>;

export const drivers: Drivers = {
  // Registries with an HTTP API of their own.
  // Key-value stores.
  etcd: async () => (await import('./etcd/driver.ts')).etcdDriver,
  zookeeper: async () => (await import('./zookeeper/driver.ts')).zookeeperDriver,
};
