// BackendPolicy: pool settings for the backends of Ingresses, routes and Services, which have no pool that users could
// edit. Its fields are those of pools and resilience policies. None of them restricts access, so an invalid policy is
// ignored and closes no route. Only `standby` selects a backend, so it only applies to Services of the policy's namespace.

import { z } from 'zod';
import { isMapping, listOf, type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { list, map, text } from '#proxy/common/primitives/schema/fields.ts';
import { checkPool, type Pool, poolSchema, standbyServiceSchema } from '#proxy/filters/schemas.ts';
import type { ResourceKind } from './kind.ts';
import { circuitBreakerSchema, retrySchema, timeLimiterSchema } from './pipeline/resilience.ts';
import { type PolicyTarget, targetSchemaOf } from './policy-target.ts';
import { invalidField, isError, type Reading, splitPath } from './validation/finding.ts';
import { readFields } from './validation/read-fields.ts';

const pool = poolSchema.shape;
const nameAndKind = { name: true, kind: true } as const;

const healthCheckSchema = pool.healthCheck
  .unwrap()
  .omit({ pass: true, username: true, password: true })
  .extend({
    headers: map(text('Value.', 8192), 64, 'Request headers; `Host` overrides the host.').default({}),
    useRouteHost: z
      .boolean()
      .meta({ description: "Sends the hostname of the Ingress or route as `Host`, instead of the Pod's address." })
      .optional(),
  })
  .meta({ description: 'Active health checks. Sidecars run none.' });

export const backendSettingsSchema = z.strictObject({
  timeout: pool.timeout.meta({
    description:
      'Timeout of each attempt until the response starts; 0 disables it. Default: that of the route. gRPC calls do not inherit it from a class, Gateway or listener.',
  }),
  connectTimeout: pool.connectTimeout,
  idleTimeout: pool.idleTimeout,
  timeLimiter: timeLimiterSchema
    .omit(nameAndKind)
    .meta({
      description:
        'Limits the time of a request, retries included. gRPC calls do not inherit it from a class, Gateway or listener.',
    })
    .optional(),
  retry: retrySchema.omit(nameAndKind).meta({ description: 'Retries failed attempts.' }).optional(),
  circuitBreaker: circuitBreakerSchema
    .omit(nameAndKind)
    .meta({
      description: 'Stops sending requests to a backend that fails too often. Each route has its own for each backend.',
    })
    .optional(),
  failureCodes: pool.failureCodes
    .unwrap()
    .meta({
      description:
        'Status codes that retries, breakers and outlier detection count as failures. gRPC statuses count as their HTTP equivalents. Default: 500 and above.',
    })
    .optional(),
  outlierDetection: pool.outlierDetection,
  healthCheck: healthCheckSchema.optional(),
  loadBalance: pool.loadBalance
    .unwrap()
    .omit({ healthCheck: true })
    .meta({ description: 'Load balancing between the endpoints of a backend, and sticky sessions.' })
    .optional(),
  maxConcurrentRequests: pool.maxConcurrentRequests.unwrap().optional().meta({
    description: 'Maximum requests in progress from each route to each backend, per proxy. Further ones get 503.',
  }),
  bufferRequests: pool.bufferRequests,
  compression: pool.compression
    .unwrap()
    .meta({ description: 'Compresses responses for clients that accept it.' })
    .optional(),
  standby: z
    .strictObject({ service: standbyServiceSchema })
    .meta({
      description:
        'Takes the requests that reach no endpoint of the backend. Only for Services of this namespace; not for the targets IngressClass and Gateway, and not in sidecars.',
    })
    .optional(),
});

/**
 * The schema for the result of merging valid policies. It must accept every combination, so it has no limit on the
 * number of health check headers. No other field can grow in a merge, because each list comes from a single policy.
 */
export const mergedSettingsSchema = backendSettingsSchema.extend({
  healthCheck: healthCheckSchema.extend({ headers: z.record(z.string(), z.string()).default({}) }).optional(),
});

export type BackendSettings = z.infer<typeof backendSettingsSchema>;
export type SettingName = keyof BackendSettings;
export const settingNames = backendSettingsSchema.keyof().options;

const targetSchema = targetSchemaOf(['IngressClass', 'Gateway', 'Service', 'Ingress', 'HTTPRoute', 'GRPCRoute'], {
  kind: "An object of this namespace, or in the operator's namespace an IngressClass.",
  sectionName: 'Name of one listener of the Gateway, one port of the Service or one rule of the route. Default: all.',
});

const maxTargets = 16;

const backendPolicySchema = z.strictObject({
  targetRefs: list(targetSchema, maxTargets, 'The objects whose backends get the settings.').min(1),
  ...backendSettingsSchema.shape,
  unset: list(
    z.enum(settingNames).meta({ description: 'Name of a setting.' }),
    64,
    'Settings that these backends do not inherit from less specific policies.',
  ).optional(),
});

export interface BackendPolicySpec {
  readonly targets: readonly PolicyTarget[];
  /**
   * The settings as written, without defaults, because a default must not override another policy. Null if the policy
   * is invalid.
   */
  readonly settings: Mapping | null;
  readonly unset: readonly SettingName[];
}

export const backendPolicyKind = {
  kind: 'BackendPolicy',
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  plural: 'backendpolicies',
  singular: 'backendpolicy',
  shortNames: ['egbp'],
  body: 'spec',
  status: 'classes',
  optional: 'BackendPolicies have no effect',
  description: 'Timeouts, retries, balancing and compression for the backends of Ingresses, routes and Services.',
  schema: backendPolicySchema,
  columns: [],
  read: ({ spec }) => readBackendPolicy(spec),
} as const satisfies ResourceKind;

/** An invalid policy keeps its readable targets, so that its status can name them. */
function readBackendPolicy(spec: Mapping): Reading<BackendPolicySpec> {
  const { value, cleaned, findings: ofFields } = readFields(backendPolicySchema, spec, { at: ['spec'] });
  const { targetRefs, unset: _unset, ...settings } = mappingOf(cleaned);
  const faults = value === null ? [] : checkPool(poolWith(value), 'spec');
  const findings = [...ofFields, ...faults.map(([path, message]) => invalidField(splitPath(path), message))];
  const targets = policyTargetsOf({ targetRefs });
  const general = targets.find(({ kind }) => kind === 'IngressClass' || kind === 'Gateway');
  if (general !== undefined && value?.standby !== undefined) {
    const message = `${general.kind} ${general.name} covers the backends of many owners, so it cannot have a \`standby\`; target a Service, Ingress or route`;
    findings.push(invalidField(['spec', 'standby'], message));
  }
  const isValid = value !== null && !findings.some(isError);
  return { value: { targets, settings: isValid ? withUri(settings) : null, unset: value?.unset ?? [] }, findings };
}

/** Returns the valid entries of `targetRefs`, even if the rest of the spec is invalid. */
export function policyTargetsOf({ targetRefs }: Mapping): PolicyTarget[] {
  return listOf(targetRefs)
    .slice(0, maxTargets)
    .flatMap((entry, index) => {
      const { data } = targetSchema.safeParse(entry);
      if (data === undefined) return [];
      const { group: _group, ...target } = data;
      return [{ index, ...target }];
    });
}

/**
 * Builds a pool with these settings and a placeholder Service, so that the checks for pools can be applied to a policy.
 */
export function poolWith({ loadBalance = {}, outlierDetection, healthCheck }: BackendSettings): Pool {
  return { ...poolSchema.parse({ service: { name: 'any', port: 1 } }), loadBalance, outlierDetection, healthCheck };
}

/** Renames `healthCheck.path` to its synonym `uri`, so that one policy's `path` overrides another policy's `uri`. */
function withUri(settings: Mapping): Mapping {
  const { healthCheck } = settings;
  if (!isMapping(healthCheck) || healthCheck['path'] === undefined) return settings;
  const { path, ...rest } = healthCheck;
  return { ...settings, healthCheck: { uri: path, ...rest } };
}
