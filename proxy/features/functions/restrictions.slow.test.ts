// What a function can reach. Every attempt aims at a file or server of the test.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startTestRunner, type TestRunner } from '#test/support/gateway/runner.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { listen } from '#test/support/ports.ts';
import { ownService } from './network.ts';

/** Evaluates the expression in the request's body. */
const code = `export default async (request) => {
  const run = new (async () => {}).constructor('load', 'return ' + await request.text());
  return Response.json(await run((name) => import(name)).catch((error) => 'failed: ' + (error.code ?? error.cause?.message ?? error.message)) ?? null);
};`;

const dir = mkdtempSync(path.join(tmpdir(), 'easegress-runner-'));
const token = path.join(dir, 'token');
const shared = path.join(dir, 'shared.txt');
let connections = 0;
const server = createServer((request, response) => {
  const { url, method, headers } = request;
  if (url === '/moved') response.writeHead(303, { location: '/echo' }).end();
  else if (url === '/away') response.writeHead(307, { location: `http://127.0.0.2:${port}/echo` }).end();
  else if (url === '/gzip') response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('unpacked'));
  else if (url === '/large') response.end(Buffer.alloc(1_000_000));
  else if (url !== '/never')
    void readText(request).then((body) => response.end([method, headers.authorization, body].join()));
}).on('connection', () => connections++);
const neighbour = createServer((request, response) => response.end(request.headers.authorization ?? 'anonymous'));
let port = 0;
let runner: TestRunner;

beforeAll(async () => {
  writeFileSync(token, 'canary-token');
  writeFileSync(shared, 'shared');
  process.env['RUNNER_CANARY'] = 'canary-variable';
  await listen(server);
  port = (server.address() as AddressInfo).port;
  await once(neighbour.listen(port, '127.0.0.2'), 'listening');
  runner = await startTestRunner();
  await runner.put('probe', code, { env: { OWN: '1' } });
});

afterAll(async () => {
  await runner[Symbol.asyncDispose]();
  for (const each of [server, neighbour]) each.close().closeAllConnections();
  rmSync(dir, { recursive: true });
});

async function evaluate(expression: string, at = runner, name = 'probe'): Promise<unknown> {
  const body = expression.replaceAll('ORIGIN', `http://127.0.0.1:${port}`);
  return JSON.parse(await at.text(name, '/', { method: 'POST', body }));
}

describe('a function', () => {
  it("has none of Node's permissions", async () => {
    const scopes = ['fs.read', 'fs.write', 'child', 'worker', 'net', 'addon', 'wasi', 'inspector', 'ffi'];
    expect(await evaluate(`${JSON.stringify(scopes)}.filter((scope) => process.permission.has(scope))`)).toEqual([]);
  });

  it('cannot grant itself permissions through its environment', async () => {
    for (const NODE_OPTIONS of ['--allow-fs-read=* --allow-net', '--no-such-option']) {
      expect(await runner.put('options', code, { env: { NODE_OPTIONS } })).toBe('');
      const facts = "[process.permission.has('fs.read'), process.permission.has('net'), process.env.NODE_OPTIONS]";
      expect(await evaluate(facts, runner, 'options')).toEqual([false, false, NODE_OPTIONS]);
    }
  });

  it.each(['child_process', 'dgram', 'http', 'vm', 'v8', 'sqlite', 'inspector'])('cannot get node:%s', async (name) => {
    for (const form of [name, `node:${name}`]) {
      expect(await evaluate(`load('${form}')`)).toContain('failed: cannot import');
      expect(await evaluate(`require('${form}')`)).toBe('failed: MODULE_NOT_FOUND');
      expect(await evaluate(`typeof process.getBuiltinModule('${form}')`)).toBe('undefined');
    }
  });

  it('cannot import a file, or the code of its worker', async () => {
    allowLoggedError('cannot load the function');
    for (const name of [`file://${token}`, token, './entry.ts', 'runner:entry.ts', 'data:text/javascript,1']) {
      expect(await evaluate(`load('${name}')`)).toContain('failed: cannot import');
      expect(await evaluate(`require('${name}')`)).toBe('failed: MODULE_NOT_FOUND');
    }
    expect(await evaluate(`fetch('file://${token}')`)).toContain('file: is not supported');
    expect(await runner.put('imports', '\nimport vm from "node:vm"; export default vm')).toMatch(
      /^line 2: cannot import/,
    );
  });

  it('gets stand-ins for modules that packages load, which reach no file, resolver or module loader', async () => {
    for (const get of ["(await load('node:NAME'))", "(await load('NAME')).default", "require('NAME')"]) {
      const of = (name: string, rest: string) => evaluate(`${get.replace('NAME', name)}.${rest}`);
      expect([await of('worker_threads', 'Worker()'), await of('worker_threads', 'parentPort')]).toEqual([
        'failed: ERR_ACCESS_DENIED',
        null,
      ]);
      expect(await of('fs', `readFileSync('${token}')`)).toBe('failed: ERR_ACCESS_DENIED');
      expect(await of('fs', `promises.readFile('${token}')`)).toBe('failed: ERR_ACCESS_DENIED');
      expect(await of('fs', `existsSync('${token}')`)).toBe(false);
      expect(await of('fs', 'readSync === require("fs").writeSync')).toBe(true);
      expect(await of('dns', "promises.lookup('localhost')")).toEqual({ address: 'localhost', family: 0 });
      expect(await of('net', 'createServer()')).toBe('failed: ERR_ACCESS_DENIED');
      expect(await of('module', "createRequire('/')('net') === require('net')")).toBe(true);
      expect(await of('module', 'registerHooks')).toBe(null);
      expect(await of('os', 'networkInterfaces')).toBe(null);
    }
  });

  it('has a `require` without the members that lead to the module loader of Node', async () => {
    expect(await evaluate('Object.keys(require)')).toEqual([]);
  });

  it('sees only its own environment, and can reach no process or other worker', async () => {
    expect(await evaluate('({ ...process.env })')).toEqual({ OWN: '1' });
    const members = JSON.stringify(['report', 'kill', '_kill', 'binding', 'dlopen', 'execve', '_debugProcess']);
    for (const object of ['process', "(await load('node:process'))", "require('process')"]) {
      const present = `Object.entries({ ...${object} }).filter(([name, value]) => value && ${members}.includes(name))`;
      expect(await evaluate(present)).toEqual([]);
    }
    const globals = "['BroadcastChannel', 'WebSocket', 'EventSource', 'require'].filter((name) => name in globalThis)";
    expect(await evaluate(globals)).toEqual([]);
  });

  it('reads the files and starts the processes that the runner grants, and no others', async () => {
    await using granting = await startTestRunner(`--allow-read=${shared}`);
    await granting.put('probe', code);
    const fs = "(await load('node:fs'))";
    expect(await evaluate(`${fs}.readFileSync('${shared}', 'utf8')`, granting)).toBe('shared');
    expect(await evaluate(`${fs}.readFileSync('${token}', 'utf8')`, granting)).toBe('failed: ERR_ACCESS_DENIED');
    expect(await evaluate(`${fs}.writeFileSync('${shared}', '')`, granting)).toBe('failed: ERR_ACCESS_DENIED');
    await using starting = await startTestRunner('--allow-processes');
    await starting.put('probe', code);
    expect(await evaluate("String((await load('child_process')).execSync('echo hi'))", starting)).toBe('hi\n');
  });
});

