// Reads Gateways, ListenerSets and BackendTLSPolicies. An invalid object is kept so that it gets a status. An invalid
// policy is also kept so that its Services are not reached without TLS.

import { isMapping } from '#proxy/common/primitives/mapping.ts';
import type { Reading } from '#operator/resources/validation/finding.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { backendTlsPolicySchema, type BackendTlsPolicySpec, policyTargetSchema } from './backend-tls-policy.ts';
import { gatewaySchema, type GatewaySpec } from './gateway.ts';
import { listenerSetSchema, type ListenerSetSpec, parentGatewaySchema } from './listener-set.ts';
import { faultOf, readableEntries, readStrictly } from './read-strictly.ts';

export function readGateway(spec: RawObject['spec']): Reading<GatewaySpec> {
  const { value, findings } = readStrictly(gatewaySchema, spec, ['spec']);
  const fault = faultOf(findings);
  if (value !== null) return { value: { ...value, fault }, findings };
  const { gatewayClassName } = spec;
  if (typeof gatewayClassName !== 'string') return { value: null, findings };
  return { value: { gatewayClassName, listeners: [], addresses: [], fault }, findings };
}

export function readListenerSet(spec: RawObject['spec']): Reading<ListenerSetSpec> {
  const { value, findings } = readStrictly(listenerSetSchema, spec, ['spec']);
  const fault = faultOf(findings);
  if (value !== null) return { value: { ...value, fault }, findings };
  const [parentRef] = readableEntries(parentGatewaySchema, [spec['parentRef']]);
  return { value: parentRef === undefined ? null : { parentRef, listeners: [], fault }, findings };
}

export function readBackendTlsPolicy(object: Pick<RawObject, 'spec' | 'namespace'>): Reading<BackendTlsPolicySpec> {
  const spec = withCurrentNames(object);
  const { value, findings } = readStrictly(backendTlsPolicySchema, spec, ['spec']);
  const fault = faultOf(findings);
  if (value !== null) return { value: { ...value, fault }, findings };
  const targetRefs = readableEntries(policyTargetSchema, spec['targetRefs']);
  const validation = { caCertificateRefs: [], hostname: '', subjectAltNames: [] };
  return { value: { targetRefs, validation, options: {}, fault }, findings };
}

const renamed: Readonly<Record<string, string>> = {
  caCertRefs: 'caCertificateRefs',
  wellKnownCACerts: 'wellKnownCACertificates',
};

/** Version v1alpha2 has one `targetRef`, which may name the policy's own namespace, and `tls` in place of `validation`. */
function withCurrentNames({ spec, namespace }: Pick<RawObject, 'spec' | 'namespace'>): RawObject['spec'] {
  const { targetRef, tls, ...rest } = spec;
  if (!isMapping(targetRef) || !isMapping(tls) || 'targetRefs' in rest || 'validation' in rest) return spec;
  const { namespace: stated = namespace, ...target } = targetRef;
  const validation = Object.entries(tls).map(([name, value]) => [
    Object.hasOwn(renamed, name) ? renamed[name] : name,
    value,
  ]);
  // A policy cannot target another namespace. Such a target gets an unknown kind, so it is reported and has no effect.
  const targetRefs = [stated === namespace ? target : { ...target, kind: `Service in namespace ${String(stated)}` }];
  return { ...rest, targetRefs, validation: Object.fromEntries(validation) };
}
