// Reads GatewayClasses, Gateways, ListenerSets and BackendTLSPolicies. An invalid object is kept so that it gets a status.
// An invalid policy is also kept so that its Services are not reached without TLS.

import type { z } from 'zod';
import { isMapping, listOf } from '#proxy/common/primitives/mapping.ts';
import { type Finding, formatPath, invalidField, type Reading } from '#operator/resources/validation/finding.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { backendTlsPolicySchema, type BackendTlsPolicySpec, policyTargetSchema } from './backend-tls-policy.ts';
import { gatewayClassSchema, type GatewayClassSpec } from './gateway-class.ts';
import { type GatewayListener, gatewaySchema, type GatewaySpec, matchOrderAnnotation } from './gateway.ts';
import { checkListenerFilters, hasFilterField } from './listener-filters.ts';
import { listenerSetSchema, type ListenerSetSpec, parentGatewaySchema } from './listener-set.ts';
import { faultOf, readableEntries, readStrictly } from './read-strictly.ts';
import { readRequirements, requiredFiltersAnnotation } from '#operator/resources/required-filters.ts';

export function readGatewayClass(spec: RawObject['spec']): Reading<GatewayClassSpec> {
  const { known, findings } = readStrictly(gatewayClassSchema, spec, ['spec']);
  return { value: known && { ...known, fault: faultOf(findings) }, findings };
}

export function readGateway(spec: RawObject['spec'], annotations: RawObject['annotations'] = {}): Reading<GatewaySpec> {
  const { value, ...read } = readWithListeners(gatewaySchema, spec);
  const order = annotations[matchOrderAnnotation]?.trim().toLowerCase() ?? 'default';
  // In another order, an open route could take the requests of a protected route. So a misspelt order is a fault.
  const message = `is ${JSON.stringify(order.slice(0, 80))}; expected \`envoy-gateway\` or \`default\``;
  const misspelt = ['default', 'envoy-gateway'].includes(order)
    ? []
    : [invalidField(['metadata', 'annotations', matchOrderAnnotation], message)];
  const [findings, fault] = [[...read.findings, ...misspelt], read.fault ?? faultOf(misspelt)];
  if (value !== null && fault === null) {
    const required = requiredFiltersOf(annotations, value.listeners, findings);
    return {
      value: { ...value, ...required, fault, ...(order === 'envoy-gateway' && { hasEnvoyOrder: true }) },
      findings,
    };
  }
  const { gatewayClassName } = spec;
  if (typeof gatewayClassName !== 'string') return { value: null, findings };
  return { value: { gatewayClassName, listeners: [], addresses: [], fault }, findings };
}

/** A requirement for a misspelt listener must not be lost, so it holds for all listeners, and adds to `findings`. */
function requiredFiltersOf(
  annotations: RawObject['annotations'],
  listeners: readonly GatewayListener[],
  findings: Finding[],
): Pick<GatewaySpec, 'requiredFilters'> {
  const requiredFilters = readRequirements(annotations[requiredFiltersAnnotation]).map(({ scope, name }) => {
    if (scope === '' || listeners.some((listener) => listener.name === scope)) return { scope, name };
    const message = `the Gateway has no listener ${JSON.stringify(scope.slice(0, 80))}, so all listeners require GlobalFilter ${name.slice(0, 80)}; correct the listener's name`;
    findings.push({
      code: 'RequirementMisplaced',
      path: ['metadata', 'annotations', requiredFiltersAnnotation],
      message,
    });
    return { scope: '', name };
  });
  return requiredFilters.length === 0 ? {} : { requiredFilters };
}

export function readListenerSet(spec: RawObject['spec']): Reading<ListenerSetSpec> {
  const { value, fault, findings } = readWithListeners(listenerSetSchema, spec);
  if (value !== null) return { value: { ...value, fault }, findings };
  const [parentRef] = readableEntries(parentGatewaySchema, [spec['parentRef']]);
  return { value: parentRef === undefined ? null : { parentRef, listeners: [], fault }, findings };
}

/** Invalid filters and unknown fields of a listener only close that listener, as the specification demands. */
function readWithListeners<T extends { readonly listeners: GatewayListener[] }>(
  schema: z.ZodType<T>,
  spec: RawObject['spec'],
) {
  const written = listOf(spec['listeners']);
  const invalidFilters = written.map((listener, index) =>
    hasFilterField(listener) ? checkListenerFilters(listener.filters, ['spec', 'listeners', index]) : null,
  );
  const withValidFilters = written.map((listener, index) => {
    if (!isMapping(listener) || (hasFilterField(listener) && invalidFilters[index] === null)) return listener;
    const { filters: _, ...rest } = listener;
    return rest;
  });
  const read = readStrictly(schema, written.length === 0 ? spec : { ...spec, listeners: withValidFilters }, ['spec']);
  const findings = [...read.findings, ...invalidFilters.flatMap((invalid) => invalid?.findings ?? [])];
  const isOfListener = ({ code, path }: Finding): boolean =>
    code === 'UnknownProtectingField' && path[1] === 'listeners' && path.length > 3;
  const fault = faultOf(read.findings.filter((finding) => !isOfListener(finding)));
  if (read.known === null || fault !== null) return { value: null, fault, findings };
  const listeners = read.known.listeners.map((listener, index): GatewayListener => {
    const unknown = read.findings.find((finding) => isOfListener(finding) && finding.path[2] === index);
    const filterFault = invalidFilters[index]?.fault;
    return {
      ...listener,
      ...(unknown !== undefined && { unknownField: formatPath(unknown.path.slice(3)) }),
      ...(filterFault !== undefined && { filterFault }),
    };
  });
  return { value: { ...read.known, listeners }, fault, findings };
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
  const { namespace: configured = namespace, ...target } = targetRef;
  const validation = Object.entries(tls).map(([name, value]) => [
    Object.hasOwn(renamed, name) ? renamed[name] : name,
    value,
  ]);
  // A policy cannot target another namespace. Such a target gets an unknown kind, so it is reported and has no effect.
  const targetRefs = [
    configured === namespace ? target : { ...target, kind: `Service in namespace ${String(configured)}` },
  ];
  return { ...rest, targetRefs, validation: Object.fromEntries(validation) };
}
