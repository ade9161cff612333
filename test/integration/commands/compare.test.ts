// `easegress compare` against two servers with planted differences.

import { randomUUID } from 'node:crypto';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { compareCommand } from '#operator/commands/compare/compare.ts';
import { backend } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { listen } from '#test/support/ports.ts';

async function gateway(side: 'old' | 'new', certified?: string) {
  const seen: string[] = [];
  const isOld = side === 'old';
  const listener: RequestListener = ({ method, url, headers, socket }, response) => {
    seen.push(`${method} ${headers.host}${url}`);
    response
      .setHeader('Server', side)
      .setHeader('Set-Cookie', `id=${randomUUID()}${url === '/cookie' && isOld ? '; Secure' : ''}`);
    if (url === '/header' && isOld) response.setHeader('X-Frame-Options', 'DENY');
    if (url === '/status') response.writeHead(isOld ? 401 : 200).end();
    else if (url === '/body') response.end(side);
    else if (url === '/varies') response.setHeader('X-Trace', randomUUID()).end(randomUUID());
    else if (url === '/login') response.writeHead(302, { location: `/${side}?state=${randomUUID()}` }).end();
    else if (url === '/page') response.writeHead(403).end(isOld ? '<hr><center>nginx</center>' : 'Forbidden');
    else if (url === '/reset') socket.destroy();
    else response.end('same');
  };
  const pair = certified === undefined ? null : testAuthority('compare').server(certified);
  const server =
    pair === null ? createServer(listener) : createTlsServer({ cert: pair.certificate, key: pair.key }, listener);
  await listen(server);
  const flag = `--${side}=${pair === null ? 'http' : 'https'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { seen, flag, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}

async function compare(flags: readonly string[], stdin: string, certified: readonly string[] = []) {
  await using old = await gateway('old', certified[0]);
  await using now = await gateway('new', certified[1]);
  const outcome = await runCommand(compareCommand, [old.flag, now.flag, '--rate=1000', ...flags], stdin);
  return { ...outcome, seen: old.seen.toSorted() };
}

const ingresses = manifest(
  nginxIngress('api', { 'use-regex': 'true' }, { host: 'a.test', paths: { '~/api(/|$)(.*)': 'other' } }),
  nginxIngress('web', {}, { host: '*.b.test', paths: { '=/status': 'app' } }),
);
const logged = (request: string, upstream: string): string =>
  `10.0.0.1 - - [01/Jan/2026:00:00:00 +0000] "${request} HTTP/2.0" 200 4 "-" "curl" 30 0.001 [${upstream}] [] 10.1.0.1:80 4 0.001 200 ab`;

describe('easegress compare', () => {
  it.each([
    ['/status', /^status: 401 → 200$/],
    ['/header', /^header x-frame-options: DENY → \(none\)$/],
    ['/body', /^body: 3 bytes, hash \w+ → 3 bytes, hash \w+$/],
    ['/cookie', /^cookie id: set; secure → set$/],
    ['/login', /^header location: \/old → \/new$/],
    ['/reset', /^status: no answer \(ECONNRESET\) → no answer/],
  ])('finds the difference at %s, and no other', async (path, expected) => {
    const { code, out } = await compare(['--requests', '-'], `a.test${path}`);
    expect([code, out.match(/(?<=^ {4}).*/gm)]).toEqual([1, [expect.stringMatching(expected)]]);
  });

  it('ignores what always differs, and what it is told to ignore', async () => {
    const flags = ['--requests', '-', '--host', 'a.test', '--ignore-headers', 'X-Frame-Options'];
    const { code, out } = await compare(flags, '/ü\r\n/varies\r\n/page\r\n/header\r\nb.test/status');
    expect([code, out]).toEqual([0, 'Host a.test: 4 equal (status 200, 403)\n4 of 4 requests got the same answer\n']);
  });

  it('finds a missing certificate', async () => {
    const { out } = await compare(['--requests', '-'], 'a.test\nb.test', ['a.test', 'c.test']);
    expect(out).toMatch(/^Host b.test: 1 equal.*certificate: [\w:]+ → \(none\)/s);
  });

  it('generates requests from Ingresses', async () => {
    const { out, seen } = await compare(['-f', '-'], ingresses);
    expect([...new Set(seen)]).toEqual([
      'GET a.test/',
      'GET a.test/api/',
      'GET a.test/api/easegress-compare',
      'GET easegress-compare.b.test/',
      'GET easegress-compare.b.test/status',
    ]);
    expect(out).toMatch(/^Ingress default\/api: 2 equal \(status 200\)$.*^Ingress default\/web: 1 of 1 differ$/ms);
  });

  it('also requests hosts without paths, aliases and the default backend', async () => {
    const keys = { 'server-alias': 'b.test', 'from-to-www-redirect': 'true' };
    const spec = { rules: [{ host: 'a.test' }], defaultBackend: backend('app') };
    const { seen } = await compare(['-f', '-'], manifest(nginxIngress('bare', keys, { spec })));
    expect(seen).toEqual(['GET a.test/', 'GET b.test/', 'GET easegress-compare.invalid/', 'GET www.a.test/']);
  });

  it('finds the hosts for an ingress-nginx log, and only replays GET and HEAD', async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'easegress-compare-'));
    const file = join(folder.path, 'access.log');
    const known = ['GET /api/1?a', 'GET /api/1?a', 'HEAD /api', 'DELETE /api/1'].map((one) =>
      logged(one, 'default-other-http'),
    );
    await writeFile(file, [...known, logged('GET /', 'gone-80'), 'I0101 controller.go:1] "Reloaded"'].join('\n'));
    const { seen, err } = await compare(['-f', '-', '--requests', file], ingresses);
    expect(seen).toEqual(['GET a.test/api/1?a', 'HEAD a.test/api']);
    expect(err.match(/skipped \(1\)/g)).toHaveLength(3);
  });

  it('sends other methods once if told to, and shares the limit between hosts', async () => {
    const { seen } = await compare(['--requests=-', '--methods=post', '--limit=2'], 'POST a/body\nPOST a/2\nPOST b/1');
    expect(seen).toEqual(['POST a/body', 'POST b/1']);
  });

  it('does not succeed without requests', async () => {
    await expect(compare(['--requests=-'], '')).rejects.toThrow('there are no requests');
  });
});
