// One gateway serves Ingresses, and then the output of `easegress convert ingress` for them. Clients must see no
// difference.

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get as getWithTls } from 'node:https';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { convertCommand } from '#operator/commands/convert/convert.ts';
import { backend, hostRule, ingress, service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { nginxIngress, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';

const ours = (key: string, value: string) => ({ annotations: { [`easegress.ingress.kubernetes.io/${key}`]: value } });
const authority = testAuthority('convert');
const secret = tlsSecret('safe', authority.server('safe.test'));

const ingresses = [
  ingress('a', { rules: [hostRule('plain.test', { '/': 'app', '/api': 'other', '=/api/x': 'errors' })] }),
  ingress('b', { rules: [hostRule('plain.test', { '/api': 'errors', '/more/': 'errors' })] }),
  ingress('c', { rules: [hostRule('moved.test', { '/old': 'app', '=/one': 'app' })] }, ours('rewrite-target', '/new')),
  ingress('d', { rules: [hostRule('slow.test', { '/': 'other' })] }, ours('proxy-timeout', '5m')),
  ingress('e', { rules: [hostRule('safe.test', { '/': 'app' })], tls: [{ hosts: ['safe.test'], secretName: 'safe' }] }),
  ingress('f', { rules: [hostRule('safe.test', { '/open': 'other' })] }, ours('ssl-redirect', 'false')),
  ingress('g', { rules: [hostRule('*.wild.test', { '/w': 'app' })], defaultBackend: backend('errors') }),
  nginxIngress(
    'cut',
    { 'rewrite-target': '/$2' },
    { paths: { '~/v1(/|$)(.*)': 'app', '~/v1/deep(/|$)(.*)': 'other' } },
  ),
  nginxIngress('office', { 'whitelist-source-range': '10.0.0.0/8' }),
  nginxIngress('public', {}, { host: 'part', paths: { '/': 'other', '/a b': 'app' } }),
  nginxIngress('admin', { 'whitelist-source-range': '10.0.0.0/8' }, { host: 'part', paths: { '/admin': 'app' } }),
  nginxIngress('away', { 'permanent-redirect': 'https://elsewhere.test/' }, { paths: { '=/': 'app' } }),
  nginxIngress('tried', {}),
  nginxIngress(
    'tried-new',
    { canary: 'true', 'canary-by-header': 'X-New', 'canary-by-cookie': 'new' },
    { host: 'tried', paths: { '/': 'other' } },
  ),
  nginxIngress('moving', {}),
  nginxIngress(
    'moving-new',
    { canary: 'true', 'canary-by-header': 'X-New', 'canary-weight': '100' },
    { host: 'moving', paths: { '/': 'other' } },
  ),
  nginxIngress('picky', {}),
  nginxIngress(
    'picky-new',
    { canary: 'true', 'canary-by-header': 'X-New', 'canary-by-header-pattern': 'b|^c' },
    { host: 'picky', paths: { '/': 'other' } },
  ),
];

const requests = [
  ...['/', '/api', '/api/y?q=1', '/apix', '/api/x', '/more', '/more/z'].map((path) => `plain.test ${path}`),
  ...['/old', '/old/', '/old/a?b', '/one'].map((path) => `moved.test ${path}`),
  ...['/v1', '/V1/a', '/v1/deep/b'].map((path) => `cut ${path}`),
  ...['/', '/a%20b', '/admin', '//admin', '/x/../admin'].map((path) => `part ${path}`),
  'slow.test /',
  'safe.test /a?b',
  'safe.test /open',
  'x.wild.test /w',
  'x.wild.test /else',
  'unknown.test /',
  'office /',
  'office / X-Forwarded-For:10.1.1.1',
  'away /',
  'away /other',
  ...[
    '',
    ' X-New:always',
    ' X-New:never',
    ' X-New:abc',
    ' X-New:ac',
    ' Cookie:a=1;new=always',
    ' Cookie:renew=always',
  ].flatMap((field) => ['tried', 'moving', 'picky'].map((host) => `${host} /${field}`)),
];

it('responds the same with the converted objects as with the Ingresses', async () => {
  await using gateway = await startNginxWorld([secret, ...ingresses]);
  const { world, http, https } = gateway;
  const answers = async (): Promise<Record<string, string>> => {
    const all: Record<string, string> = {};
    for (const request of requests) {
      const [host = '', target = '', ...fields] = request.split(' ');
      all[request] = await gateway.outcome(host, target, ...fields);
    }
    for (const path of ['/a', '/open']) {
      const options = { host: '127.0.0.1', port: https, path, ca: authority.ca, agent: false };
      const asked = getWithTls({ ...options, headers: { host: 'safe.test' } });
      const [response] = (await once(asked, 'response')) as [IncomingMessage];
      all[`https ${path}`] = JSON.parse(await text(response)).server;
    }
    return all;
  };
  const before = await answers();
  expect(before).toMatchObject({
    'plain.test /api/y?q=1': 'other /api/y?q=1',
    'moved.test /old/a?b': 'app /new/a?b',
    'cut /v1/deep/b': 'other /b',
    'safe.test /a?b': `308 https://safe.test:${https}/a?b`,
    'office /': '403',
    'https /open': 'other',
  });

  // Only one Service is known to the command, so the named ports of the others need Pipelines.
  const input = manifest(...service('app', 1), ...ingresses);
  const { code, out, err } = await runCommand(
    convertCommand,
    ['ingress', '-f', '-', `--ports=${http},${https}`],
    input,
  );
  expect([code, err]).toEqual([0, expect.stringContaining('converted 18 of 18')]);
  await world.write('objects.yaml', `${manifest(secret)}\n---\n${out}`);
  expect(world.findings('HTTPRoute a')).toEqual([]);
  expect(await answers()).toEqual(before);
});
