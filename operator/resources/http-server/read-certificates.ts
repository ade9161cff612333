// Reads the certificates of an HTTPServer. An invalid certificate is reported, and only its label is kept. Proxies then
// continue to serve the previous one, or the default certificate if there was none, so that a failed renewal does not
// take a host down. A server without certificates uses its port's certificate. If the settings for client certificates
// are invalid, the server is refused.
//
//   no `https` ─┬─ no field of TLS ──────────────────────────▶ cleartext
//               └─ a field of TLS ───────────────────────────▶ refused
//   `https` ────┬─ invalid settings for clients or of `tls` ─▶ refused
//               ├─ certificates, valid or not ───────────────▶ served
//               ├─ none, and a field is invalid ─────────────▶ refused, because that field may have been a certificate
//               └─ none at all ──────────────────────────────▶ served with the port's default certificate

import {
  readCaBundle,
  readKeyPair,
  readRevocationLists,
  unknownCiphers,
  unknownCurves,
  type KeyPair,
  type KeyPairFault,
  type ReadCertificate,
} from '#proxy/common/primitives/crypto/key-pair.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { canonicalOrOriginal, fromBase64, isPem } from '#proxy/common/primitives/crypto/pem.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import { type FieldPath, type Finding, invalidField } from '../validation/finding.ts';
import type { HttpServerFields } from './http-server.ts';
import type { TlsFields, UsableCertificate } from './tls.ts';

export interface CertificateReading {
  readonly certificates: readonly UsableCertificate[];
  readonly unusable: readonly string[];
  readonly clientCa: string;
  readonly clientCrl: string;
  readonly findings: readonly Finding[];
  /** The whole server must be refused. */
  readonly refused: boolean;
}

type Fields = Pick<
  HttpServerFields,
  'https' | 'certBase64' | 'keyBase64' | 'certs' | 'keys' | 'caCertBase64' | 'tls' | 'autoCert' | 'certificateRefs'
> & {
  readonly http3?: boolean;
  /** The fields of a certificate and its key, for an object that has no `certs` and `keys` of its own. */
  readonly placesOf?: (label: string) => Pick<Pair, 'certificateAt' | 'keyAt'>;
};

/**
 * `unreadable`: names of invalid fields, which need no further findings.
 * `defaultCertificate`: the ports of the fleet have a default certificate, so a server may have none.
 */
export function readCertificates(
  fields: Fields,
  unreadable: ReadonlySet<string>,
  defaultCertificate = false,
): CertificateReading {
  if (!fields.https) return withoutTls(fields, unreadable);
  const findings: Finding[] = [];
  const { pairs, labels } = pairsOf(fields, unreadable, findings);
  const certificates = pairs.flatMap((pair) => usableCertificate(pair, findings));
  const unusable = labels.filter((label) => !certificates.some((certificate) => certificate.label === label));
  const { clientCa, clientCrl, findings: aboutClients } = readClientPolicy(fields, unreadable);
  findings.push(...aboutClients);
  // compile checks the Secrets, because that needs all objects.
  const hasCertificate = labels.length > 0 || fields.certificateRefs.length > 0 || fields.autoCert;
  const mayHaveLostCertificate = !hasCertificate && unreadable.size > 0;
  const refused = aboutClients.length > 0 || mayHaveLostCertificate;
  const getsUntrustedDefault = !hasCertificate && !defaultCertificate;
  if (getsUntrustedDefault && !refused) {
    const message =
      'no certificate is configured, so clients get a default one that they do not trust; set `autoCert`, `certificateRefs`, `certBase64` and `keyBase64`, or `certs` and `keys`';
    findings.push({ code: 'CertificateMissing', path: ['spec', 'https'], message });
  }
  return { certificates, unusable, clientCa, clientCrl, findings, refused };
}

/** Configuring certificates implies TLS. Serving cleartext would be less secure than intended. */
function withoutTls(fields: Fields, unreadable: ReadonlySet<string>): CertificateReading {
  const { certBase64 = '', keyBase64 = '', certs, keys, caCertBase64 = '', tls } = fields;
  const configured = {
    certBase64: certBase64 !== '',
    keyBase64: keyBase64 !== '',
    certs: Object.keys(certs).length > 0,
    keys: Object.keys(keys).length > 0,
    certificateRefs: fields.certificateRefs.length > 0,
    autoCert: fields.autoCert,
    caCertBase64: caCertBase64 !== '',
    tls: tls !== undefined,
    http3: fields.http3 === true,
  };
  const field = Object.entries(configured).find(([, is]) => is)?.[0];
  const without = { certificates: [], unusable: [], clientCa: '', clientCrl: '', findings: [], refused: false };
  if (field === undefined || unreadable.has('https')) return without;
  const finding = invalidField(['spec', field], `\`${field}\` requires TLS; set \`https: true\``);
  return { ...without, findings: [finding], refused: true };
}