describe('fetch', () => {
  it.each([
    ["'ORIGIN/echo', { method: 'PUT', body: 'a', headers: { authorization: 'k' } }", 'PUT,k,a'],
    ["'ORIGIN/echo', { method: 'POST', body: new Blob(['a', 'b']).stream() }", 'POST,,ab'],
    ["'ORIGIN/moved', { method: 'POST', body: 'a', headers: { authorization: 'k' } }", 'GET,k,'],
    ["'ORIGIN/away', { headers: { authorization: 'k' } }", 'anonymous'],
    ["'ORIGIN/gzip'", 'unpacked'],
  ])('(%s) gets %s', async (request, expected) => {
    expect(await evaluate(`(await fetch(${request})).text()`)).toBe(expected);
  });

  it('reads long responses, can be aborted, and frees the connection of a response that is not read', async () => {
    expect(await evaluate("(await (await fetch('ORIGIN/large')).bytes()).length")).toBe(1_000_000);
    expect(await evaluate("fetch('ORIGIN/never', { signal: AbortSignal.timeout(20) }).catch((e) => e.name)")).toBe(
      'TimeoutError',
    );
    const before = connections;
    for (let i = 0; i < 10; i++) expect(await evaluate("(await fetch('ORIGIN/echo')).status")).toBe(200);
    expect(connections - before).toBeLessThan(3);
  });

  it('is subject to the connect policy, by address, by name and after a redirect', async () => {
    await using strict = await startTestRunner('--restrict-upstreams', '--allow-upstreams=127.0.0.2');
    await strict.put('probe', code);
    const before = connections;
    for (const host of ['127.0.0.1', 'localhost', '[::ffff:127.0.0.1]', '2130706433']) {
      expect(await evaluate(`fetch('http://${host}:${port}/echo')`, strict)).toContain('is a forbidden address');
    }
    expect(connections).toBe(before);
    expect(await evaluate(`(await fetch('http://127.0.0.2:${port}/')).text()`, strict)).toBe('anonymous');

    await using tenants = await startTestRunner('--cluster-networks=127.0.0.2');
    await tenants.put('probe', code, { confined: true });
    expect(await evaluate("(await fetch('ORIGIN/echo')).status", tenants)).toBe(200);
    expect(await evaluate("fetch('ORIGIN/away')", tenants)).toContain('127.0.0.2 is a forbidden address');
  });

  it.each([
    ['db', 'db.shop.svc'],
    ['db.shop', 'db.shop.svc'],
    ['db.shop.svc', 'db.shop.svc'],
    ['db-0.db.shop.svc.cluster.local', 'db-0.db.shop.svc.cluster.local'],
    ['db.bank', null],
    ['shop.bank.svc', null],
    ['db.shop.svc.example.com', null],
    ['10-0-0-1.shop.pod.cluster.local', null],
  ])("resolves %s to the tenant's own Service %s", (name, expected) => {
    expect(ownService(name, 'shop')).toBe(expected);
  });
});
