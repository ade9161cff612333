// Service registries: pools get instances from Consul, Eureka, Nacos, etcd and ZooKeeper, and Services are announced there.

import { sourcesIn } from '#proxy/common/primitives/schema/sourced-text.ts';
import { provide } from '#operator/compile/engine/graph.ts';
import { discovery } from '#operator/compile/hooks.ts';
import { precedenceText, precedenceOf } from '#operator/compile/routes/hosts.ts';
import { registryClaims } from './compile/admitted.ts';
import { discovered, discoveryOf } from './compile/pools.ts';
import { registryCell } from './compile/registry.ts';
import type { Extension } from '#operator/extension.ts';
import { readerOf, statusWriterOf } from '#operator/kubernetes/access.ts';
import { isOtherGroup } from '#operator/resources/api-groups.ts';
import { readDocument } from '#operator/resources/documents.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { configMapsIn } from '#operator/resources/references.ts';
import { type DiscoveredAddress, discoveredKind } from './resources/discovered-service.ts';
import { isEasegressRegistry, serviceRegistryOf } from './resources/easegress-registries.ts';
import { readRegistry } from './resources/read-registry.ts';
import { serviceRegistrySchema, serviceRegistryKind, type ServiceRegistrySpec } from './resources/service-registry.ts';
import { registryFields } from './settings.ts';

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Whether a cluster's ServiceRegistries are watched. */
    readonly registries?: boolean;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    ServiceRegistry: ServiceRegistrySpec;
  }
}

const kind: ResourceKind = {
  ...serviceRegistryKind,
  enabled: (options) => options.registries === true,
  alwaysListed: true,
  read: ({ spec }) => readRegistry(spec),
  references: ({ spec, namespace }) => configMapsIn(spec, namespace),
  sources: (spec) => sourcesIn(serviceRegistrySchema, spec),
};

export const registries: Extension = {
  kinds: [kind],
  rbac: [readerOf(kind), statusWriterOf(kind, 'ServiceRegistries get no conditions')],
  fromDocument(document, location, kinds) {
    const declared = String(document['kind']);
    const isRegistry = isEasegressRegistry(declared) && !isOtherGroup(document['apiVersion'], kinds);
    return isRegistry ? readDocument(serviceRegistryOf(declared, document), location, kinds) : null;
  },
  flags: { operator: registryFields },
  options: (settings) => ({ registries: settings.registries }),
  compile: {
    outputs: { ServiceRegistry: registryCell },
    inputs: {
      // Type-safe because only this feature makes the kind.
      [discoveredKind]: (graph, key, spec) =>
        graph.set(discovered, key, spec && (spec['addresses'] as DiscoveredAddress[])),
    },
    claims(object, { add, source }) {
      if (object.kind !== 'ServiceRegistry') return;
      const member = precedenceText(precedenceOf(source, object.createdAt));
      add(registryClaims, { key: object.namespace, member, value: object.name });
    },
    provides: [provide(discovery, (read, { pool }, ...rest) => discoveryOf(read, pool, ...rest))],
  },
  start: async (context) => (await import('./start.ts')).startRegistries(context),
};
