// Compiles the pipeline with which a mesh service is called. All callers share this pipeline, but a route's rule with
// settings of its own gets a variant. The rule's settings override BackendPolicies, and the ServiceMesh overrides both.
//
//   colour (MeshAdaptor) ─▶ mock ─▶ proxy ─┬─▶ pool of the request's canary
//                                          └─▶ main pool

import { asRouteBackend } from '#operator/compile/upstreams/upstreams.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { ResiliencePolicy } from '#operator/resources/pipeline/resilience.ts';
import type { PoolFields } from '#proxy/filters/schemas.ts';
import type { MeshCanary, MeshService } from '../resources/service-mesh.ts';
import { type BackendScope, identityOf } from '#operator/compile/backend-policies/apply.ts';
import { serviceTargets, targetsWithPolicies } from '#operator/compile/backend-policies/merge.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import type { RuleSettings, RuleVariant } from '#operator/dialects/gateway-api/compile/routes/rule-actions.ts';
import { digest, emit, type Output, sameOutput, type Source } from '#operator/compile/engine/emit.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { canariesOf, meshService, type ServiceClaim } from './claims.ts';
import { membersCell, membersName, selects } from './members.ts';
import { compileFilters, type MeshFilter, transparent } from './pipeline.ts';
import { connectionTo } from './security.ts';
import { serviceClaim } from './interception/workloads.ts';

interface Target extends Output {
  /** Null if the service does not exist or cannot be called. */
  readonly pipeline: string | null;
  /** For the ServiceMesh that has the service. */
  readonly findings: readonly Diagnostic[];
}

/** The unit with which to call a service of the mesh, or null. */
export function meshPipeline(read: Reader, namespace: string, service: string): string | null {
  return read.get(targetCell, `${namespace}/${service}`).pipeline;
}

/**
 * Key: `namespace/service`, or `namespace/service/subset` to take the instances from the Service `subset`. For callers that
 * intercept it is `namespace/service/subset/port`.
 */
export const targetCell: CellKind<Target> = {
  name: 'mesh-target',
  level: levels.pipelines,
  same: (before, after) => sameOutput(before, after) && sameValue(before.findings, after.findings),
  compute: (key, read) => compileTarget(read, key, null),
};

/** Compiles the service's pipeline with the settings of one rule. `key` has the same form as the keys of targetCell. */
export function targetVariant(read: Reader, key: string, rule: RuleSettings): RuleVariant {
  const { pipeline, units } = compileTarget(read, key, rule);
  const { retry, timeLimiter } = claimOf(read, key)?.service.resilience ?? {};
  return { pipeline, units, overridden: { retry: retry !== undefined, timeouts: timeLimiter !== undefined } };
}

function claimOf(read: Reader, key: string): ServiceClaim | null {
  const [namespace = '', name = '', , port] = key.split('/');
  return (port === undefined ? meshService : serviceClaim)(read, namespace, name);
}

function compileTarget(read: Reader, key: string, rule: RuleSettings | null): Target {
  const [namespace = '', name = '', subset, port] = key.split('/');
  const claim = claimOf(read, key);
  if (claim === null) return { units: [], diagnostics: [], pipeline: null, findings: [] };
  read.hold(membersCell, key);
  const { service, source } = claim;
  const claims = canariesOf(read, namespace);
  const canaries = claims.map(({ canary }) => canary);
  const pooled = canaries.filter((canary) => selects(canary, name));
  const filters = [...colouring(claim, canaries), ...mocking(service), proxying(claim, pooled, rule)];
  const variant =
    rule === null ? '' : `/route-${digest([rule.source.origin, rule.limits, identityOf(rule.scope)]).slice(0, 12)}`;
  const made = compileFilters(read, filters, {
    key: key.split('/').toSpliced(2, 0, 'outgoing').join('/') + variant,
    title: `${namespace}/${subset ?? name}`,
    source,
    policies: policiesOf(service, rule),
    scope: scopeOf(read, key, rule),
  });
  const others = new Map(claims.map((each) => [each.source.origin.name, each.source]));
  if (source.origin.kind === 'ServiceMesh') others.delete(source.origin.name);
  const sources: [Source, ...Source[]] = [source, ...others.values()];
  // The pipeline comes first, then its pools in order.
  const units = made.units.map((compiled, index): CompiledUnit => {
    const { unit } = compiled;
    if (unit.kind !== 'upstream') return emit(unit.kind, unit.name, unit.content, sources);
    const canary = pooled[index - 2];
    const title = canary === undefined ? unit.content.title : `proxy#canary#${canary.name}`;
    const { idleTimeout = transparent.idleTimeout } = unit.content;
    const content = {
      ...unit.content,
      title,
      endpoints: membersName(key, canary),
      ...(port === undefined ? connectionTo(claim) : { ...transparent, idleTimeout }),
    };
    const ofRoute = rule === null ? content : asRouteBackend(content, rule.source.origin, content.endpoints ?? '');
    // Keep `inputs` and `settings` of the compiled unit, because they record the BackendPolicies.
    return { ...compiled, ...emit('upstream', unit.name, ofRoute, [source]), inputs: compiled.inputs };
  });
  return { units, diagnostics: [], pipeline: made.name, findings: made.diagnostics };
}

