// The operator's own certificate authority outside a cluster: a key and a certificate in its state folder. Proxies
// trust only `ca.pem`. The server certificate is issued at each start and never stored.

import { hkdfSync } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { operatorName } from '#proxy/common/contract/messages.ts';
import {
  createAuthority,
  issueServer,
  type KeyedCertificate,
  type Validity,
} from '#proxy/common/primitives/crypto/certificate.ts';
import { createFile } from '#proxy/common/process/atomic-file.ts';
import { readPrivateFile } from './private-file.ts';

export const authorityName = 'easegress';
const day = 86_400_000;
export const authorityLifeMs = 3650 * day;
export const serverLifeMs = 397 * day;

export interface Authority {
  /** The PEM bundle that proxies trust. It has more than one certificate during a rotation. */
  readonly certificate: string;
  /** The bundle's location, for messages. */
  readonly path: string;
  /** Issues a server certificate for these names and the operator's own names. */
  issue(names: readonly string[]): KeyedCertificate;
  /**
   * A secret that every replica derives independently, distinct for each purpose and CA. With `next`, it is that of the CA
   * to which a rotation is about to switch, if there is one.
   */
  derive(purpose: string, ca?: 'next'): string;
  /** Calls `listener` when the issuing or trusted certificates change. Existing certificates must then be reissued. */
  onChange(listener: () => void): () => void;
}

export async function openAuthority(stateDir: string): Promise<Authority> {
  await mkdir(stateDir, { recursive: true, mode: 0o700 });
  const path = join(stateDir, 'ca.pem');
  const keyPath = join(stateDir, 'ca.key');
  if ((await readPrivateFile(keyPath)) === null) await create(path, keyPath);
  // Read both from the private file, so that a replaced certificate is detected rather than served.
  const stored = (await readPrivateFile(keyPath)) ?? '';
  const at = stored.indexOf('-----BEGIN CERTIFICATE-----');
  if (at <= 0)
    throw new Error(
      `${keyPath} is damaged; restore it from a backup, or remove it to create a new CA, which every proxy then needs`,
    );
  const authority = { key: stored.slice(0, at), certificate: stored.slice(at) };
  if ((await readOrNull(path)) !== authority.certificate) await writeFile(path, authority.certificate, { mode: 0o644 });
  return {
    certificate: authority.certificate,
    path,
    issue: (names) => {
      const all = [operatorName, 'localhost', hostname(), '127.0.0.1', '::1', ...names];
      return issueServer(authority, authorityName, [...new Set(all)], validity(serverLifeMs));
    },
    derive: (purpose) => derivedFrom(authority, purpose),
    // The files are read only at startup.
    onChange: () => () => undefined,
  };
}

export function derivedFrom({ key }: KeyedCertificate, purpose: string): string {
  return Buffer.from(hkdfSync('sha256', key, '', `easegress ${purpose}`, 32)).toString('hex');
}

async function create(path: string, keyPath: string): Promise<void> {
  const made = createAuthority(authorityName, validity(authorityLifeMs));
  if (await createFile(keyPath, made.key + made.certificate)) await writeFile(path, made.certificate, { mode: 0o644 });
}

/** Backdated by a day, because one node's clock may be hours ahead of the others. */
export function validity(ms: number, now = Date.now()): Validity {
  return { from: new Date(now - 86_400_000), to: new Date(now + ms) };
}

async function readOrNull(path: string): Promise<string | null> {
  try {
    return await readFile(path, 'utf8');
  } catch {
    // A missing or unreadable file is rewritten, and that write reports any error.
    return null;
  }
}
