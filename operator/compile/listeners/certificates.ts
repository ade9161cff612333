// Certificate units: one for each certificate of an HTTPServer or MQTTProxy, inline or from a Secret. They are live units,
// so a renewed certificate is served from the next handshake on. An invalid certificate or a missing Secret becomes an empty
// unit, which makes proxies keep the previous certificate. If a reference to a Secret is not granted, there is no unit, and
// proxies drop its certificate. Expiry is checked in operator/control/status.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { CertificateContent } from '#proxy/common/contract/units/units.ts';
import type { HttpServerSpec } from '#operator/resources/http-server/http-server.ts';
import { certificateOfField } from '#proxy/common/contract/units/names.ts';
import { digest, emitOver, type Source } from '../engine/emit.ts';
import { refusal } from '../tenancy/grants.ts';
import type { Reader } from '../engine/graph.ts';
import type { CompiledUnit } from '../result.ts';
import { emptyCertificate, noCertificate, secretFault, secretPair } from './secret-pairs.ts';

type CertificateFields = Pick<HttpServerSpec, 'certificates' | 'unusableCertificates' | 'certificateRefs'>;

/** Certificates from Secrets. Their units are named after the Secret, so that the order of references does not matter. */
export function referredCertificates(
  read: Reader,
  { certificateRefs }: CertificateFields,
  source: Source,
  former: ReadonlyMap<string, CompiledUnit>,
): { readonly units: readonly CompiledUnit[]; readonly diagnostics: readonly Diagnostic[] } {
  const units = new Map<string, CompiledUnit>();
  const diagnostics: Diagnostic[] = [];
  for (const [index, reference] of certificateRefs.entries()) {
    const place = { object: source.origin, path: `spec.certificateRefs[${index}]` };
    const target = { kind: 'Secret', namespace: namespaceOf(reference, source), name: reference.name };
    const refused = refusal(read, source.origin, target, { ...place, path: `${place.path}.namespace` });
    if (refused !== null) {
      diagnostics.push(refused);
      continue;
    }
    const secret = `${target.namespace}/${target.name}`;
    const reading = secretPair(read, secret);
    diagnostics.push(...secretFault(reading, place));
    const name = certificateName(labelOf(reference, source), source);
    if (units.has(name)) continue;
    const content =
      'code' in reading ? emptyCertificate(read, secret) : { ...reading.pair, names: [...reading.pair.names] };
    const sources: [Source, ...Source[]] = 'code' in reading ? [source] : [source, reading.secret.source];
    units.set(name, emitOver(former.get(name), 'certificate', name, content, sources));
  }
  return { units: [...units.values()], diagnostics };
}

type CertificateRef = HttpServerSpec['certificateRefs'][number];

function namespaceOf({ namespace = '' }: CertificateRef, { origin }: Source): string {
  return namespace === '' ? origin.namespace : namespace;
}

function labelOf(reference: CertificateRef, source: Source): string {
  return `certificateRefs/${namespaceOf(reference, source)}/${reference.name}`;
}

/** In order of preference: if several are valid for a name, the first is served. */
export function certificateUnits(
  { certificates, unusableCertificates }: CertificateFields,
  source: Source,
  former: ReadonlyMap<string, CompiledUnit>,
): CompiledUnit[] {
  const unit = (label: string, content: CertificateContent): CompiledUnit => {
    const name = certificateName(label, source);
    return emitOver(former.get(name), 'certificate', name, content, [source]);
  };
  return [
    ...certificates.map(({ label, names, ...rest }) => unit(label, { ...rest, names: [...names] })),
    ...unusableCertificates.map((label) => unit(label, noCertificate)),
  ];
}

/** The certificate for clients without SNI, on a port whose settings come from this server. */
export function defaultCertificateOf(
  { certificates, unusableCertificates, certificateRefs }: CertificateFields,
  source: Source,
): string | null {
  const [reference] = certificateRefs;
  const referred = reference === undefined ? undefined : labelOf(reference, source);
  const first = certificates[0]?.label ?? unusableCertificates[0] ?? referred;
  return first === undefined ? null : certificateName(first, source);
}

const maxLabelLength = 253;

function certificateName(label: string, { origin }: Source): string {
  return certificateOfField(origin, label.length > maxLabelLength ? digest(label) : label);
}