/**
 * Sidecars ignore these settings of BackendPolicies. With health checks, every sidecar would probe every instance.
 * Compression and buffering gain nothing, because a sidecar's client runs in the same Pod. A standby would take
 * calls to another identity of the mesh, whose `allow` may differ.
 */
const notInSidecars = ['healthCheck', 'compression', 'bufferRequests', 'standby'] as const;

function scopeOf(read: Reader, key: string, rule: RuleSettings | null): BackendScope {
  const [namespace = '', name = '', subset = name, port = ''] = key.split('/');
  const ofServices = targetsWithPolicies(
    read,
    [name, subset].flatMap((service) => serviceTargets(read, { name: service, port }, namespace)),
  );
  const { targets = [], defaults = [] } = rule?.scope ?? {};
  return {
    ...rule?.scope,
    targets: [...ofServices, ...targets],
    // The pool's `failureCodes` come from the ServiceMesh, so they are not a default. The retries of a rule have their
    // own codes.
    defaults: defaults.filter((setting) => setting !== 'failureCodes'),
    ignored: notInSidecars,
  };
}

/**
 * Header rules apply to calls to any service, because the mark propagates to the services behind it. A share is only
 * drawn for the selected services, since every further hop would draw it again.
 */
function colouring({ service, canaryHeader }: ServiceClaim, canaries: readonly MeshCanary[]): MeshFilter[] {
  const colour = (name: string, filter: NonNullable<PoolFields['filter']>) => ({
    header: { set: { [canaryHeader]: name } },
    filter,
  });
  const byHeaders = canaries.flatMap(({ name, trafficRules: { headers } }) =>
    Object.keys(headers).length === 0 ? [] : [colour(name, { headers, matchAllHeaders: true })],
  );
  let left = 1000;
  const byShare = canaries.flatMap((canary) => {
    const share = Math.min(left, Math.round(canary.trafficRules.percent * 10));
    if (share === 0 || !selects(canary, service.name)) return [];
    // Each entry draws from the requests that earlier entries did not take.
    const permil = Math.round((1000 * share) / left);
    left -= share;
    return [colour(canary.name, { policy: 'random', permil })];
  });
  if (byHeaders.length + byShare.length === 0) return [];
  const keep = { header: {}, filter: { headers: { [canaryHeader]: { regex: '.' } } } };
  return [{ name: 'colour', kind: 'MeshAdaptor', fields: { serviceCanaries: [keep, ...byHeaders, ...byShare] } }];
}

function mocking({ mock }: MeshService): MeshFilter[] {
  return mock?.enabled === true ? [{ name: 'mock', kind: 'Mock', fields: { rules: mock.rules } }] : [];
}

function proxying(
  { service, canaryHeader }: ServiceClaim,
  canaries: readonly MeshCanary[],
  rule: RuleSettings | null,
): MeshFilter {
  const { protocol, loadBalance, outlierDetection, resilience } = service;
  const pool = {
    ...rule?.limits.pool,
    protocol,
    loadBalance,
    outlierDetection,
    failureCodes: resilience?.failureCodes,
    ...(resilience?.retry && { retryPolicy: 'retry' }),
    ...(resilience?.circuitBreaker && { circuitBreakerPolicy: 'circuitBreaker' }),
    ...(resilience?.timeLimiter && { timeLimiterPolicy: 'timeLimiter' }),
  };
  const candidates = canaries.map(({ name }) => ({
    ...pool,
    filter: { headers: { [canaryHeader]: { exact: name } } },
  }));
  return { name: 'proxy', kind: 'Proxy', fields: { pools: [pool, ...candidates], serverMaxBodySize: -1 } };
}

function policiesOf({ resilience }: MeshService, rule: RuleSettings | null): ResiliencePolicy[] {
  const { retry, circuitBreaker, timeLimiter } = resilience ?? {};
  const policies: ResiliencePolicy[] = [];
  if (retry !== undefined) policies.push({ ...retry, name: 'retry', kind: 'Retry' });
  if (circuitBreaker !== undefined)
    policies.push({ ...circuitBreaker, name: 'circuitBreaker', kind: 'CircuitBreaker' });
  if (timeLimiter !== undefined) {
    policies.push({ name: 'timeLimiter', kind: 'TimeLimiter', timeoutDuration: timeLimiter.timeout });
  }
  const { policies: ofRule = [], retryCodes: codes } = rule?.limits ?? {};
  const kept = ofRule.filter(({ kind }) => !policies.some((own) => own.kind === kind));
  return [...policies, ...kept.map((policy) => (policy.kind === 'Retry' ? { ...policy, codes } : policy))];
}
