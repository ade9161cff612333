// Which requests a hash keeps together on one Pod, with `upstream-hash-by` and with a BackendPolicy.

import { afterAll, describe, expect, it } from 'vitest';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { nginxIngress, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

const pods = await Promise.all([0, 1, 2, 3].map((n) => serveLocally((_, response) => response.end(`pod ${n}`))));
const login = await serveLocally(({ headers }, response) => {
  const user = String(headers['x-token']).split('.')[0] ?? '';
  response.writeHead(200, { 'X-User': user, 'X-Forwarded-User': user }).end();
});
const endpoints = pods.flatMap(({ port }, n) => {
  const [pool, slice] = service('pods', port);
  const metadata = { name: `pods-${n}`, labels: { 'kubernetes.io/service-name': 'pods' } };
  return [...(n === 0 && pool !== undefined ? [pool] : []), { ...slice, metadata }];
});

/** A request with the key `key`. `n` differs between the requests of one key, which must all reach the same Pod. */
type Request = (key: string, n: number) => [target: string, ...fields: string[]];
type Case = [name: string, hashBy: string, annotations: Record<string, string>, request: Request];

const ofTenant: Request = (key) => [`/tenants/${key}/socket`];
const stripped = { 'rewrite-target': '/$2' };
const loggedIn = { 'auth-url': `http://127.0.0.1:${login.port}/`, 'auth-response-headers': 'X-User,X-Forwarded-User' };
const snippet = (text: string) => ({ 'configuration-snippet': text });

const cases: Case[] = [
  ['group', '$1', { 'use-regex': 'true' }, (key, n) => [`/tenants/${key}/${n}`]],
  ['group-rewritten', '${1}', stripped, (key, n) => [`/tenants/${key}/${n}`]],
  ['request-uri', '$request_uri', stripped, ofTenant],
  ['uri', '$uri', stripped, (key, n) => [`/tenants/${n}/${key}`]],
  ['host', '$http_host', { 'upstream-vhost': 'inner.test' }, () => ['/']],
  ['parameter-case', '$arg_ID', {}, (key, n) => [`/?${['id', 'ID', 'Id'][n]}=${key}`]],
  ['cookie-case', '$Cookie_Room', {}, (key, n) => ['/', `Cookie: ${['room', 'ROOM', 'Room'][n]}=${key}`]],
  ['two-parts', '$http_x_user-$arg_id', {}, (key) => [`/?id=${key}`]],
  ['forwarded-for', '$http_x_forwarded_for', {}, (key) => ['/', `X-Forwarded-For: 192.0.2.${key}`]],
  ['real-ip', '$http_x_real_ip', {}, (key) => ['/', `X-Real-IP: 192.0.2.${key}`]],
  ['overwritten', '$http_x_tenant', snippet('proxy_set_header X-Tenant all;'), (key) => ['/', `X-Tenant: ${key}`]],
  ['set-header', '$http_x_tenant', snippet('proxy_set_header X-Tenant $arg_t;'), (key) => [`/?t=${key}`]],
  ['own-variable', '$room', snippet('set $room $arg_t;'), (key, n) => [`/?t=${key}&n=${n}`]],
  ['login', '$http_x_user', loggedIn, (key, n) => ['/', `X-Token: ${key}.${n}`, `X-User: ${n}`]],
  [
    'login-forwarded',
    '$http_x_forwarded_user',
    loggedIn,
    (key, n) => ['/', `X-Token: ${key}.${n}`, `X-Forwarded-User: ${n}`],
  ],
];

const tenants = { paths: { '~/tenants/([^/]+)/(.*)': 'pods' } };
const everything = { paths: { '/': 'pods' } };
const own = (kind: string, name: string, spec: object) => {
  return { apiVersion: 'easegress.megaease.com/v1alpha1', kind, metadata: { name }, spec };
};
const byPath = { policy: 'consistentHash', hashKey: [{ source: 'path' }] };

const gateway = await startNginxWorld(
  [
    ...endpoints,
    ...cases.map(([name, hashBy, more]) => {
      const hasGroups = 'use-regex' in more || 'rewrite-target' in more;
      return nginxIngress(name, { 'upstream-hash-by': hashBy, ...more }, hasGroups ? tenants : everything);
    }),
    nginxIngress('constant', { 'upstream-hash-by': 'same' }, { ...everything, host: '*.constant.test' }),
    nginxIngress('stable', { 'upstream-hash-by': '$remote_addr' }),
    nginxIngress(
      'canary',
      { canary: 'true', 'canary-weight': '100', 'upstream-hash-by': '$args' },
      { ...everything, host: 'stable' },
    ),
    nginxIngress('policy', stripped, tenants),
    own('BackendPolicy', 'by-path', {
      targetRefs: [{ group: 'networking.k8s.io', kind: 'Ingress', name: 'policy' }],
      loadBalance: byPath,
    }),
  ],
  { 'nginx-snippets': 'true' },
  {},
);

afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  for (const server of [...pods, login]) server[Symbol.dispose]();
});

/** With 24 keys, the chance that all of them belong to one of four Pods is below 1e-13. */
async function spreadOf(host: string | ((key: string) => string), request: Request) {
  const podsByKey: Set<string>[] = [];
  for (let key = 0; key < 24; key++) {
    const bodies = new Set<string>();
    const name = typeof host === 'string' ? host : host(String(key));
    for (const n of [0, 1, 2]) bodies.add((await gateway.ask(name, ...request(String(key), n))).body);
    podsByKey.push(bodies);
  }
  const used = new Set(podsByKey.flatMap((bodies) => [...bodies]));
  expect([...used].filter((body) => !body.startsWith('pod '))).toEqual([]);
  return { keysStay: podsByKey.every(({ size }) => size === 1), usesSeveralPods: used.size > 1 };
}

const spread = { keysStay: true, usesSeveralPods: true };

describe('upstream-hash-by', () => {
  it.each(cases.filter(([name]) => name !== 'host'))(
    'spreads the keys of %s: %s',
    async (name, _key, _more, request) => {
      expect(await spreadOf(name, request)).toEqual(spread);
    },
  );

  it('reads the Host of the client, not `upstream-vhost`', async () => {
    expect(
      await spreadOf(
        (key) => `host:80${key}`,
        () => ['/'],
      ),
    ).toEqual(spread);
  });

  it('sends all hosts to one Pod for a constant', async () => {
    const seen = await spreadOf(
      (key) => `a${key}.constant.test`,
      () => ['/'],
    );
    expect(seen).toEqual({ keysStay: true, usesSeveralPods: false });
  });

  it('sends requests without the key to the Pods in turn', async () => {
    expect(await spreadOf('two-parts', () => ['/'])).toEqual({ keysStay: false, usesSeveralPods: true });
  });

  it("uses a canary's own key for its Pods", async () => {
    expect(await spreadOf('stable', (key) => [`/?${key}`])).toEqual(spread);
  });
});

it('hashes the path that the client sent for a BackendPolicy', async () => {
  expect(await spreadOf('policy', ofTenant)).toEqual(spread);
});
