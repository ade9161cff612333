// Three workflows of steps, served by `easegress run --show-steps`, with json-server and httpbin as their services.

import { execFileSync } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { post } from '#test/support/clients/answers.ts';
import { cli } from '#test/support/command.ts';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';

const installer = path.join(import.meta.dirname, '../../../hack/install/test-servers/rest-servers.sh');
const installed = execFileSync(installer, { encoding: 'utf8' }).trim();
const running = new AsyncDisposableStack();
afterAll(() => running.disposeAsync());

const dir = running.use(mkdtempDisposableSync(path.join(tmpdir(), 'workflows-'))).path;
const ports = { 8080: await reservePort(), 3000: await reservePort(), 3001: await reservePort() };
const [gateway, shop, httpbin] = [ports[8080], ports[3000], ports[3001]].map((port) => `http://127.0.0.1:${port}`);
const database = {
  users: [{ id: 'ada lovelace', name: 'Ada', password: 'canary-of-database' }],
  orders: [{ id: 7, user: 'ada lovelace', lines: ['tea', 'gone', 'cake #1?'].map((sku) => ({ sku })) }],
  products: [
    { id: 'tea', price: 4.5 },
    { id: 'cake #1?', price: 3 },
  ],
  reservations: [],
};
const manifests = readFileSync(path.join(import.meta.dirname, 'workflows.yaml'), 'utf8');
const files = {
  'db.json': JSON.stringify(database),
  'gateway/jwt.key': 'key-of-the-tokens',
  'gateway/bank.key': 'canary-of-file',
  'gateway/workflows.yaml': Object.entries(ports).reduce(
    (text, [usual, port]) => text.replaceAll(new RegExp(`\\b${usual}\\b`, 'g'), String(port)),
    manifests,
  ),
};
mkdirSync(path.join(dir, 'gateway'));
for (const [name, content] of Object.entries(files)) writeFileSync(path.join(dir, name), content);

const start = (name: string, command: string, ...flags: string[]) =>
  running.use(new Program(name, command, flags, dir));
const loopback = (port: number): string[] => ['--host', '127.0.0.1', '--port', String(port)];
const jsonServer = path.join(installed, 'node_modules/json-server/lib/cli/bin.js');
start('json-server', process.execPath, jsonServer, ...loopback(ports[3000]), path.join(dir, 'db.json'));
start('httpbin', path.join(installed, 'bin/python'), '-m', 'flask', '--app=httpbin', 'run', ...loopback(ports[3001]));
const flags = ['--show-steps', '--log-format=text', '--access-log=off', '--admin=127.0.0.1:0'];
start('gateway', process.execPath, cli, 'run', path.join(dir, 'gateway'), ...flags);

const patiently = { timeout: 60_000, interval: 100 };
const printed = (): string => readFileSync(path.join(dir, 'gateway.log'), 'utf8');
const statusOf = async (url: string): Promise<number> => (await fetch(url)).status;
const reserved = async (): Promise<unknown> => (await fetch(`${shop}/reservations`)).json();
const checkout = (order: object) => fetch(`${gateway}/checkout`, { method: 'POST', body: JSON.stringify(order) });

it('starts', { timeout: 200_000 }, async () => {
  for (const url of [`${shop}/users`, `${httpbin}/get`, `${gateway}/orders/7`])
    await expect.poll(() => statusOf(url), patiently).toBe(200);
});

it('builds /me from a token, and prints the calls without credentials', async () => {
  const parts = [{ alg: 'HS256' }, { sub: 'ada lovelace' }];
  const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  const signature = createHmac('sha256', files['gateway/jwt.key']).update(signed).digest('base64url');
  const response = await fetch(`${gateway}/me`, { headers: { Authorization: `Bearer ${signed}.${signature}` } });
  expect(await response.json()).toEqual({ name: 'Ada', orders: [{ id: 7 }], 'X-User': 'ada lovelace' });
  expect(await statusOf(`${gateway}/me`)).toBe(401);
  await expect.poll(printed, patiently).toMatch(/> GET \/users\/ada%20lovelace/);
  await expect.poll(printed, patiently).toMatch(/< .*"gzipped": ?true.*"X-User": ?"ada lovelace"/);
  expect(printed()).not.toMatch(new RegExp(`canary|${signature}`));
});

it('joins an order with its products, and has a function add up their prices', async () => {
  const products = [{ price: 4.5 }, null, { price: 3 }];
  expect(await (await fetch(`${gateway}/orders/7`)).json()).toEqual({ id: 7, products, total: 7.5 });
  expect(await statusOf(`${gateway}/orders/7%23`)).toBe(404);
  expect(await statusOf(`${gateway}/orders/8`)).toBe(404);
});

it('releases the reservation after a refusal', async () => {
  expect((await checkout({ sku: 'tea', seconds: 0, status: 402 })).status).toBe(402);
  expect(await reserved()).toEqual([]);
});

it('releases the reservation after a refusal that comes when the client has left', { timeout: 130_000 }, async () => {
  const client = connect(ports[8080], '127.0.0.1');
  client.write(post('/checkout', JSON.stringify({ sku: 'cake', seconds: 3, status: 402 })));
  await expect.poll(printed, patiently).toContain('> {"sku":"cake"}');
  client.resetAndDestroy();
  await expect.poll(reserved, patiently).toEqual([]);
});

it('keeps the reservation of a paid order, and of an order whose payment is unknown', async () => {
  expect((await checkout({ sku: 'tea', seconds: 0, status: 200 })).status).toBe(201);
  expect((await checkout({ sku: 'cake', seconds: 0, status: 500 })).status).toBe(502);
  expect(await reserved()).toMatchObject([{ sku: 'tea' }, { sku: 'cake' }]);
});
