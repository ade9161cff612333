// Takes certificates, keys and revocation lists out of text in any layout, and writes them anew as strict PEM
// (RFC 7468 3). TLS libraries then never see the original layout, on which they disagree. Only the blocks that a field
// is meant for are written, so a private key stays out of the other fields. key-pair.ts validates what is in the blocks.

export interface PemFault {
  /** Follows the name of the field, as in `is encrypted`. It never quotes a key. */
  readonly fault: string;
}

export interface PemBlock {
  readonly label: string;
  /** Null if the block is damaged or encrypted. */
  readonly der: Buffer | null;
  /** Whether the block has its END line. */
  readonly isComplete: boolean;
  /** Other text stands before the BEGIN marker in its line, which makes OpenSSL skip the block. */
  readonly isAfterText: boolean;
}

const certificates = { labels: /^(?:TRUSTED )?CERTIFICATE$/, noun: 'certificate', command: 'x509' };
const kinds = {
  certificate: certificates,
  ca: certificates,
  crl: { labels: /^X509 CRL$/, noun: 'revocation list', command: 'crl' },
  key: { labels: /^(?!OPENSSH).*PRIVATE KEY$/, noun: 'private key', command: 'pkey' },
  publicKey: { labels: /^(?:(?:RSA )?PUBLIC KEY|CERTIFICATE)$/, noun: 'public key', command: 'pkey -pubin' },
};
export type PemKind = keyof typeof kinds;

/** `text` may come from a file in any encoding, whose bytes were decoded as Latin-1 or UTF-8. */
export function readPem(text: string, kind: PemKind): string | PemFault {
  const { labels, noun } = kinds[kind];
  const all = blocksIn(text);
  // A CA that OpenSSL skips must not become trusted.
  const wanted = all.filter(({ label, isAfterText }) => labels.test(label) && !(kind === 'ca' && isAfterText));
  if (wanted.length === 0) return { fault: describeOtherForm(text, all, kind) };
  let pem = '';
  for (const [index, { label, der }] of (kind === 'key' ? wanted.slice(0, 1) : wanted).entries()) {
    if (label.startsWith('ENCRYPTED '))
      return { fault: 'is encrypted, which is not supported; decrypt it first (openssl pkey)' };
    // OpenSSL loads a bundle of CAs up to its first damaged block.
    if (der === null && kind === 'ca' && index > 0) break;
    if (der === null) return { fault: describeDamage(noun, index) };
    pem += writePem(label, der);
  }
  // Most texts are canonical already, and need no second copy in memory.
  return pem === text ? text : pem;
}

/** Text with a fault stays as it is, for its user to report. The result may thus hold a key, and must not be shown. */
export function canonicalOrOriginal(text: string, kind: PemKind): string {
  if (text === '') return text;
  const pem = readPem(text, kind);
  return typeof pem === 'string' && foreignBlockFault(text, kind) === null ? pem : text;
}

