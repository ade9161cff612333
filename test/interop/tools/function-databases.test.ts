// Inline functions with the packages `pg` and `ioredis`, against PostgreSQL and Valkey.

import { mkdtempDisposable, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startPostgres } from '#test/support/servers/postgres.ts';
import { startValkey } from '#test/support/servers/valkey-server.ts';

const authority = testAuthority('databases');
const identity = authority.server('localhost');
let world: World;
let port: number;

beforeAll(async () => {
  port = await reservePort();
  world = await startWorld({ manifests: {}, operatorFlags: { 'ingress-ports': `${port},${await reservePort()}` } });
  await symlink(join(import.meta.dirname, '../../../node_modules'), join(world.manifests, 'node_modules'));
});
afterAll(() => world[Symbol.asyncDispose]());

async function deploy(name: string, contents: string, more: object): Promise<void> {
  world.put(`${name}.ts`, contents);
  const source = { file: `${name}.ts` };
  const spec = { runtime: 'inline', source, env: [{ name: 'CA', value: authority.ca }], ...more };
  const object = { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'FunctionSpec', metadata: { name }, spec };
  await world.write(`${name}.yaml`, JSON.stringify(object));
  await world.until(`${name} is ready`, () => world.condition(`FunctionSpec ${name}`, 'Ready').status === 'True');
}

async function ask(path: string, body: string): Promise<unknown> {
  return (await fetch(`http://127.0.0.1:${port}/fn/default/${path}`, { method: 'POST', body })).json();
}

it('pg keeps pools across calls, with and without TLS, until the worker ends', async () => {
  await using postgres = await startPostgres(identity);
  await postgres.psql("create role shop login password 'secret'");
  const code = `import { Pool } from 'pg';
    const at = { host: 'localhost', port: ${postgres.port}, database: 'postgres', application_name: 'function', max: 4, idleTimeoutMillis: 0 };
    const login = { ...at, user: 'shop', password: 'secret', enableChannelBinding: true };
    const pools = {
      '/plain': new Pool({ ...at, user: 'test' }),
      '/tls': new Pool({ ...login, ssl: { ca: process.env.CA } }),
      '/untrusted': new Pool({ ...login, ssl: true }),
      '/anonymous': new Pool({ ...at, user: 'shop', ssl: { ca: process.env.CA } }),
      '/unlisted': new Pool({ ...at, user: 'test', host: '127.0.0.1' }),
    };
    for (const pool of Object.values(pools)) pool.on('error', () => {});
    export default async (request) => {
      const result = pools[new URL(request.url).pathname].query(await request.text());
      return Response.json(await result.then(({ rows }) => Object.values(rows[0])[0], (error) => error.message));
    };`;
  const destinations = [`localhost:${postgres.port}`];
  await deploy('sql', code, { destinations });
  const sessions = "from pg_stat_activity where application_name = 'function'";

  for (const path of ['sql/plain', 'sql/tls']) {
    const pid = await ask(path, 'select pg_backend_pid()');
    expect(pid).toBeTypeOf('number');
    expect(await ask(path, 'select pg_backend_pid()')).toBe(pid);
    expect(await ask(path, 'select ssl from pg_stat_ssl where pid = pg_backend_pid()')).toBe(path === 'sql/tls');
    const long = 'ü'.repeat(500_000);
    expect((await ask(path, `select '${long}'`)) === long).toBe(true);
    const numbers = Array.from({ length: 20 }, (_, index) => index);
    expect(await Promise.all(numbers.map((n) => ask(path, `select ${n}, pg_sleep(0.05)`)))).toEqual(numbers);
  }
  expect(await postgres.psql(`select count(*) ${sessions}`)).toBe('8');
  expect(await ask('sql/untrusted', 'select 1')).toContain('unable to verify');
  expect(await ask('sql/anonymous', 'select 1')).toContain('password must be a string');
  expect(await ask('sql/unlisted', 'select 1')).toContain('add it to `spec.destinations`');

  await postgres.psql(`select pg_terminate_backend(pid, 5000) ${sessions}`);
  for (const path of ['sql/plain', 'sql/tls']) await expect.poll(() => ask(path, 'select 1')).toBe(1);
  await deploy('sql', code, { destinations, scale: { idleTimeout: '200ms' } });
  await expect.poll(() => postgres.psql(`select count(*) ${sessions}`)).toBe('0');
});

it('ioredis runs commands, subscribes and reconnects, with and without TLS', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'valkey-tls-'));
  const pem = join(folder.path, 'server.pem');
  await writeFile(pem, identity.certificate + identity.key);
  const tlsPort = await reservePort();
  const tls = [
    '--tls-port',
    String(tlsPort),
    '--tls-cert-file',
    pem,
    '--tls-key-file',
    pem,
    '--tls-auth-clients',
    'no',
  ];
  await using valkey = await startValkey(tls);
  const code = `import { Redis } from 'ioredis';
    const plain = new Redis('redis://${valkey.address}').on('error', () => {});
    const secure = new Redis({ host: 'localhost', port: ${tlsPort}, tls: { ca: process.env.CA } }).on('error', () => {});
    const heard = [];
    await plain.duplicate().on('error', () => {}).on('message', (_, text) => heard.push(text)).subscribe('news');
    export default async (request) => {
      const redis = { '/plain': plain, '/tls': secure }[new URL(request.url).pathname];
      return Response.json(redis ? await redis.call(...(await request.text()).split(' ')) : heard);
    };`;
  await deploy('cache', code, { destinations: [`127.0.0.0/8:${valkey.port}`, `localhost:${tlsPort}`] });

  for (const path of ['cache/plain', 'cache/tls']) {
    const id = await ask(path, 'client id');
    const counts = await Promise.all(Array.from({ length: 50 }, () => ask(path, `incr ${path}`)));
    expect(new Set(counts).size).toBe(50);
    expect(await valkey.command('get', path)).toBe('50');
    expect(await ask(path, 'client id')).toBe(id);
  }
  await ask('cache/tls', 'publish news hello');
  await expect.poll(() => ask('cache/heard', '')).toEqual(['hello']);
  await valkey.kill();
  await valkey.start();
  for (const path of ['cache/plain', 'cache/tls']) expect(await ask(path, 'ping')).toBe('PONG');
});