interface Pair {
  readonly label: string;
  readonly certificate: string;
  readonly key: string;
  readonly certificateAt: FieldPath;
  readonly keyAt: FieldPath;
}

interface Pairs {
  readonly pairs: readonly Pair[];
  /** In order, including certificates and keys without a counterpart. */
  readonly labels: readonly string[];
}

function pairsOf(fields: Fields, unreadable: ReadonlySet<string>, findings: Finding[]): Pairs {
  const { certBase64 = '', keyBase64 = '', certs, keys } = fields;
  const pairs: Pair[] = [];
  const certificateAt = ['spec', 'certBase64'];
  const keyAt = ['spec', 'keyBase64'];
  if (certBase64 !== '' && keyBase64 !== '') {
    const pair = { label: 'certBase64', certificate: fromBase64(certBase64), key: fromBase64(keyBase64) };
    pairs.push({ ...pair, certificateAt, keyAt });
  } else if (certBase64 !== '' && !unreadable.has('keyBase64')) {
    findings.push(unpaired(certificateAt, '`certBase64` has no private key; set `keyBase64`'));
  } else if (keyBase64 !== '' && !unreadable.has('certBase64')) {
    findings.push(unpaired(keyAt, '`keyBase64` has no certificate; set `certBase64`'));
  }
  // A label such as `constructor` would find an inherited property in the object itself.
  const keysByLabel = new Map(Object.entries(keys));
  for (const label of Object.keys(certs).toSorted()) {
    const [at, certificate, key] = [['spec', 'certs', label], certs[label] ?? '', keysByLabel.get(label)];
    if (key !== undefined) {
      const pair = { label: `certs/${label}`, certificate: decodedPem(certificate), key: decodedPem(key) };
      pairs.push({ ...pair, certificateAt: at, keyAt: ['spec', 'keys', label], ...fields.placesOf?.(label) });
    } else if (!unreadable.has('keys')) {
      findings.push(unpaired(at, 'the certificate has no private key; add it to `keys` under the same label'));
    }
  }
  for (const label of Object.keys(keys).toSorted()) {
    if (Object.hasOwn(certs, label) || unreadable.has('certs')) continue;
    const message = 'the private key has no certificate; add it to `certs` under the same label';
    findings.push(unpaired(['spec', 'keys', label], message));
  }
  const inMaps = new Set([...Object.keys(certs), ...Object.keys(keys)]);
  const hasSinglePair =
    certBase64 !== '' || keyBase64 !== '' || unreadable.has('certBase64') || unreadable.has('keyBase64');
  const labels = [...(hasSinglePair ? ['certBase64'] : []), ...[...inMaps].toSorted().map((label) => `certs/${label}`)];
  return { pairs, labels };
}

function unpaired(path: FieldPath, message: string): Finding {
  return { code: 'CertificateInvalid', path, message };
}

function usableCertificate(
  { label, certificate, key, certificateAt, keyAt }: Pair,
  findings: Finding[],
): UsableCertificate[] {
  const read = validateKeyPair(certificate, key);
  if (!('part' in read)) return [{ label, ...read }];
  const path = read.part === 'key' ? keyAt : certificateAt;
  // The path is `spec.FIELD`, `spec.FIELD.LABEL` or `spec.LIST[INDEX].FIELD`.
  const field = String(path[3] ?? path[1]);
  findings.push({ code: 'CertificateInvalid', path, message: `\`${field}\` ${read.message}` });
  return [];
}

/** Cached results by hash of certificate and key, so that an edit of a server does not parse all of its keys again. */
const validatedPairs = new Map<string, ReadCertificate | KeyPairFault>();
const maxValidatedPairs = 16_384;

