// BackendTLSPolicy: which policy applies to a port of a Service, and the `mtls` of a Proxy that follows from it. An invalid
// policy closes the ports that it may have been meant for. They never fall back to plain text or to another policy.

import { diagnostic, type Diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { PolicyTarget } from '../resources/backend-tls-policy.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import type { PolicyFacts } from './facts.ts';
import { type CellKind, type InputKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { find, objects, type Parsed } from '#operator/compile/engine/inputs.ts';
import { clientCertificateCell } from './gateways/client-certificate.ts';
import { type Mtls, trustCell } from './policy-trust.ts';
import { hasErrors, notFound, about } from '#operator/compile/tenancy/references.ts';

export interface PolicyClaim {
  readonly name: string;
  /** Name of the port, or '' for all ports. */
  readonly section: string;
}

/** Policies of a Service, oldest first. Key: `namespace/name`, or `namespace/` for policies without a readable target. */
export const tlsPolicies: InputKind<Group<PolicyClaim> | null> = { name: 'tls-policies', level: 0, absent: null };

export function tlsPolicyClaims({ namespace, name, createdAt, spec }: TypedObject<'BackendTLSPolicy'>) {
  const claim = (service: string, section: string) => ({
    key: `${namespace}/${service}`,
    member: `${createdAt} ${name} ${section}`,
    value: { name, section },
  });
  if (spec.targetRefs.length === 0) return [claim('', '')];
  return spec.targetRefs.filter(meansService).map((target) => claim(target.name, target.sectionName ?? ''));
}

function meansService({ group, kind }: PolicyTarget): boolean {
  return ['', 'core', 'v1'].includes(group) && kind.toLowerCase() === 'service';
}

/** Null if no policy applies. `port`: the name of the port. `closed` continues a sentence after "because". */
export function backendTlsOf(
  read: Reader,
  service: Origin,
  { port, gateway }: { readonly port: string; readonly gateway: string },
): { readonly mtls: Mtls } | { readonly closed: Statement } | null {
  const { namespace } = service;
  const claims = claimsOn(read, `${namespace}/${service.name}`);
  const chosen = claims.find(({ section }) => section === port) ?? claims.find(({ section }) => section === '');
  if (chosen === undefined) {
    const stray = claims.find(({ section }) => !hasPort(read, service, section)) ?? claimsOn(read, `${namespace}/`)[0];
    if (stray === undefined) return null;
    const message = `BackendTLSPolicy ${namespace}/${stray.name} may be meant for it; correct its \`targetRefs\``;
    return { closed: about(`BackendTLSPolicy/${namespace}/${stray.name}`, message) };
  }
  const { mtls, diagnostics } = read.get(trustCell, `${namespace}/${chosen.name}`);
  if (mtls === null) {
    const own = find(read, 'BackendTLSPolicy', namespace, chosen.name)?.diagnostics ?? [];
    return { closed: hasErrors(`BackendTLSPolicy ${namespace}/${chosen.name}`, [...own, ...diagnostics]) };
  }
  const client = gateway === '' ? null : read.get(clientCertificateCell, gateway);
  if (client === null) return { mtls };
  if ('reason' in client) {
    const message = `the client certificate of Gateway ${gateway} is invalid; correct it`;
    return { closed: about(`Gateway/${gateway}`, message) };
  }
  return { mtls: { ...mtls, ...client.pair } };
}

function claimsOn(read: Reader, key: string): PolicyClaim[] {
  return Array.from(read.get(tlsPolicies, key)?.entries() ?? [], ([, claim]) => claim);
}

function hasPort(read: Reader, { namespace, name }: Origin, section: string): boolean {
  return find(read, 'Service', namespace, name)?.object?.spec.ports.some((port) => port.name === section) === true;
}

/** Findings and facts of a policy. Key: its object key. */
export const backendTlsPolicyCell: CellKind<Output> = {
  name: 'backend-tls-policy',
  level: levels.objects,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'BackendTLSPolicy'> | null;
    if (parsed === null || parsed.object === null) return { units: [], diagnostics: parsed?.diagnostics ?? [] };
    const { origin } = parsed.source;
    const trust = read.get(trustCell, `${origin.namespace}/${origin.name}`);
    const targets = parsed.object.spec.targetRefs.map((target, index) =>
      targetFault(read, origin, target, `spec.targetRefs[${index}]`),
    );
    const faults = targets.filter((fault) => fault !== null);
    // A policy is accepted if it applies to at least one of its targets. The other targets get findings.
    const [lost] = faults.length === targets.length ? faults : [];
    const refused = trust.refused ?? (lost && { reason: lost.reason, message: lost.finding.message });
    const { unresolved } = trust;
    return {
      units: [],
      diagnostics: [...parsed.diagnostics, ...trust.diagnostics, ...faults.map(({ finding }) => finding)],
      facts: { kind: 'policy', ...(refused && { refused }), ...(unresolved && { unresolved }) } satisfies PolicyFacts,
    };
  },
};

interface TargetFault {
  readonly reason: NonNullable<PolicyFacts['refused']>['reason'];
  readonly finding: Diagnostic;
}

function targetFault(read: Reader, policy: Origin, target: PolicyTarget, path: string): TargetFault | null {
  const fault = (reason: TargetFault['reason'], field: string, what: string | Statement): TargetFault => ({
    reason,
    finding: diagnostic('BackendTlsPolicyInvalid', policy, `${path}.${field}`, what),
  });
  if (!meansService(target)) {
    const message = `kind ${JSON.stringify(target.kind)} of group ${JSON.stringify(target.group)} cannot be a target; use \`kind: Service\` and \`group: ""\``;
    return fault('Invalid', 'kind', message);
  }
  const { namespace } = policy;
  const { name, sectionName: section = '' } = target;
  const title = `Service ${namespace}/${name}`;
  if (find(read, 'Service', namespace, name) === null) {
    return fault('TargetNotFound', 'name', notFound(`Service/${namespace}/${name}`));
  }
  if (section !== '' && !hasPort(read, { kind: 'Service', namespace, name }, section)) {
    const message = `${title} has no port called ${section}, so its ports without a policy get no requests; use the name of a port`;
    return fault('TargetNotFound', 'sectionName', about(`Service/${namespace}/${name}`, message));
  }
  const first = claimsOn(read, `${namespace}/${name}`).find((claim) => claim.section === section);
  if (first === undefined || first.name === policy.name) return null;
  const message = `BackendTLSPolicy ${namespace}/${first.name} has the same target and takes precedence; keep only one of them`;
  return fault('Conflicted', 'name', message);
}
