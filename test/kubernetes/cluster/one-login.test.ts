// docs/guides/one-login.md in Chromium. The cluster cannot pull Keycloak's image, so a real Keycloak runs on the node, with
// the guide's flags and realm, as an endpoint of the guide's Service. Only Chromium can resolve the guide's host names.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { load } from 'js-yaml';
import type { Page } from 'playwright-core';
import { expect, inject, it } from 'vitest';
import { shellBlocks } from '#hack/check/readme-run.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { administer, startKeycloak } from '#test/interop/logins/keycloak.ts';
import { launchChromium } from '#test/support/clients/console-browser.ts';
import { object, pipeline } from '#test/support/fixtures/manifests.ts';
import { command, kubectl, proxyAddress } from '#test/support/kubernetes/cluster.ts';
import { gatewayCrdFolder } from '#test/support/kubernetes/gateway-crds.ts';
import { reservePort } from '#test/support/ports.ts';

const guide = readFileSync('docs/guides/one-login.md', 'utf8');
const [secondTeam, cors] = Array.from(guide.matchAll(/```yaml\n(.*?)```/gs), ([, text = '']) => load(text)) as [
  Mapping,
  Mapping[],
];
const blocks = shellBlocks(guide).map(({ text }) => text);
const tools = ['wiki', 'chat', 'ci', 'git', 'grafana', 'alerts', 'logs', 'docs', 'tickets', 'vault'];
const inTools = (...args: string[]) => command('kubectl', ['--namespace', 'tools', ...args]);

async function runBlock(text = ''): Promise<void> {
  const { kubeconfig, path } = inject('cluster');
  const env = { ...process.env, KUBECONFIG: kubeconfig, PATH: `${path}:${process.env['PATH'] ?? ''}` };
  const [code] = await once(
    spawn('bash', ['-e', '-o', 'pipefail', '-c', text], { env, stdio: ['ignore', 'ignore', 'inherit'] }),
    'close',
  );
  expect({ text, code }).toEqual({ text, code: 0 });
}

/** Returns the URL of Keycloak's admin API. */
async function standInForPod(run: AsyncDisposableStack): Promise<string> {
  const host = await kubectl('get', 'pods', '-o', 'jsonpath={.items[0].status.hostIP}');
  const [port, dir] = [await reservePort(), run.use(await mkdtempDisposable(join(tmpdir(), 'keycloak-'))).path];
  const args: string[] = JSON.parse(await inTools('get', 'pod/keycloak', '-o', 'jsonpath={.spec.containers[0].args}'));
  await startKeycloak(run, port, dir, { host, more: args.filter((flag) => flag.includes('=')) });
  const realm = await inTools('get', 'secret/realm', '-o', String.raw`jsonpath={.data.staff-realm\.json}`);
  await administer(`http://${host}:${port}`, '', JSON.parse(atob(realm)));
  const slice = {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: 'on-node', namespace: 'tools', labels: { 'kubernetes.io/service-name': 'keycloak' } },
    addressType: 'IPv4',
    ports: [{ name: '8080', port }],
    endpoints: [{ addresses: [host] }],
  };
  await command('kubectl', ['apply', '-f', '-'], JSON.stringify(slice));
  return `http://${host}:${port}`;
}

const loginOfGuide = async (): Promise<Mapping> =>
  JSON.parse(await inTools('get', 'pipeline/login', '-o', 'jsonpath={.spec.filters[0]}'));
const apply = (namespace: string, one: object) =>
  command('kubectl', ['-n', namespace, 'apply', '-f', '-'], JSON.stringify(one));

async function addSecondTeam(keycloak: string): Promise<void> {
  const [clientSecret, { clientId, redirectURI }] = ['the-secret-of-the-second-team', secondTeam];
  await administer(keycloak, '/staff/clients', { clientId, secret: clientSecret, redirectUris: [redirectURI] });
  await runBlock(blocks[0]?.replaceAll('tools', 'second-team'));
  const from = [{ group: 'easegress.megaease.com', kind: 'Pipeline', namespace: 'second-team' }];
  const grant = object('ReferenceGrant', 'second-team', { from, to: [{ group: '', kind: 'Service' }] });
  await apply('tools', { ...grant, apiVersion: 'gateway.networking.k8s.io/v1beta1' });
  await apply(
    'second-team',
    pipeline('login', [{ ...(await loginOfGuide()), ...secondTeam, clientSecret, cookieDomain: undefined }]),
  );
  await runBlock(blocks[3]?.replaceAll('-n tools', '-n second-team').replace(/in login .*;/, 'in metrics;'));
}

