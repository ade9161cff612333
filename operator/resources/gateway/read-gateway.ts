// Reads Gateways and BackendTLSPolicies. An invalid one stays known: a Gateway to get its status, and a policy so that its
// Services are not reached without TLS.

import type { RawObject } from '../object.ts';
import type { Reading } from '../read-pipeline.ts';
import { backendTlsPolicySchema, type BackendTlsPolicySpec, policyTargetSchema } from './backend-tls-policy.ts';
import { gatewaySchema, type GatewaySpec } from './gateway.ts';
import { faultOf, readableEntries, readStrictly } from './read-strictly.ts';

export function readGateway(spec: RawObject['spec']): Reading<GatewaySpec> {
  const { value, findings } = readStrictly(gatewaySchema, spec, ['spec']);
  const fault = faultOf(findings);
  if (value !== null) return { value: { ...value, fault }, findings };
  const { gatewayClassName } = spec;
  if (typeof gatewayClassName !== 'string') return { value: null, findings };
  return { value: { gatewayClassName, listeners: [], addresses: [], fault }, findings };
}

export function readBackendTlsPolicy(spec: RawObject['spec']): Reading<BackendTlsPolicySpec> {
  const { value, findings } = readStrictly(backendTlsPolicySchema, spec, ['spec']);
  const fault = faultOf(findings);
  if (value !== null) return { value: { ...value, fault }, findings };
  const targetRefs = readableEntries(policyTargetSchema, spec['targetRefs']);
  const validation = { caCertificateRefs: [], hostname: '', subjectAltNames: [] };
  return { value: { targetRefs, validation, options: {}, fault }, findings };
}
