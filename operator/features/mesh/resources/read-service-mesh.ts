// Reads a ServiceMesh. Any error refuses the whole object, because a partial object could admit more callers than
// intended.

import { checkPool, poolSchema, rateLimiterSchema } from '#proxy/filters/schemas.ts';
import {
  type FieldPath,
  type Finding,
  invalidField,
  isError,
  type Reading,
  splitPath,
} from '#operator/resources/validation/finding.ts';
import { isIgnoredField } from '#operator/resources/validation/inspect.ts';
import { readFields } from '#operator/resources/validation/read-fields.ts';
import { type MeshCanary, type MeshService, serviceMeshSchema, type ServiceMeshSpec } from './service-mesh.ts';

export function readServiceMesh(raw: unknown): Reading<ServiceMeshSpec> {
  const { value, findings } = readFields(serviceMeshSchema, raw, { at: ['spec'] });
  if (value === null) return { value, findings };
  const all = [
    ...findings.map(strictInGrants),
    ...repeated(value.services, 'services'),
    ...repeated(value.canaries, 'canaries'),
    ...value.services.flatMap((service, index) => [...serviceFindings(service, value, ['spec', 'services', index])]),
    ...value.canaries.flatMap((canary, index) => [...canaryFindings(canary, ['spec', 'canaries', index])]),
  ];
  return { value: all.some(isError) ? null : value, findings: all };
}

/** Any unknown field of an entry in `allow`, such as `path`, was probably meant to narrow it. */
function strictInGrants(finding: Finding): Finding {
  const isInGrant = isIgnoredField(finding.code) && finding.path[3] === 'allow';
  return isInGrant ? { ...finding, code: 'UnknownProtectingField' } : finding;
}

function* repeated(entries: readonly { readonly name: string }[], field: string): Generator<Finding> {
  const seen = new Set<string>();
  for (const [index, { name }] of entries.entries()) {
    if (seen.has(name)) yield invalidField(['spec', field, index, 'name'], `two ${field} are called ${name}; keep one`);
    seen.add(name);
  }
}

function* serviceFindings(service: MeshService, { mtls }: ServiceMeshSpec, at: FieldPath): Generator<Finding> {
  const { allow, resilience: { rateLimiter } = {} } = service;
  yield* balancingFindings(service, at);
  for (const [path, message] of rateLimiter === undefined ? [] : (rateLimiterSchema.check?.(rateLimiter) ?? [])) {
    yield invalidField([...at, 'resilience', 'rateLimiter', ...splitPath(path)], message);
  }
  for (const [index, { scope }] of (rateLimiter?.policies ?? []).entries()) {
    if (scope !== 'fleet') continue;
    const message = 'sidecars do not share their counts; remove `scope`, and set the limit of one instance';
    yield invalidField([...at, 'resilience', 'rateLimiter', 'policies', index, 'scope'], message);
  }
  const narrow = allow.findIndex(({ methods, pathRegex }) => methods.length > 0 || pathRegex !== undefined);
  if (narrow === -1 || mtls.mode === 'strict') return;
  const path = [...at, 'allow', narrow];
  const remedy = 'set `mtls.mode: strict`';
  if (mtls.mode === 'disable') {
    yield invalidField(
      path,
      `without mutual TLS, callers are unknown and cannot be limited to methods or paths; ${remedy}`,
    );
  } else {
    const message = `callers without a certificate are not limited to these methods and paths; ${remedy}`;
    yield { code: 'SuspiciousValue', path, message };
  }
}

function* balancingFindings({ loadBalance }: MeshService, at: FieldPath): Generator<Finding> {
  if (loadBalance === undefined) return;
  const { policy, hashKey = [], headerHashKey = '' } = loadBalance;
  if (policy === 'ipHash' || (policy === 'consistentHash' && hashKey.length === 0 && headerHashKey === '')) {
    const message = `\`${policy}\` hashes the client address, which is the same for all requests to a sidecar; use \`headerHash\`, or \`consistentHash\` with \`hashKey\``;
    yield invalidField([...at, 'loadBalance', 'policy'], message);
  }
  const pool = poolSchema.parse({ service: { name: 'any', port: 1 }, loadBalance });
  for (const [path, message] of checkPool(pool, '')) yield invalidField([...at, ...splitPath(path)], message);
}

function* canaryFindings({ selector, trafficRules }: MeshCanary, at: FieldPath): Generator<Finding> {
  if (Object.keys(selector.matchInstanceLabels).length === 0) {
    const message = '`matchInstanceLabels` is empty and would select every instance; set a label such as `version: v2`';
    yield invalidField([...at, 'selector', 'matchInstanceLabels'], message);
  }
  const { percent } = trafficRules;
  if (Math.abs(percent * 10 - Math.round(percent * 10)) > 1e-6) {
    yield invalidField([...at, 'trafficRules', 'percent'], `\`percent\` is ${percent}; expected a multiple of 0.1`);
  }
}
