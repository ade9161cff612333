// The server certificate of the bench: P-256 or RSA-2048, self-signed for one host and 127.0.0.1.

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { CertificateFiles } from '../peers/peer.ts';

export function makeCertificate(dir: string, type: 'ecdsa' | 'rsa' = 'ecdsa', host = 'bench.test'): CertificateFiles {
  const at = (ending: string): string => path.join(dir, `${type}.${ending}`);
  const files = { certificate: at('crt'), key: at('key'), both: at('pem') };
  const key = type === 'rsa' ? ['-newkey', 'rsa:2048'] : ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'];
  const names = ['-subj', `/CN=${host}`, '-addext', `subjectAltName=DNS:${host},IP:127.0.0.1`];
  const out = ['-keyout', files.key, '-out', files.certificate, '-days', '365'];
  execFileSync('openssl', ['req', '-x509', '-nodes', ...key, ...names, ...out], { stdio: 'ignore' });
  writeFileSync(files.both, readFileSync(files.certificate, 'utf8') + readFileSync(files.key, 'utf8'));
  return files;
}
