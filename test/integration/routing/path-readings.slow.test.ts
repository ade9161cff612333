// Sends generated spellings of paths through the gateway, and checks how real servers interpret the forwarded path.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { temporaryFolder } from '#test/conformance/tool.ts';
import { ask, get } from '#test/support/clients/answers.ts';
import { skippedBecause } from '#test/support/full-run.ts';
import { guardedHosts, type PathWorld, rewritingHosts, startPathWorld } from '#test/support/gateway/path-world.ts';
import { reservePort } from '#test/support/ports.ts';
import { fc } from '#test/support/property.ts';

const installer = path.join(import.meta.dirname, '../../../hack/install/conformance/nginx.sh');
const installed = spawnSync('bash', [installer], { encoding: 'utf8' });
const reason = installed.status === 0 ? '' : skippedBecause(installed.stderr.trim().split('\n').at(-1) ?? '');

const separator = fc.constantFrom('/', '/', '/', '/', '//', '%2F', '%2f', '\\', '%5C');
const name = fc.constantFrom(
  'admin',
  'admin',
  '%61dmin',
  'a',
  'a',
  'public',
  '..',
  '..',
  '.',
  '%2e%2E',
  '.%2e',
  '%252e%252e',
  '',
);
const parameter = fc.constantFrom('', '', '', '', '', ';', ';v=1', ';.png', '%3B');
const spelling = fc
  .array(fc.tuple(name, parameter, separator), { minLength: 1, maxLength: 5 })
  .map((segments) => segments.flat().slice(0, -1).join(''));
const numRuns = 300;

/** Key: the host in the request to the Node server. */
const nodeReadings: Readonly<Record<string, (url: string) => string>> = {
  router: (url) => decodeURI(url),
  url: (url) => decodeURI(new URL(url, 'http://a.test').pathname),
  files: (url) => path.posix.normalize(decodeURIComponent(url)),
  'url-files': (url) => path.posix.normalize(decodeURIComponent(new URL(url, 'http://a.test').pathname)),
  windows: (url) =>
    path.win32
      .normalize(`c:${decodeURIComponent(url)}`)
      .slice(2)
      .replaceAll('\\', '/'),
  // A model of Tomcat, which drops parameters first.
  servlet: (url) => path.posix.normalize(decodeURIComponent(url.replaceAll(/;[^/]*/g, ''))),
};

const rest = new AsyncDisposableStack();
const ports = { nginx: 0, node: 0 };
let gateway: PathWorld;

async function startNginx(port: number): Promise<void> {
  const folder = rest.use(temporaryFolder()).path;
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`);
  const http = `access_log off; ${temporary.join(' ')} server { listen 127.0.0.1:${port}; return 200 $uri; }`;
  const config = `daemon off; master_process off; pid nginx.pid; error_log stderr; events {} http { ${http} }`;
  writeFileSync(path.join(folder, 'nginx.conf'), config);
  const child = spawn(installed.stdout.split('\n')[0] ?? '', ['-p', folder, '-c', 'nginx.conf'], { stdio: 'ignore' });
  const closed = once(child, 'close');
  rest.defer(async () => {
    child.kill();
    await closed;
  });
  await vi.waitUntil(() => existsSync(path.join(folder, 'nginx.pid')), 30_000);
}

async function startNode(port: number): Promise<void> {
  const server = createServer(({ url = '', headers }, response) => {
    try {
      response.end(nodeReadings[headers.host ?? '']?.(url));
    } catch {
      response.statusCode = 400;
      response.end();
    }
  });
  await once(rest.use(server).listen(port, '127.0.0.1'), 'listening');
}

/** The paths that the servers find in a target, unless they refuse it. */
async function readingsOf(target: string): Promise<string[]> {
  const asked = Object.keys(nodeReadings).map((host) => ask(ports.node, get(target, host)));
  const answers = await Promise.all([ask(ports.nginx, get(target)), ...asked]);
  return answers.filter(({ status }) => status === 200).map(({ body }) => body);
}

/** Calls `check` once for each distinct request that reaches a server, and returns their number. */
async function checkForwarded(
  hosts: readonly string[],
  start: string,
  check: (server: string, readings: string[]) => void,
): Promise<number> {
  const seen = new Set<string>();
  const property = fc.property(spelling, async (text) => {
    for (const outcome of await Promise.all(hosts.map((host) => gateway.outcome(host, start + text)))) {
      const [server = '', target] = outcome.split(' ');
      if (target === undefined) expect(server).toMatch(/^40[04]$/);
      else if (!seen.has(outcome)) check(server, await readingsOf(target));
      if (target !== undefined) seen.add(outcome);
    }
  });
  await fc.assert(property, { numRuns });
  return seen.size;
}

describe.skipIf(reason !== '')(`generated spellings${reason}`, () => {
  beforeAll(async () => {
    gateway = rest.use(await startPathWorld());
    await startNginx((ports.nginx = await reservePort()));
    await startNode((ports.node = await reservePort()));
  });

  afterAll(() => rest.disposeAsync());

  it('are read by all servers as a path of the route that they took', async () => {
    const count = await checkForwarded(guardedHosts, '/', (server, readings) => {
      expect(readings.filter((one) => /^\/admin(\/|$)/.test(one) !== (server === 'admin'))).toEqual([]);
    });
    expect(count).toBeGreaterThan(numRuns / 2);
  });

  it('stay below the prefix that a rewrite wrote', async () => {
    const count = await checkForwarded(rewritingHosts, '/in', (_server, readings) => {
      expect(readings.filter((one) => !/^\/public(\/|$)/.test(one))).toEqual([]);
    });
    expect(count).toBeGreaterThan(numRuns);
  });

  it('reach the server byte for byte where no decision depends on them', async () => {
    const property = fc.property(spelling, async (text) => {
      expect(await gateway.outcome('open', `/${text}`)).toBe(`app /${text}`);
      const other = `/${text.replaceAll('dmin', '')}`;
      expect(await gateway.outcome('ordered', other)).toBe(`app ${other}`);
    });
    await fc.assert(property, { numRuns });
  });
});
