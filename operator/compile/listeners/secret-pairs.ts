// Reads the certificate and key of a Secret. dialects/ingress/compile/tls.ts and certificates.ts check who may refer to the Secret, and
// decide for which hosts the certificate is served.

import { diagnostic, type Diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import type { CertificateContent } from '#proxy/common/contract/units/units.ts';
import { fromBase64 } from '#proxy/common/primitives/crypto/pem.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { validateKeyPair } from '#operator/resources/http-server/read-certificates.ts';
import type { SecretSpec } from '#operator/resources/builtin/secret.ts';
import { certificateOfSecret } from '#proxy/common/contract/units/names.ts';
import { sameOutput, emit, type Output } from '../engine/emit.ts';
import { type Reader, levels, type CellKind } from '../engine/graph.ts';
import { certificateHosts } from '../hooks.ts';
import { find, objects, type Parsed, type Place } from '../engine/inputs.ts';
import { certificatePlaceholder, unreadFault } from '../unread.ts';
import { notFound, about } from '../tenancy/references.ts';

export interface SecretPair extends Pick<CertificateContent, 'certificate' | 'key' | 'notBefore' | 'notAfter'> {
  readonly names: readonly string[];
}

interface SecretFault extends Statement {
  readonly code: 'SecretNotFound' | 'SecretInvalid';
}

type SecretReading = { readonly secret: Parsed<'Secret'>; readonly pair: SecretPair } | SecretFault;

/** Key: `namespace/name`. */
export function secretPair(read: Reader, key: string): SecretReading {
  const slash = key.indexOf('/');
  const secret = find(read, 'Secret', key.slice(0, slash), key.slice(slash + 1));
  if (secret === null) {
    const effect = ', so clients get the previous or the default certificate';
    return { code: 'SecretNotFound', ...notFound(`Secret/${key}`, { effect }) };
  }
  if (secret.raw?.unread === true) return { code: 'SecretInvalid', message: `Secret ${key} ${unreadFault}` };
  const pair = secret.object === null ? { fault: 'cannot be read' } : pairOf(secret.object.spec);
  if (!('fault' in pair)) return { secret, pair };
  const message = `Secret ${key} ${pair.fault}; until this is corrected, clients get the previous or the default certificate`;
  return { code: 'SecretInvalid', ...about(`Secret/${key}`, message) };
}

/** What routes need of a certificate. A renewal does not change it, and so compiles no route. Key: `namespace/name`. */
export const secretNamesCell: CellKind<Pick<SecretPair, 'names'> | SecretFault> = {
  name: 'secret-names',
  level: levels.lookups,
  same: sameValue,
  compute(key, read) {
    const reading = secretPair(read, key);
    return 'code' in reading ? reading : { names: reading.pair.names };
  },
};

/** Whether a certificate with these names is valid for the host. */
export function coversHost(names: readonly string[], host: string): boolean {
  return names.includes(host) || names.includes(`*${host.slice(host.indexOf('.'))}`);
}

/** The finding for a Secret without a valid certificate and key. */
export function secretFault(reading: SecretReading, { object, path }: Place): Diagnostic[] {
  return 'code' in reading ? [diagnostic(reading.code, object, path, reading)] : [];
}

/** Like other controllers, this accepts Secrets of type Opaque that have both entries. */
export function pairOf({ type, data, stringData }: SecretSpec): SecretPair | { readonly fault: string } {
  const textOf = (name: string): string => stringData[name] ?? fromBase64(data[name] ?? '');
  if (type !== 'kubernetes.io/tls' && type !== 'Opaque') return { fault: `is of type ${type}, not kubernetes.io/tls` };
  const certificate = textOf('tls.crt');
  const key = textOf('tls.key');
  if (certificate === '' || key === '') return { fault: `has no \`${certificate === '' ? 'tls.crt' : 'tls.key'}\`` };
  const read = validateKeyPair(certificate, key);
  if ('part' in read)
    return { fault: `cannot be used: \`${read.part === 'key' ? 'tls.key' : 'tls.crt'}\` ${read.message}` };
  return read;
}

/** Makes a proxy keep the previous certificate. */
export const noCertificate: CertificateContent = { certificate: '', key: '', names: [], notBefore: 0, notAfter: 0 };

/** The content for a Secret without a usable pair. If the Secret is only unread, a new proxy also waits for it. */
export function emptyCertificate(read: Reader, secret: string): CertificateContent {
  const placeholder = certificatePlaceholder(read, secret);
  return placeholder === null ? noCertificate : { ...noCertificate, names: [placeholder] };
}

/** The certificate unit of a Secret. Key: `namespace/name`. */
export const certificateCell: CellKind<Output> = {
  name: 'secret-certificate',
  level: levels.servers,
  same: sameOutput,
  compute(key, read) {
    const reading = secretPair(read, key);
    if ('code' in reading) {
      const { raw, source } = read.get(objects, `Secret/${key}`) ?? {};
      if (raw?.unread !== true || source === undefined) return { units: [], diagnostics: [] };
      return {
        units: [emit('certificate', certificateOfSecret(key), emptyCertificate(read, key), [source])],
        diagnostics: [],
      };
    }
    const { secret, pair } = reading;
    const uses = read.provided(certificateHosts).map((hostsOf) => hostsOf(read, key));
    const names = uses.flatMap((use) => use.names);
    const fallbackNames = uses.flatMap((use) => use.fallbackNames).filter((host) => coversHost(pair.names, host));
    const content: CertificateContent = { ...pair, names, ...(fallbackNames.length > 0 && { fallbackNames }) };
    return {
      units: [emit('certificate', certificateOfSecret(key), content, [secret.source])],
      diagnostics: [],
    };
  },
};
