// The `validation` of a BackendTLSPolicy: the CAs that it trusts and the names that it expects. It is read once per policy,
// however many routes lead to its Services.

import { diagnostic, type Diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { mtlsSchema, type FieldsOf } from '#proxy/filters/schemas.ts';
import { readCaBundle } from '#proxy/common/primitives/crypto/key-pair.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { BackendTlsPolicySpec } from '../resources/backend-tls-policy.ts';
import type { Fault, PolicyFacts } from './facts.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { valueIn } from '#operator/compile/pipelines/value-units.ts';
import { placeholderFor } from '#operator/compile/unread.ts';
import { notFound, about } from '#operator/compile/tenancy/references.ts';

type Validation = BackendTlsPolicySpec['validation'];

/** Fields of a Proxy filter's `mtls`. */
export type Mtls = NonNullable<FieldsOf<'Proxy'>['mtls']>;

interface Trust extends Omit<PolicyFacts, 'kind'> {
  /** Null if the policy is refused. */
  readonly mtls: Mtls | null;
  readonly diagnostics: readonly Diagnostic[];
}

/** Key: `namespace/name` of the policy. */
export const trustCell: CellKind<Trust> = {
  name: 'policy-trust',
  level: levels.lookups,
  same: sameValue,
  compute(key, read) {
    const [namespace = '', name = ''] = key.split('/');
    const policy = find(read, 'BackendTLSPolicy', namespace, name);
    if (policy === null || policy.object === null) return { mtls: null, diagnostics: [] };
    const { origin } = policy.source;
    const { validation, options, fault } = policy.object.spec;
    if (fault !== null) return { mtls: null, refused: { reason: 'Invalid', message: fault }, diagnostics: [] };
    const wrong = validationFault(validation);
    if (wrong !== null) return invalid(origin, ...wrong);
    const trust = trustOf(read, origin, validation);
    const ignored = Object.keys(options).map((option) =>
      diagnostic('UnknownField', origin, 'spec.options', `option ${JSON.stringify(option)} has no effect; remove it`),
    );
    return { ...trust, diagnostics: [...trust.diagnostics, ...ignored] };
  },
};

function invalid(policy: Origin, field: string, message: string): Trust {
  const found = diagnostic('BackendTlsPolicyInvalid', policy, `spec.validation.${field}`, message);
  return { mtls: null, refused: { reason: 'Invalid', message }, diagnostics: [found] };
}

function validationFault(validation: Validation): [field: string, message: string] | null {
  const { caCertificateRefs, wellKnownCACertificates: known = '', hostname, subjectAltNames } = validation;
  if (known !== '' && known !== 'System') {
    return ['wellKnownCACertificates', `${JSON.stringify(known)} is not a known set of CAs; use \`System\``];
  }
  if ((known === '') === (caCertificateRefs.length === 0)) {
    return ['caCertificateRefs', 'set exactly one of `caCertificateRefs` and `wellKnownCACertificates`'];
  }
  if (!mtlsSchema.safeParse({ serverName: hostname }).success) {
    return ['hostname', `${JSON.stringify(hostname)} cannot be sent as a server name; use a host name without \`*\``];
  }
  for (const [index, each] of subjectAltNames.entries()) {
    const name = altNameOf(each);
    const isUri = each.type === 'URI';
    if (name.includes(':') === isUri && mtlsSchema.safeParse({ subjectAltNames: [name] }).success) continue;
    const [field, expected] = isUri ? ['uri', 'a URI with a scheme'] : ['hostname', 'a host name'];
    return [`subjectAltNames[${index}].${field}`, `${JSON.stringify(name)} is invalid; use ${expected}`];
  }
  return null;
}

function altNameOf({ type, hostname = '', uri = '' }: Validation['subjectAltNames'][number]): string {
  return type === 'URI' ? uri : hostname;
}

/** An invalid reference adds no trust. The others still do, so that a CA can be replaced without an outage. */
function trustOf(read: Reader, policy: Origin, validation: Validation): Trust {
  const { caCertificateRefs, hostname, subjectAltNames } = validation;
  const bundles: string[] = [];
  const diagnostics: Diagnostic[] = [];
  let unresolved: PolicyFacts['unresolved'];
  for (const [index, ref] of caCertificateRefs.entries()) {
    const found = bundleOf(read, policy, ref);
    if (typeof found === 'string') {
      bundles.push(found);
      continue;
    }
    unresolved ??= { reason: found.reason, message: found.message };
    const path = `spec.validation.caCertificateRefs[${index}]`;
    diagnostics.push(diagnostic('BackendTlsPolicyInvalid', policy, path, found));
  }
  if (unresolved !== undefined && bundles.length === 0) {
    const refused = { reason: 'NoValidCACertificate', message: unresolved.message } as const;
    return { mtls: null, refused, unresolved, diagnostics };
  }
  const mtls: Mtls = {
    serverName: hostname,
    ...(bundles.length === 0 ? {} : { rootCertBase64: btoa(bundles.join('\n')) }),
    ...(subjectAltNames.length === 0 ? {} : { subjectAltNames: subjectAltNames.map(altNameOf) }),
  };
  if (mtlsSchema.safeParse(mtls).success) return { mtls, ...(unresolved && { unresolved }), diagnostics };
  const message = 'the CA certificates have more than 192 KiB; list only those of the backend';
  return invalid(policy, 'caCertificateRefs', message);
}

function bundleOf(
  read: Reader,
  policy: Origin,
  { group, kind, name }: Validation['caCertificateRefs'][number],
): string | (Fault<'InvalidKind' | 'InvalidCACertificateRef'> & Statement) {
  if (group !== '' || (kind !== 'ConfigMap' && kind !== 'Secret')) {
    const message = `kind ${JSON.stringify(kind)} of group ${JSON.stringify(group)} cannot hold CA certificates; use a ConfigMap or a Secret`;
    return { reason: 'InvalidKind', message };
  }
  const { namespace } = policy;
  const placeholder = placeholderFor(read, policy, { kind, namespace, name });
  if (placeholder !== null) return placeholder;
  const key = `${kind}/${namespace}/${name}`;
  const fault = (text: string) =>
    ({ reason: 'InvalidCACertificateRef', ...about(key, `${kind} ${namespace}/${name} ${text}`) }) as const;
  const found = find(read, kind, namespace, name);
  if (found === null) return { reason: 'InvalidCACertificateRef', ...notFound(key) };
  const base64 = found.object === null ? null : valueIn(found.object, 'ca.crt');
  if (base64 === null) return fault('has no key `ca.crt`; add the certificate of the CA under that key');
  const pem = readCaBundle(atob(base64));
  return typeof pem === 'string' ? pem : fault(`cannot be used: \`ca.crt\` ${pem.fault}`);
}
