// The stand-in follows "List repository security advisories" in the documentation of GitHub's REST API.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { listen } from '#test/support/ports.ts';
import { auditProject, firewallProjects } from './firewall-advisories.ts';

const advisory = (id: string, ...patched: (string | null)[]) => ({
  ghsa_id: id,
  withdrawn_at: null,
  vulnerabilities: patched.map((versions) => ({ patched_versions: versions })),
});

async function audit(version: string, pages: unknown[], status = 200) {
  await using github = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', url);
    const page = Number(searchParams.get('after'));
    if (page + 1 < pages.length) response.setHeader('link', `<${url}${pathname}?after=${page + 1}>; rel="next"`);
    response.writeHead(pathname === '/repos/a/rules/security-advisories' ? status : 404, { connection: 'close' });
    response.end(JSON.stringify(pages[page]));
  });
  await listen(github);
  const url = `http://127.0.0.1:${(github.address() as AddressInfo).port}`;
  return await auditProject({ repository: 'a/rules', version }, { url });
}

it.each([
  ['4.25.0', ['4.25.1, 4.28.0'], 'failed'],
  ['4.25.1', ['4.25.1, 4.28.0'], 'passed'],
  ['4.27.0', ['v4.25.1', '>= 4.28.0'], 'failed'],
  ['4.30.0', ['3.3.9', '4.28.0'], 'passed'],
  ['4.30.0', [null], 'failed'],
  ['4.30.0', [], 'failed'],
])('judges %s by an advisory that is patched in %j: %s', async (version, patched, outcome) => {
  expect(await audit(version, [[advisory('GHSA-new', ...patched)]])).toMatchObject({ outcome });
});

it('names the open advisories of all pages, but neither assessed nor withdrawn ones', async () => {
  const withdrawn = { ...advisory('GHSA-gone'), withdrawn_at: '2026-01-01T00:00:00Z' };
  const pages = [[advisory('GHSA-one'), advisory('GHSA-f5qm-3h4p-8qhg', '4.25.1'), withdrawn], [advisory('GHSA-two')]];
  expect((await audit('4.25.0', pages)).text).toContain('lacks the fixes of GHSA-one, GHSA-two; update');
});

it.each([
  [403, { message: 'API rate limit exceeded' }, 'responded with 403'],
  [200, {}, 'is not a list of advisories'],
])('does not pass if GitHub responds with %i %j', async (status, body, text) => {
  expect(await audit('4.25.0', [body], status)).toEqual({ outcome: 'unchecked', text: expect.stringContaining(text) });
});

it('audits the rule set in the version that the module was built with', () => {
  expect(firewallProjects).toContainEqual({
    repository: 'coreruleset/coreruleset',
    version: expect.stringMatching(/^4\.\d+\.\d+$/),
  });
});
