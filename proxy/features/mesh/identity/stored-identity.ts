// Stores the certificate and key of a process in its state folder, so that it can serve after a restart while no
// operator is reachable.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { readCaBundle, readKeyPair } from '#proxy/common/primitives/crypto/key-pair.ts';
import { replaceFile } from '#proxy/common/process/atomic-file.ts';

const storedIdentity = z.object({
  /** A digest of the settings that it was issued for. */
  owner: z.string(),
  certificate: z.string(),
  key: z.string(),
  roots: z.string(),
  operatorCa: z.string(),
  /** Milliseconds since 1970, on the clock of this process. */
  renewAt: z.number(),
  expiresAt: z.number(),
});
export type StoredIdentity = z.infer<typeof storedIdentity>;

const fileName = 'mesh-identity.json';

/** Null if the identity is missing, damaged or has another owner. The process then requests a new one. */
export async function loadIdentity(dir: string, owner: string): Promise<StoredIdentity | null> {
  if (dir === '') return null;
  try {
    const stored = storedIdentity.parse(JSON.parse(await readFile(join(dir, fileName), 'utf8')));
    return stored.owner === owner && isUsable(stored) ? stored : null;
  } catch {
    return null;
  }
}

export async function saveIdentity(dir: string, identity: StoredIdentity): Promise<void> {
  if (dir === '') return;
  const file = join(dir, fileName);
  await replaceFile(file, JSON.stringify(storedIdentity.parse(identity)));
}

/** Without roots, OpenSSL would trust the public CAs. */
export function isUsable({ certificate, key, roots }: StoredIdentity): boolean {
  return !('part' in readKeyPair(certificate, key)) && typeof readCaBundle(roots) === 'string';
}