const open = async (page: Page, tool: string, path = '/') =>
  (await page.goto(`https://${tool}.corp.example${path}`))?.status();

async function logIn(page: Page, username: string): Promise<void> {
  await expect.poll(() => open(page, 'wiki', '/start?page=1'), { timeout: 90_000, interval: 1000 }).toBe(200);
  await page.fill('#username', username);
  await page.fill('#password', 'change-me');
  await page.click('#kc-login');
  await page.waitForURL('https://wiki.corp.example/start?page=1').catch(async (cause: unknown) => {
    throw new Error(`the login of ${username} ended at ${page.url()}: ${await page.innerText('body')}`, { cause });
  });
}

/** What each host responds to a script on one of its pages. Scripts are never redirected to a new login. */
async function statuses(page: Page): Promise<Record<string, unknown>> {
  const found: Record<string, unknown> = {};
  for (const tool of tools) {
    await page.route('**/blank', (route) => route.fulfill({ contentType: 'text/html', body: '' }), { times: 1 });
    await open(page, tool, '/blank');
    found[tool] = await page.evaluate('fetch("/api").then(({ status }) => status)');
  }
  return found;
}

const everywhere = (status: number) => Object.fromEntries(tools.map((tool) => [tool, status]));

it('logs in and out once for ten hosts, and follows a removed group', { timeout: 900_000 }, async () => {
  await using run = new AsyncDisposableStack();
  run.defer(() => runBlock(blocks.at(-1)));
  // The other tests of this cluster install the experimental channel too.
  const grants = join(gatewayCrdFolder(), '../experimental/gateway.networking.k8s.io_referencegrants.yaml');
  await command('kubectl', ['apply', '--server-side', '-f', grants]);
  for (const block of blocks.slice(0, -1)) await runBlock(block);
  const keycloak = await standInForPod(run);
  const browser = run.use(await launchChromium(`--host-resolver-rules=MAP *.corp.example ${await proxyAddress()}`));
  const [ada, bob] = [
    await browser.newPage({ ignoreHTTPSErrors: true }),
    await browser.newPage({ ignoreHTTPSErrors: true }),
  ];

  await logIn(bob, 'bob');
  expect(await bob.content()).toContain('bob@corp.example');
  expect(await statuses(bob)).toEqual({ ...everywhere(200), vault: 403 });
  expect(await open(bob, 'vault')).toBe(403);
  await bob.getByRole('link').click();
  await bob.waitForURL('https://sso.corp.example/**');
  expect(await statuses(bob)).toEqual(everywhere(401));
  await open(bob, 'chat');
  await bob.waitForSelector('#username');

  await logIn(ada, 'ada');
  expect(await statuses(ada)).toEqual(everywhere(200));
  await open(ada, 'git');
  expect(await ada.content()).toContain('admins');
  await ada.goto('http://chat.corp.example/pages/7');
  expect(ada.url()).toBe('https://chat.corp.example/pages/7');
  await open(ada, 'ci', '/callback?code=4f2a&state=77c1');
  expect(ada.url()).toBe('https://ci.corp.example/callback?code=4f2a&state=77c1');

  run.defer(() => runBlock('kubectl delete namespace second-team --ignore-not-found'));
  await addSecondTeam(keycloak);
  const atSecondTeam = () => open(ada, 'metrics').then(() => ada.content(), String);
  await expect.poll(atSecondTeam, { timeout: 60_000, interval: 1000 }).toContain('ada@corp.example');
  expect(ada.url()).toBe('https://metrics.corp.example/');

  await open(ada, 'wiki');
  const callOtherHost = () =>
    ada.evaluate(
      `fetch('https://git.corp.example/api', { method: 'PUT', credentials: 'include' }).then(({ status }) => status, () => 'refused')`,
    );
  expect(await callOtherHost()).toBe('refused');
  await apply('tools', pipeline('login', [...cors, await loginOfGuide()]));
  await expect.poll(callOtherHost, { timeout: 30_000, interval: 1000 }).toBe(200);

  const idOf = async (path: string): Promise<string> =>
    JSON.parse(await administer(keycloak, `/staff/${path}`, 'GET'))[0].id;
  await administer(
    keycloak,
    `/staff/users/${await idOf('users?username=ada')}/groups/${await idOf('groups')}`,
    'DELETE',
  );
  // The guide's tokens last 60 s. The refresh happens on another host than the one that checks the group.
  const groupsAtGit = () => open(ada, 'git').then(() => ada.content());
  await expect.poll(groupsAtGit, { timeout: 70_000, interval: 2000 }).not.toContain('admins');
  expect(await statuses(ada)).toEqual({ ...everywhere(200), vault: 403 });
});
