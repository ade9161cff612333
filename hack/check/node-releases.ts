// The part of `npm run audit` that checks Node itself, which terminates TLS for the gateway. Node's list of releases
// marks those that fix vulnerabilities. NODEJS_ORG_MIRROR names a mirror of that list, as it does for node-gyp.

import { z } from 'zod';
import { messageOf, rootCause } from '#proxy/common/primitives/errors.ts';
import { compareVersions } from '#proxy/common/process/build.ts';

export interface AuditResult {
  /** `unchecked` fails the audit too, because a check that never works would otherwise go unnoticed. */
  readonly outcome: 'passed' | 'failed' | 'unchecked';
  readonly text: string;
}

const releaseList = z.array(z.object({ version: z.string().regex(/^v\d/), security: z.boolean() }));

/** Fails if a security release of the same major version is newer than `pinned`. */
export async function auditNode(pinned: string, mirror = 'https://nodejs.org/dist'): Promise<AuditResult> {
  const url = `${mirror.replace(/\/$/, '')}/index.json`;
  try {
    const newer = (await releasesAt(url, pinned)).filter(
      ({ version, security }) =>
        security && Number.parseInt(version) === Number.parseInt(pinned) && compareVersions(version, pinned) > 0,
    );
    if (newer.length === 0) return { outcome: 'passed', text: `Node ${pinned} has all security releases` };
    const versions = newer.map(({ version }) => version).join(', ');
    return {
      outcome: 'failed',
      text: `Node ${pinned} lacks the security fixes of ${versions}; run npm run update-node`,
    };
  } catch (error) {
    const remedy = 'try again, or name a mirror in NODEJS_ORG_MIRROR';
    return { outcome: 'unchecked', text: `Node ${pinned} was not checked: ${messageOf(rootCause(error))}; ${remedy}` };
  }
}

async function releasesAt(url: string, pinned: string): Promise<z.infer<typeof releaseList>> {
  const response = await fetch(url, { signal: AbortSignal.timeout(60_000) });
  if (!response.ok) throw new Error(`${url} responded with ${response.status}`);
  const list = releaseList.safeParse(await response.json());
  if (!list.success) throw new Error(`${url} is not a list of releases`);
  const releases = list.data.map(({ version, security }) => ({ version: version.slice(1), security }));
  // An outdated mirror would also lack the releases that this check looks for.
  if (!releases.some(({ version }) => version === pinned)) throw new Error(`${url} does not list this version`);
  return releases;
}
