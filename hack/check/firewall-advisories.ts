// The part of `npm run audit` that checks the firewall's rule set and engine against the advisories of their own projects.
// No database of packages lists the Core Rule Set, and the Go module that wraps the rules can lag months behind a fix. Go's
// database only has the advisories that have been reviewed. GITHUB_API_URL and GITHUB_TOKEN work as in GitHub's workflows.

import { z } from 'zod';
import { messageOf, rootCause } from '#proxy/common/primitives/errors.ts';
import { compareVersions } from '#proxy/common/process/build.ts';
import record from '#proxy/filters/waf/coraza/build.json' with { type: 'json' };
import type { AuditResult } from './node-releases.ts';

export interface BundledProject {
  readonly repository: string;
  readonly version: string;
}

/** The repository with the advisories, by the Go module that has the project's version. */
const repositories: Readonly<Record<string, string>> = {
  'github.com/corazawaf/coraza-coreruleset/lts/v4': 'coreruleset/coreruleset',
  'github.com/corazawaf/coraza/v3': 'corazawaf/coraza',
  'github.com/corazawaf/libinjection-go': 'corazawaf/libinjection-go',
};

/** Advisories that the bundled version lacks the fix for, each with the reason why the gateway is not affected. */
const assessed: Readonly<Record<string, string>> = {
  'GHSA-f5qm-3h4p-8qhg': 'patterns run on RE2, which does not backtrack',
};

export const firewallProjects: readonly BundledProject[] = Object.entries(repositories).map(([module, repository]) => {
  const version = record.modules.find(({ name }) => name === module)?.version;
  if (version === undefined) throw new Error(`the firewall no longer has ${module}; name the module that replaces it`);
  return { repository, version: version.slice(1) };
});

const advisoryList = z.array(
  z.object({
    ghsa_id: z.string(),
    withdrawn_at: z.string().nullish(),
    vulnerabilities: z.array(z.object({ patched_versions: z.string().nullish() })).nullish(),
  }),
);
type Advisory = z.infer<typeof advisoryList>[number];

interface GitHub {
  readonly url?: string | undefined;
  readonly token?: string | undefined;
}

/** Fails for each advisory that is neither fixed in the bundled version nor assessed. */
export async function auditProject({ repository, version }: BundledProject, github: GitHub): Promise<AuditResult> {
  const subject = `${repository} ${version}`;
  try {
    const open = (await advisoriesOf(repository, github))
      .filter((advisory) => !advisory.withdrawn_at && !isFixedIn(version, advisory) && !(advisory.ghsa_id in assessed))
      .map(({ ghsa_id: id }) => id);
    if (open.length === 0) return { outcome: 'passed', text: `${subject} has no open advisories` };
    const remedy =
      'update the module and run hack/build/coraza.sh, or assess each in hack/check/firewall-advisories.ts';
    return { outcome: 'failed', text: `${subject} lacks the fixes of ${open.join(', ')}; ${remedy}` };
  } catch (error) {
    const remedy = 'try again, or set GITHUB_TOKEN';
    return { outcome: 'unchecked', text: `${subject} was not checked: ${messageOf(rootCause(error))}; ${remedy}` };
  }
}

/** The patched versions are free text, with one version for each line of releases, such as `4.25.1, 4.28.0`. */
function isFixedIn(version: string, { vulnerabilities }: Advisory): boolean {
  const patched = (vulnerabilities ?? []).flatMap((one) => one.patched_versions?.match(/\d+\.\d+\.\d+/g) ?? []);
  const ofSameLine = patched.filter((one) => one.startsWith(version.replace(/\d+$/, '')));
  const needed = ofSameLine.length > 0 ? ofSameLine : patched;
  return needed.length > 0 && needed.every((one) => compareVersions(version, one) >= 0);
}

async function advisoriesOf(
  repository: string,
  { url = 'https://api.github.com', token }: GitHub,
): Promise<Advisory[]> {
  const advisories: Advisory[] = [];
  const headers = token ? { Authorization: `Bearer ${token}` } : {};
  let page: string | undefined = `${url}/repos/${repository}/security-advisories?state=published&per_page=100`;
  while (page !== undefined) {
    const response: Response = await fetch(page, { headers, signal: AbortSignal.timeout(60_000) });
    if (!response.ok) throw new Error(`${page} responded with ${response.status}`);
    const list = advisoryList.safeParse(await response.json());
    if (!list.success) throw new Error(`${page} is not a list of advisories`);
    advisories.push(...list.data);
    page = /<([^>]+)>; rel="next"/.exec(response.headers.get('link') ?? '')?.[1];
  }
  return advisories;
}