/** Parses each pair once, even if several objects have it. Reordered chains are not cached, because they are long. */
export function validateKeyPair(certificateText: string, keyText: string): KeyPair | KeyPairFault {
  const certificate = canonicalOrOriginal(certificateText, 'certificate');
  const key = canonicalOrOriginal(keyText, 'key');
  const id = sha256(`${certificate}\0${key}`).toString('base64');
  const known = validatedPairs.get(id);
  if (known !== undefined) return 'part' in known ? known : { ...known, certificate, key };
  const read = readKeyPair(certificate, key);
  if ('part' in read) remember(id, read);
  else if (read.certificate === certificate)
    remember(id, { names: read.names, notBefore: read.notBefore, notAfter: read.notAfter });
  return read;
}

function remember(id: string, read: ReadCertificate | KeyPairFault): void {
  validatedPairs.set(id, read);
  evictOldest(validatedPairs, maxValidatedPairs);
}

export function readClientPolicy(
  fields: Pick<Fields, 'caCertBase64' | 'tls'>,
  unreadable: ReadonlySet<string> = new Set(),
): Pick<CertificateReading, 'clientCa' | 'clientCrl' | 'findings'> {
  const findings: Finding[] = [];
  const clients = clientsOf(fields, unreadable, findings);
  if (fields.tls !== undefined) findings.push(...policyFindings(fields.tls));
  return { ...clients, findings };
}

function clientsOf(
  { caCertBase64, tls }: Pick<Fields, 'caCertBase64' | 'tls'>,
  unreadable: ReadonlySet<string>,
  findings: Finding[],
): Pick<CertificateReading, 'clientCa' | 'clientCrl'> {
  const clientCa = fromBase64(caCertBase64 ?? '');
  const clientCrl = fromBase64(tls?.crlBase64 ?? '');
  const check = (path: FieldPath, text: string, read: typeof readCaBundle): string => {
    const pem = text === '' ? '' : read(text);
    if (typeof pem === 'string') return pem;
    findings.push({ code: 'CertificateInvalid', path, message: `\`${String(path.at(-1))}\` ${pem.fault}` });
    return '';
  };
  const ca = check(['spec', 'caCertBase64'], clientCa, readCaBundle);
  const crl = check(['spec', 'tls', 'crlBase64'], clientCrl, readRevocationLists);
  const clientAuth = tls?.clientAuth;
  const at = ['spec', 'tls', 'clientAuth'];
  const hasNoCa = clientCa === '' && !unreadable.has('caCertBase64');
  if (hasNoCa) {
    if (clientAuth === 'optional' || clientAuth === 'required') {
      findings.push(
        invalidField(
          at,
          `\`clientAuth\` is ${clientAuth}, but there is no CA to verify client certificates; set \`caCertBase64\``,
        ),
      );
    }
    if (clientCrl !== '') {
      findings.push(
        invalidField(['spec', 'tls', 'crlBase64'], '`crlBase64` requires the CA that issued it; set `caCertBase64`'),
      );
    }
  } else if (clientAuth === 'none' && clientCa !== '') {
    findings.push(
      invalidField(at, '`clientAuth` is none, but `caCertBase64` is set; expected `optional` or `required`'),
    );
  }
  return { clientCa: ca, clientCrl: crl };
}

function policyFindings({ minVersion, maxVersion, ciphers, curves }: TlsFields): Finding[] {
  const found: Finding[] = [];
  const at = (field: string): FieldPath => ['spec', 'tls', field];
  if (minVersion > maxVersion) {
    found.push(invalidField(at('minVersion'), `\`minVersion\` is ${minVersion}; expected at most \`maxVersion\``));
  }
  for (const name of unknownCiphers(ciphers)) {
    found.push(invalidField(at('ciphers'), `\`ciphers\` has ${name}; expected one OpenSSL name per entry`));
  }
  const hasCipherForTls12 = ciphers.some((name) => !name.startsWith('TLS_'));
  if (ciphers.length > 0 && maxVersion === 'TLSv1.2' && !hasCipherForTls12) {
    found.push(
      invalidField(at('ciphers'), '`ciphers` has none for TLSv1.2; add one, such as `ECDHE-RSA-AES128-GCM-SHA256`'),
    );
  }
  for (const name of unknownCurves(curves)) {
    found.push(invalidField(at('curves'), `\`curves\` has ${name}; expected OpenSSL names, such as \`X25519\``));
  }
  return found;
}

/** Easegress accepts both plain and base64-encoded PEM in these maps. */
function decodedPem(value: string): string {
  return isPem(value) ? value : fromBase64(value);
}
