// Workflows without builders, against a real Keycloak and json-server. Keycloak's admin API is the API that needs a token.

import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { manifest, pipeline, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';
import { administer, installed, startKeycloak, startUntil } from './keycloak.ts';

const run = new AsyncDisposableStack();
const [keycloakPort, shopPort, port] = [await reservePort(), await reservePort(), await reservePort()];
const [keycloak, shop] = [`http://127.0.0.1:${keycloakPort}`, `http://127.0.0.1:${shopPort}`];
const secret = 'a+secret &with=%signs';
const database = {
  orders: [
    {
      id: 7,
      total: 1000,
      lines: [
        { sku: 'tea', cost: 2 },
        { sku: 'cake', cost: 1 },
      ],
    },
    { id: 8, total: 900, lines: [] },
  ],
  products: [
    { id: 'cake', name: 'Cake' },
    { id: 'tea', name: 'Tea' },
  ],
  gifts: [{ id: 'cup' }],
};

const workflow = (name: string, url: string, steps: object[], parts: object[]) =>
  pipeline(
    name,
    [
      { name: 'app', kind: 'Proxy', pools: [{ servers: [{ url }] }] },
      { name: 'join', kind: 'JSONMerger', parts },
    ],
    { flow: [...steps.map((step) => ({ filter: 'app', ...step })), { filter: 'join' }] },
  );
const form = {
  grant_type: 'client_credentials',
  client_id: 'gateway',
  client_secret: { valueFrom: { secretKeyRef: { name: 'login', key: 'secret' } } },
};
const headers = { Authorization: 'Bearer {{ .responses.token.JSONBody.access_token }}' };
const objects = manifest(
  server('web', port, [
    { path: '/logins', backend: 'logins' },
    { pathRegexp: '^/orders/(?P<id>\\d+)$', backend: 'order' },
  ]),
  { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'login' }, stringData: { secret } },
  workflow(
    'logins',
    keycloak,
    [
      {
        namespace: 'token',
        reuse: '50m',
        request: { method: 'POST', path: '/realms/shop/protocol/openid-connect/token', form },
      },
      {
        namespace: 'events',
        request: {
          path: '/admin/realms/shop/events',
          query: { type: ['CLIENT_LOGIN', 'CLIENT_LOGIN_ERROR'] },
          headers,
        },
      },
    ],
    [{ namespace: 'events', pick: ['type'] }],
  ),
  workflow(
    'order',
    shop,
    [
      { namespace: 'order', request: { path: '/orders/{{ .params.id }}' } },
      {
        namespace: 'products',
        each: { in: '.responses.order.JSONBody.lines' },
        request: { path: '/products/{{ .item.sku }}' },
      },
      { namespace: 'gifts', if: 'ge .responses.order.JSONBody.total 1000', request: { path: '/gifts' } },
    ],
    [
      { namespace: 'order', omit: ['lines.cost'] },
      { namespace: 'products', into: 'lines.product', pick: ['name'] },
      { namespace: 'gifts', key: 'gifts' },
    ],
  ),
);

beforeAll(async () => {
  const dir = run.use(await mkdtempDisposable(join(tmpdir(), 'service-token-'))).path;
  await writeFile(join(dir, 'db.json'), JSON.stringify(database));
  const jsonServer = join(installed('rest-servers'), 'node_modules/json-server/lib/cli/bin.js');
  const flags = [jsonServer, '--host', '127.0.0.1', '--port', String(shopPort), join(dir, 'db.json')];
  await startUntil(run.use(new Program('json-server', process.execPath, flags, dir)), `${shop}/orders`);
  await startKeycloak(run, keycloakPort, dir);
  await administer(keycloak, '', {
    realm: 'shop',
    enabled: true,
    eventsEnabled: true,
    accessTokenLifespan: 3600,
    clients: [{ clientId: 'gateway', secret, serviceAccountsEnabled: true }],
    users: [
      {
        username: 'service-account-gateway',
        enabled: true,
        serviceAccountClientId: 'gateway',
        clientRoles: { 'realm-management': ['view-events'] },
      },
    ],
  });
  run.use(await startWorld({ manifests: { 'all.yaml': objects }, via: 'in-process' }));
}, 900_000);
afterAll(() => run.disposeAsync());

const read = async (path: string): Promise<unknown> => (await fetch(`http://127.0.0.1:${port}${path}`)).json();

it('makes 1,000 calls with one token, as the events of Keycloak show', { timeout: 300_000 }, async () => {
  for (let round = 0; round < 100; round++) {
    const answers = await Promise.all(Array.from({ length: 10 }, () => read('/logins')));
    for (const events of answers) expect(events).toEqual([{ type: 'CLIENT_LOGIN' }]);
  }
});

it('puts each product into its line, without the cost', async () => {
  const lines = [
    { sku: 'tea', product: { name: 'Tea' } },
    { sku: 'cake', product: { name: 'Cake' } },
  ];
  expect(await read('/orders/7')).toEqual({ id: 7, total: 1000, lines, gifts: database.gifts });
});

it('asks for no gifts if the total is too low', async () => {
  expect(await read('/orders/8')).toEqual({ id: 8, total: 900, lines: [] });
});
