// The drivers by type of registry. Each is loaded when a ServiceRegistry first needs it.

import type { RegistryType } from '../resources/service-registry.ts';
import type { Driver } from './driver.ts';

export type Drivers = Readonly<Partial<Record<RegistryType, () => Promise<Driver>>>>;

export const drivers: Drivers = {
  // Registries with an HTTP API of their own.
  consul: async () => (await import('../drivers/consul/driver.ts')).consul,
  eureka: async () => (await import('../drivers/eureka/driver.ts')).eureka,
  nacos: async () => (await import('../drivers/nacos/driver.ts')).nacos,
  // Key-value stores.
  etcd: async () => (await import('../drivers/etcd/driver.ts')).etcdDriver,
  zookeeper: async () => (await import('../drivers/zookeeper/driver.ts')).zookeeperDriver,
  // Lists that are polled.
  dns: async () => (await import('../drivers/dns/driver.ts')).dnsDriver,
  http: async () => (await import('../drivers/http/driver.ts')).httpDriver,
};