export function writePem(label: string, der: Buffer): string {
  const lines = der.toString('base64').match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`;
}

/** Whether the text has a BEGIN marker, in any encoding. */
export function isPem(text: string): boolean {
  return withoutEncoding(text).includes('-----BEGIN');
}

/** Whether the text has a private key, as PEM or as PEM in base64. */
export function hasPrivateKey(text: string): boolean {
  return withoutEncoding(isPem(text) ? text : fromBase64(text)).includes('PRIVATE KEY-----');
}

/** Keeps every byte, so that readPem() can name a binary format. The text between the blocks may be in any encoding. */
export function pemText(bytes: Buffer): string {
  return bytes.toString('latin1');
}

export function fromBase64(text: string): string {
  return Buffer.from(text, 'base64').toString('latin1');
}

/** PEM is ASCII, so UTF-16 and UTF-32 only add zero bytes. The other characters belong to byte order marks and no-break spaces. */
function withoutEncoding(text: string): string {
  return text.replaceAll('\0', '').replaceAll(/[\uFEFF\uFFFD\u00EF\u00BB\u00BF\u00FE\u00FF\u00C2]/g, '');
}

/** All blocks that are not commented out. */
export function blocksIn(original: string): PemBlock[] {
  // Line breaks are often still escaped in text that was copied from JSON or from an environment variable.
  const text = withoutEncoding(original).replaceAll(/\\[rn]|\r/g, '\n');
  const hasLines = text.trim().includes('\n');
  // The parts are text, `BEGIN` or `END`, a label, text again, and so on.
  const parts = text.split(/-----(BEGIN|END)\s([A-Z\d#\s]{1,40})-----/);
  const blocks: PemBlock[] = [];
  for (let at = 0; at + 1 < parts.length; at += 3) {
    const [before = '', marker, label = '', body = '', nextMarker, nextLabel = ''] = parts.slice(at, at + 6);
    const lineStart = before.slice(before.lastIndexOf('\n') + 1).replaceAll(/[\s"']/g, '');
    if (marker !== 'BEGIN' || /(?:#|;|\/\/)$/.test(lineStart)) continue;
    const isComplete = nextMarker === 'END' && normalizedLabel(nextLabel) === normalizedLabel(label);
    const base64 = body.replaceAll(/\s/g, '');
    blocks.push({
      label: (base64.startsWith('Proc-Type:4,ENCRYPTED') ? 'ENCRYPTED ' : '') + normalizedLabel(label),
      der: isComplete && base64Text.test(base64) ? Buffer.from(base64, 'base64') : null,
      isComplete,
      isAfterText: hasLines && lineStart !== '',
    });
  }
  return blocks;
}

const base64Text = /^[A-Za-z\d+/]+={0,2}$/;

function normalizedLabel(label: string): string {
  return label.replaceAll(/\s+/g, ' ').replace('X509 CERTIFICATE', 'CERTIFICATE');
}

export function describeDamage(noun: string, index: number): string {
  return `has a ${noun} that cannot be read (number ${index + 1}); copy it again, from its BEGIN line to its END line`;
}

/**
 * Describes a block that must not be silently dropped from a field with certificates. For example, a revocation list
 * among CAs would seem to be enforced. Keys, parameters and signing requests are harmless.
 */
export function foreignBlockFault(text: string, kind: PemKind): string | null {
  if (kinds[kind] !== certificates) return null;
  let index = 0;
  for (const { label, der, isComplete } of blocksIn(text)) {
    if (!isComplete || /(?:KEY|PARAMETERS|REQUEST)$/.test(label)) continue;
    if (label !== 'CERTIFICATE') return describeLabel(label, kind);
    if (der === null) return describeDamage('certificate', index);
    index++;
  }
  return null;
}

function describeLabel(label: string, kind: PemKind): string {
  if (/^(?:PKCS ?#?7|CMS)/.test(label)) return 'is a PKCS#7 bundle; convert it with `openssl pkcs7 -print_certs`';
  if (label === 'TRUSTED CERTIFICATE') return "has OpenSSL's trust settings; remove them with `openssl x509`";
  if (label.startsWith('OPENSSH')) return "is in OpenSSH's format; convert it with `ssh-keygen -p -m PKCS8`";
  if (label.endsWith('REQUEST')) return 'is a signing request (CSR); use the certificate that the CA has issued for it';
  const found = Object.values(kinds).find(({ labels }) => labels.test(label))?.noun ?? `block ${label}`;
  return `contains a ${found}; expected a ${kinds[kind].noun} in PEM format`;
}

/** Names what the text is instead of PEM of this kind, and how to convert it. */
function describeOtherForm(text: string, [block]: readonly PemBlock[], kind: PemKind): string {
  const { labels, noun, command } = kinds[kind];
  if (block !== undefined && labels.test(block.label)) return 'has text before `-----BEGIN`; start a new line there';
  if (block !== undefined) return describeLabel(block.label, kind);
  const compact = withoutEncoding(text).replaceAll(/\s/g, '');
  const decoded = base64Text.test(compact) ? fromBase64(compact) : '';
  if (isPem(decoded)) return 'is base64-encoded once too often; decode it with `base64 -d`';
  const encoded = describeBinary(decoded, command);
  if (encoded !== null) return `is base64 without BEGIN and END lines; after \`base64 -d\`, it ${encoded}`;
  return describeBinary(text, command) ?? `is not a ${noun} in PEM format, which begins with \`-----BEGIN\``;
}

function describeBinary(text: string, command: string): string | null {
  // Decoding as UTF-8 has replaced bytes above 127, so all such bytes are compared as ff.
  const head = Buffer.from(text.slice(0, 20).replaceAll(/\P{ASCII}/gu, '\u00FF'), 'latin1').toString('hex');
  if (head.startsWith('ffffffff000000'))
    return 'is a Java keystore; convert it with `keytool -importkeystore -deststoretype PKCS12`, and then `openssl pkcs12 -nodes`';
  // A sequence that begins with version 3 (RFC 7292 4), with the type of signed data (RFC 2315 14), or with anything else.
  if (/^30ff(?:..){0,3}020103/.test(head))
    return 'is a PKCS#12 file (.pfx or .p12); convert it with `openssl pkcs12 -nodes`';
  if (/^30ff(?:..){0,3}06092aff48ffff0d010702/.test(head))
    return 'is a PKCS#7 bundle; convert it with `openssl pkcs7 -inform DER -print_certs`';
  return /^30(?:ff|..0201|..30[01])/.test(head)
    ? `is binary (DER); convert it with \`openssl ${command} -inform DER\``
    : null;
}
