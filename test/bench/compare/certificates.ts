// The two server certificates of the bench, self-signed for bench.test and 127.0.0.1.

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { CertificateFiles } from '../peers/peer.ts';

const keyKinds = {
  ecdsa: ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'],
  rsa: ['-newkey', 'rsa:2048'],
} as const;

export type BenchCertificates = Readonly<Record<keyof typeof keyKinds, CertificateFiles>>;

export function makeCertificates(dir: string): BenchCertificates {
  return { ecdsa: make(dir, 'ecdsa'), rsa: make(dir, 'rsa') };
}

function make(dir: string, kind: keyof typeof keyKinds): CertificateFiles {
  const at = (ending: string): string => path.join(dir, `${kind}.${ending}`);
  const files = { certificate: at('crt'), key: at('key'), both: at('pem') };
  const names = ['-subj', '/CN=bench.test', '-addext', 'subjectAltName=DNS:bench.test,IP:127.0.0.1'];
  const out = ['-keyout', files.key, '-out', files.certificate, '-days', '365'];
  execFileSync('openssl', ['req', '-x509', '-nodes', ...keyKinds[kind], ...names, ...out], { stdio: 'ignore' });
  writeFileSync(files.both, readFileSync(files.certificate, 'utf8') + readFileSync(files.key, 'utf8'));
  return files;
}
