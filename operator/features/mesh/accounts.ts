// Which ServiceAccounts may act as a service of the mesh, according to the ServiceMeshes in the store.

import type { MeshServiceName } from '#proxy/common/contract/sidecar.ts';
import { readServiceMesh } from './resources/read-service-mesh.ts';
import { accountsOf, serviceMeshKind } from './resources/service-mesh.ts';
import type { RawObject } from '#operator/resources/object.ts';
import type { Store } from '#operator/control/store.ts';

type Accounts = ReadonlyMap<string, readonly string[]>;

/** The result is empty for a service that no valid ServiceMesh lists. If several do, the oldest one counts. */
export function meshAccounts(store: Store, className: string): (service: MeshServiceName) => readonly string[] {
  const parsed = new WeakMap<RawObject, Accounts>();
  let meshes = new Map<string, RawObject[]>();
  let sequence = -1;
  return ({ namespace, name }) => {
    if (sequence !== store.sequence) {
      sequence = store.sequence;
      const all = store.list(serviceMeshKind.kind).toSorted((a, b) => a.createdAt.localeCompare(b.createdAt));
      meshes = Map.groupBy(all, (mesh) => mesh.namespace);
    }
    for (const mesh of meshes.get(namespace) ?? []) {
      const services = parsed.get(mesh) ?? servicesOf(mesh, className);
      parsed.set(mesh, services);
      const accounts = services.get(name);
      if (accounts !== undefined) return accounts;
    }
    return [];
  };
}

function servicesOf({ spec }: RawObject, className: string): Accounts {
  const { value } = readServiceMesh(spec);
  const services = value?.className === className ? value.services : [];
  return new Map(services.map((service) => [service.name, accountsOf(service)]));
}
