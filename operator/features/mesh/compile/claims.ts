// Splits a ServiceMesh into its services and canaries, so that an edit of one service compiles only what uses it. If two
// objects of a namespace have the same service or canary, the older one counts.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import { isService } from '#operator/dialects/gateway-api/resources/shared.ts';
import {
  accountsOf,
  meshBounds,
  type MeshCanary,
  type MeshService,
  type MeshTlsMode,
  referredService,
} from '../resources/service-mesh.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { digest, type Source } from '#operator/compile/engine/emit.ts';
import type { InputKind, Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';

export interface ServiceClaim {
  readonly service: MeshService;
  readonly mode: MeshTlsMode;
  readonly canaryHeader: string;
  /** Its `inputs` cover only the fields above. */
  readonly source: Source;
}

/** What decides who may call a service, and whom it may call. */
export interface DirectoryEntry {
  readonly namespace: string;
  readonly name: string;
  readonly tenant: string;
  readonly accounts: readonly string[];
  /** Callers from other tenants, as `namespace/name`. The name may be `*`. */
  readonly guests: readonly string[];
  /** The ServiceMesh lists `serviceAccounts` for the service, so the accounts of its Pods are not added. */
  readonly hasFixedAccounts?: boolean;
  /** The entry stands for intercepted Pods that no ServiceMesh lists. They only count as callers. */
  readonly isUnlisted?: true;
}

export interface CanaryClaim {
  readonly canary: MeshCanary;
  readonly source: Source;
}

export type MeshClaimValue = ServiceClaim | DirectoryEntry | CanaryClaim | string;

type Claims<T> = InputKind<Group<T> | null>;

/** Key: `namespace/name` of the service. */
export const meshServices: Claims<ServiceClaim> = { name: 'mesh-services', level: 0, absent: null };

/** By name, then by age. Key: the namespace. */
export const meshEntries: Claims<DirectoryEntry> = { name: 'mesh-entries', level: 0, absent: null };

/** By name, then by age. Key: the namespace. */
const meshCanaries: Claims<CanaryClaim> = { name: 'mesh-canaries', level: 0, absent: null };

/** By a Service's `namespace/name`: keys of the routes in its namespace that have it as parent, oldest first. */
export const meshRoutes: Claims<string> = { name: 'mesh-routes', level: 0, absent: null };

interface MeshClaim {
  readonly kind: Claims<MeshClaimValue>;
  readonly key: string;
  readonly member: string;
  readonly value: MeshClaimValue;
}

export function* meshClaims(object: TypedObject, origin: Origin): Generator<MeshClaim> {
  const { namespace, createdAt } = object;
  const age = `${createdAt} ${object.name}`;
  if (object.kind === 'HTTPRoute' || object.kind === 'GRPCRoute') {
    const own = object.spec.parentRefs.filter((ref) => isService(ref) && (ref.namespace ?? namespace) === namespace);
    const value = `${object.kind}/${namespace}/${object.name}`;
    for (const name of new Set(own.map((ref) => ref.name))) {
      yield { kind: meshRoutes, key: `${namespace}/${name}`, member: `${age} ${object.kind}`, value };
    }
  }
  if (object.kind !== 'ServiceMesh') return;
  const { services, canaries, canaryHeader, mtls } = object.spec;
  for (const service of services) {
    const configured = { service, mode: mtls.mode, canaryHeader };
    const value = { ...configured, source: { origin, inputs: digest(configured) } };
    yield { kind: meshServices, key: `${namespace}/${service.name}`, member: age, value };
    yield { kind: meshEntries, key: namespace, member: `${service.name} ${age}`, value: entryOf(service, namespace) };
  }
  for (const canary of canaries) {
    const value = { canary, source: { origin, inputs: digest(canary) } };
    yield { kind: meshCanaries, key: namespace, member: `${canary.name} ${age}`, value };
  }
}

function entryOf(service: MeshService, namespace: string): DirectoryEntry {
  const guests = service.allow.flatMap(({ from }) => from.map((entry) => referredService(entry, namespace)));
  return {
    namespace,
    name: service.name,
    tenant: service.tenant,
    accounts: accountsOf(service),
    hasFixedAccounts: service.serviceAccounts !== undefined,
    guests: guests.map((guest) => `${guest.namespace}/${guest.name}`),
  };
}

export function meshService(read: Reader, namespace: string, name: string): ServiceClaim | null {
  return read.get(meshServices, `${namespace}/${name}`)?.first()?.value ?? null;
}

/** The canaries of a namespace, in the order in which their rules are tried, up to the limit. */
export function canariesOf(read: Reader, namespace: string): CanaryClaim[] {
  const all = Array.from(read.get(meshCanaries, namespace)?.entries() ?? [], ([, claim]) => claim);
  return all
    .filter(({ canary }, index) => canary.name !== all[index - 1]?.canary.name)
    .toSorted((a, b) => a.canary.priority - b.canary.priority)
    .slice(0, meshBounds.canaries);
}
