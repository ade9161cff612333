// Derives the standby of a pool as a second pool, which upstreams.ts compiles like any other. The standby is a backend of the
// same route: it has the settings of the pool and of the route's policies, but the policies of its own Service. It gets
// no sessions, which would outlast the outage. Only its own Service's policies give it a health check or a circuit breaker.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { PoolUse } from '#proxy/common/contract/filter-schema.ts';
import { standbyOf } from '#proxy/common/contract/units/names.ts';
import type { Pool } from '#proxy/filters/schemas.ts';
import { titleOf } from '#operator/resources/object.ts';
import type { AppliedPolicies, BackendScope } from '../backend-policies/apply.ts';
import { mergedPolicies, serviceTargets, targetsWithPolicies } from '../backend-policies/merge.ts';
import type { Source } from '../engine/emit.ts';
import type { Reader } from '../engine/graph.ts';
import type { Place } from '../engine/inputs.ts';
import { isGeneralTarget } from '../targets.ts';
import { backendService, portNamed, type ServiceReference, serviceNamed } from '../tenancy/references.ts';
import { hasReadyEndpoint } from './endpoints.ts';
import type { PooledFilter } from './pooled-filter.ts';

export interface StandbyPool {
  readonly filter: PooledFilter;
  readonly use: PoolUse;
  /** The BackendPolicy that names the standby. Undefined if the pool does. */
  readonly policy: Source | undefined;
}

/** Returns the standby of the pool `use`, or the findings that say why it has none. */
export function standbyPoolOf(
  read: Reader,
  filter: PooledFilter,
  use: PoolUse,
  applied: AppliedPolicies | null,
): StandbyPool | { readonly found: readonly Diagnostic[] } {
  // Type-safe because the schema of the filter has checked the pool.
  const own = use.pool as Pool;
  const { standby } = applied?.pool ?? own;
  if (standby === undefined) return none;
  const named = applied?.fields.find(({ path }) => path[0] === 'standby')?.from;
  const policy = applied?.sources.find(({ origin }) => origin === named);
  const { origin: owner } = filter.sources.at(-1) ?? filter.sources[0];
  const place = { object: filter.place.object, path: `${filter.place.path}.${standbyOf(use.path)}` };
  const leftOut = (reason: string) => ({
    found: [
      diagnostic('PoolSettingIgnored', place.object, place.path, `the backend has no standby, because ${reason}`),
    ],
  });
  const main = own.service && (filter.service ?? own.service);
  const home = main?.namespace || owner.namespace;
  if (policy !== undefined && policy.origin.namespace !== home)
    return leftOut(`${titleOf(policy.origin)} is not in the namespace of its Service; set the standby in ${home}`);
  let service: ServiceReference | undefined;
  let connection: ReturnType<NonNullable<BackendScope['connectionTo']>> | undefined;
  if (standby.service !== undefined) {
    const resolved = standbyServiceNamed(read, standby.service, { ...place, from: policy?.origin ?? owner });
    // A policy reports a missing Service itself.
    if ('missing' in resolved) return policy === undefined ? { found: [resolved.missing] } : none;
    const { namespace, name, port } = resolved.found;
    // A policy for a whole route covers all of its backends, and one of them may be the standby itself.
    if (namespace === home && name === main?.name && [port.port, port.name].includes(main.port)) return none;
    service = { ...standby.service, namespace };
    connection = filter.scope?.connectionTo?.({ namespace, name, port: port.port });
  }
  if (connection !== undefined && 'fault' in connection) return leftOut(connection.fault);
  const { healthCheck: _check, stickySession: _sessions, ...loadBalance } = own.loadBalance;
  const pool: Pool = {
    ...own,
    ...notInherited,
    ...connection?.pool,
    loadBalance,
    service,
    servers: standby.servers ?? [],
  };
  return {
    filter: {
      ...filter,
      spec: { ...filter.spec, ...connection?.filter },
      service: undefined,
      scope: filter.scope && scopeOfStandby(read, filter.scope, service),
    },
    // The role is `standby` for the main pool, and `standby#0` for `candidate#0`.
    use: { ...use, path: standbyOf(use.path), role: use.role.replace(/^[a-z]+/, 'standby'), pool },
    policy,
  };
}

const none = { found: [] };

/** The pool's rate limit is left out, because a request has already passed it when it moves to the standby. */
const notInherited: Partial<Pool> = {
  standby: undefined,
  serviceRegistry: undefined,
  serviceName: undefined,
  registries: undefined,
  healthCheck: undefined,
  circuitBreakerPolicy: undefined,
  memoryCache: undefined,
  rateLimiterPolicy: undefined,
};

function scopeOfStandby(read: Reader, scope: BackendScope, service: ServiceReference | undefined): BackendScope {
  const standbyTargets = targetsWithPolicies(read, service === undefined ? [] : serviceTargets(read, service, ''));
  const targets = [
    ...scope.targets.filter(isGeneralTarget),
    ...standbyTargets,
    ...scope.targets.filter((key) => !isGeneralTarget(key) && !key.startsWith('Service/')),
  ];
  return { ...scope, targets, standbyTargets, persistence: undefined, isInSplit: false };
}

/** Whether the policies of `scope` give the Service `main` a standby that has a ready Pod. */
export function hasReadyStandby(
  read: Reader,
  main: ServiceReference & { readonly namespace: string },
  { targets, connectionTo }: BackendScope,
): boolean {
  const { namespace } = main;
  const { settings, fields } = mergedPolicies(read, targets);
  const standby = settings.standby?.service;
  const policy = fields.find(({ path }) => path[0] === 'standby')?.from;
  const spec = backendService(read, namespace, main);
  if (standby === undefined || policy?.namespace !== namespace) return false;
  if (spec === undefined || portNamed(spec, main.port) === undefined) return false;
  const resolved = standbyServiceNamed(read, standby, { object: policy, path: 'spec.standby' });
  if ('missing' in resolved) return false;
  const { name, port, endpoints } = resolved.found;
  return (
    !('fault' in (connectionTo?.({ namespace, name, port: port.port }) ?? {})) && read.get(hasReadyEndpoint, endpoints)
  );
}

/** Resolves the Service of the `standby` at `place`, which must be in the namespace of the object that names it. */
export function standbyServiceNamed(
  read: Reader,
  reference: ServiceReference,
  { object, path, from = object }: Place,
): ReturnType<typeof serviceNamed> {
  const { namespace } = from;
  if ((reference.namespace || namespace) !== namespace) {
    const message = `a standby must be in the namespace ${namespace}, not in ${reference.namespace}; remove \`namespace\``;
    return { missing: diagnostic('CrossNamespaceReference', object, `${path}.service.namespace`, message) };
  }
  // The usual remedies do not fit: a BackendPolicy has no `servers`, and a standby cannot be in another namespace.
  if (backendService(read, namespace, reference)?.type === 'ExternalName') {
    const message = `Service ${namespace}/${reference.name} is of type ExternalName, which cannot be a standby; use a Service with an EndpointSlice, or \`standby.servers\` in the pool of a Pipeline`;
    return { missing: diagnostic('ServiceNotFound', object, `${path}.service.name`, message) };
  }
  return serviceNamed(read, { ...reference, namespace }, { object, path: `${path}.service`, from });
}
