// Certificates like those of a public CA, created with openssl. Unlike the gateway's own, they have a CRL distribution
// point, so no finding of testssl has to be ignored.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { host } from '../gateway.ts';
import { runTool } from '../tool.ts';

export type KeyKind = 'ecdsa' | 'rsa';

export interface Issued {
  readonly caFile: string;
  readonly certificate: KeyedCertificate;
}

const keyOptions = {
  ecdsa: ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'],
  rsa: ['-newkey', 'rsa:2048'],
} as const;

const extensions = `
[req]
distinguished_name = name
[name]
[ca]
basicConstraints = critical, CA:TRUE
keyUsage = critical, keyCertSign, cRLSign
subjectKeyIdentifier = hash
[server]
basicConstraints = critical, CA:FALSE
keyUsage = critical, digitalSignature, keyEncipherment
extendedKeyUsage = serverAuth
subjectAltName = DNS:${host}, IP:127.0.0.1
crlDistributionPoints = URI:http://authority.test/list.crl
`;

/** Writes a certificate to `dir`. It is valid for 90 days and issued by a new CA. */
export async function issue(dir: string, kind: KeyKind): Promise<Issued> {
  const file = (name: string): string => path.join(dir, `${kind}-${name}`);
  const [settings, caFile] = [file('settings'), file('ca.pem')];
  writeFileSync(settings, extensions);
  const common = ['req', '-x509', '-config', settings, '-sha256', '-nodes', '-days', '90', ...keyOptions[kind]];
  await openssl([...common, '-extensions', 'ca', '-subj', '/CN=authority', '-keyout', file('ca.key'), '-out', caFile]);
  const authority = ['-CA', caFile, '-CAkey', file('ca.key')];
  const own = ['-extensions', 'server', '-subj', `/CN=${host}`, '-keyout', file('key'), '-out', file('pem')];
  await openssl([...common, ...authority, ...own]);
  const read = (name: string): string => readFileSync(file(name), 'utf8');
  return { caFile, certificate: { certificate: read('pem'), key: read('key') } };
}

async function openssl(argv: readonly string[]): Promise<void> {
  const { code, stderr } = await runTool('openssl', argv, { limitMs: 30_000 });
  if (code !== 0) throw new Error(`openssl ${argv.join(' ')} ended with ${code}: ${stderr}`);
}
