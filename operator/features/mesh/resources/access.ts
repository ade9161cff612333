// Declares for `easegress diff` how a change of each field of a ServiceMesh affects who can call which service.

import {
  type AccessFields,
  type AccessRule,
  type Direction,
  group,
  harmless,
  noDirection,
  weakerIf,
  weakerIfAdded,
  weakerIfSet,
} from '#proxy/common/contract/access.ts';
import { memberOf } from '#proxy/common/primitives/mapping.ts';
import { rateLimiterAccess } from '#proxy/filters/schemas.ts';
import { globalTenant, type MeshService } from './service-mesh.ts';

const fromStrictToOpen: readonly unknown[] = ['strict', 'permissive', 'disable'];

/** A service that moves to another tenant loses some callers and gains others. The global tenant admits all callers. */
const tenant: AccessRule = (_, after) => (after === globalTenant ? 'weaker' : 'unknown');

/**
 * Without `serviceAccounts`, the allowed accounts are the one named after the service and those of its intercepted
 * Pods.
 */
const serviceAccounts: AccessRule = (before, after, parents) => {
  if (after === undefined) return 'weaker';
  const direction = weakerIfAdded(before ?? [parents[0]['name']], after, parents);
  return before === undefined && direction === 'weaker' ? 'unknown' : direction;
};

type Grant = MeshService['allow'][number];

/**
 * A change of `allow` is harmless if an old grant covers each new one. Different regular expressions cannot be
 * compared.
 */
function allow(before: unknown, after: unknown): Direction {
  // `diff` only passes values that the schema has accepted.
  const [old, now] = [before, after] as [Grant[], Grant[]];
  const directions = now.flatMap(({ from, methods, pathRegex }) =>
    from.flatMap((caller) =>
      (methods.length === 0 ? [null] : methods).map((method): Direction => {
        const wider = old.filter((grant) => admits(grant, caller, method));
        if (wider.some((grant) => (grant.pathRegex ?? pathRegex) === pathRegex)) return 'harmless';
        return wider.length > 0 && pathRegex !== undefined ? 'unknown' : 'weaker';
      }),
    ),
  );
  return (['weaker', 'unknown'] as const).find((one) => directions.includes(one)) ?? 'harmless';
}

/** `method` is null for all methods. */
function admits({ from, methods }: Grant, caller: string, method: Grant['methods'][number] | null): boolean {
  const hasCaller = from.includes(caller) || from.includes(caller.replace(/[^/]+$/, '*'));
  return hasCaller && (methods.length === 0 || (method !== null && methods.includes(method)));
}

export const meshServiceAccess: AccessFields = {
  tenant,
  serviceAccounts,
  allow,
  // The sidecar of the called service decides who may call. `calls` and `mock` only act in the sidecars of callers.
  ...harmless('name', 'calls', 'mock', 'protocol', 'loadBalance', 'outlierDetection'),
  resilience: {
    ...harmless('retry', 'circuitBreaker', 'timeLimiter', 'failureCodes'),
    rateLimiter: group(
      (before) => weakerIf(before !== undefined && memberOf(before, 'mode') !== 'log'),
      rateLimiterAccess,
    ),
  },
};

export const serviceMeshAccess: AccessFields = {
  className: noDirection,
  mtls: { mode: (before, after) => weakerIf(fromStrictToOpen.indexOf(after) > fromStrictToOpen.indexOf(before)) },
  services: meshServiceAccess,
  canaries: group(() => 'harmless', {
    ...harmless('name', 'priority', 'selector', 'trafficRules'),
    fallback: weakerIfSet,
  }),
  ...harmless('canaryHeader'),
};
