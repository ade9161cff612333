// etcd: an instance is the key `<prefix><service>/<id>`. One watch covers the prefix.

import type { Announcement, Driver, Instance } from '#operator/features/registries/discovery/driver.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import type { Transport } from '#operator/features/registries/discovery/transport.ts';
import { inBatches } from '#operator/features/registries/discovery/metadata.ts';
import { Rereading } from '#operator/features/registries/discovery/rereading.ts';
import {
  announcedIn,
  instancesOf,
  markedId,
  markedName,
  type Entry,
} from '#operator/features/registries/discovery/stored-instances.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { changedKeys, probe, put, remove, scan } from './client.ts';

export const etcdDriver: Driver = {
  async watch(transport, watch) {
    const prefix = prefixOf(transport);
    const changes = changedKeys(transport, prefix);
    if ((await changes.next()).done === true) return;
    const rereading = new Rereading(transport, watch);
    const follow = async (): Promise<void> => {
      for await (const keys of changes) for (const key of keys) rereading.changed(partsOf(key, prefix).service);
    };
    const reader = {
      read: (services: readonly string[]) => readAll(transport, services),
      probe: () => probe(transport, prefix),
    };
    await Promise.race([follow(), rereading.run(reader)]);
  },

  async read(transport, service) {
    const result = (await readAll(transport, [service])).get(service) ?? [];
    if (result instanceof RegistryError) throw result;
    return result;
  },

  announcer: {
    async list(transport, owner) {
      const prefix = prefixOf(transport);
      const found: Announcement[] = [];
      await scan(transport, prefix, ({ key, value }) => {
        const { service, name } = partsOf(key, prefix);
        const id = markedId(name, owner);
        if (id !== null) found.push({ ...announcedIn(value), service, id });
      });
      return found;
    },
    put(transport, owner, announcement) {
      const { service: serviceName, id, address, port, scheme = 'http', tags = [], weight = 0 } = announcement;
      // Easegress's format, plus the field that the gRPC resolver for Go reads.
      const Addr = joinHostPort(address, port);
      const value = { serviceName, instanceID: markedName(id, owner), address, port, scheme, tags, weight, Addr };
      return put(transport, { key: keyOf(transport, owner, announcement), value: JSON.stringify(value) });
    },
    remove: (transport, owner, announcement) => remove(transport, keyOf(transport, owner, announcement)),
  },
};

async function readAll(
  transport: Transport,
  services: readonly string[],
): Promise<Map<string, readonly Instance[] | RegistryError>> {
  const prefix = prefixOf(transport);
  const readOne = async (service: string) => {
    const entries: Entry[] = [];
    await scan(transport, `${prefix}${service}/`, ({ key, value }) => {
      const parts = partsOf(key, prefix);
      // The range of `a` also holds the service `a/b`.
      if (parts.service === service) entries.push({ name: parts.name, value });
    });
    return [service, instancesOf(entries)] as const;
  };
  return new Map(await inBatches(services, readOne));
}

function prefixOf({ spec }: Transport): string {
  const { prefix } = spec.etcd;
  return prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`;
}

/** The name of a service may have slashes, but an id may not. */
function partsOf(key: string, prefix: string): { readonly service: string; readonly name: string } {
  const slash = key.lastIndexOf('/');
  return { service: key.slice(prefix.length, Math.max(slash, 0)), name: key.slice(slash + 1) };
}

function keyOf(transport: Transport, owner: string, { service, id }: Announcement): string {
  return `${prefixOf(transport)}${service}/${markedName(id, owner)}`;
}
