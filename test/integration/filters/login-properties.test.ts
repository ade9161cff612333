// Random routes with a login, public paths, `bearer`, rules on groups and caches on all levels. No stranger may pass a rule,
// no member may be refused, and `explain` must agree. LOGIN_SEED and LOGIN_ROUTES select other or more routes.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { SignJWT } from 'jose';
import { afterAll, expect, it } from 'vitest';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { oidcAdaptorSchema } from '#proxy/filters/oidc-adaptor/schema.ts';
import { cookieIdentityOf, SessionCookies } from '#proxy/filters/oidc-adaptor/session-cookies.ts';
import { explainRequest } from '#proxy/runtime/explain/explain.ts';
import { compile } from '#test/support/extensions.ts';
import { manifest, object, pipeline } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { gatewayObject } from '#test/support/fixtures/stream-manifests.ts';
import { get } from '#test/support/clients/answers.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { listen, reservePort } from '#test/support/ports.ts';
import { randomOf } from '#test/support/random.ts';

const random = randomOf(Number(process.env['LOGIN_SEED'] ?? 1));
const below = (count: number): number => Math.floor(random() * count);
const levels = ['listener', 'global', 'first', 'second', 'backend'];
const secret = 'ab'.repeat(32);
const users = { ada: ['staff', 'admins'], bob: ['staff'], eve: ['admins'] };

const routes = Array.from({ length: Number(process.env['LOGIN_ROUTES'] ?? 20) }, (_, index) => {
  const login = index % levels.length;
  return {
    name: `route-${index}`,
    login,
    hasBearer: random() < 0.6,
    isInBranch: random() < 0.2,
    // A Mock could respond before a later rule.
    hasMock: random() < 0.2,
    rules: ['staff', 'admins'].flatMap((group) =>
      random() < 0.6 ? { group, level: login + below(levels.length - login) } : [],
    ),
    cache: { level: below(levels.length), shareAuthenticated: random() < 0.5 },
  };
});
type Route = (typeof routes)[number];

const run = new AsyncDisposableStack();
afterAll(() => run.disposeAsync());
let served = 0;
const app = createServer(({ headers }, response) => response.end(JSON.stringify({ ...headers, serial: ++served })));
await listen(app);
run.defer(() => app.close().closeAllConnections());
const [port, url] = [await reservePort(), `http://127.0.0.1:${(app.address() as AddressInfo).port}`];

function pipelineAt(level: number, { name, login, hasBearer, isInBranch, hasMock, rules, cache }: Route) {
  const { shareAuthenticated } = cache;
  const filters: Mapping[] = [{ name: 'first', kind: 'RequestAdaptor', header: { del: ['X-Other'] } }];
  if (level === cache.level)
    filters.push({ name: 'cache', kind: 'Cache', memoryCache: { expiration: '1h', shareAuthenticated } });
  if (level === login) {
    filters.push({
      name: 'login',
      kind: 'OIDCAdaptor',
      clientId: name,
      clientSecret: secret,
      authorizationEndpoint: url,
      tokenEndpoint: url,
      userinfoEndpoint: url,
      redirectURI: '/callback',
      claimHeaders: { 'X-User': 'sub' },
      publicPaths: [
        { pathPrefix: '/all' },
        { hosts: [`${name}.test`], paths: [{ path: '/here' }] },
        { hosts: ['other.test'], paths: [{ path: '/elsewhere' }] },
      ],
      ...(hasBearer && { bearer: 'token' }),
    });
    if (hasBearer)
      filters.push({
        name: 'token',
        kind: 'Validator',
        jwt: { algorithm: 'HS256', secret },
        claimHeaders: { 'X-Client': 'sub' },
      });
    if (hasMock) filters.push({ name: 'mock', kind: 'Mock', rules: [{ match: { path: '/all/health' }, code: 204 }] });
    filters.push({ name: 'cors', kind: 'CORSAdaptor', allowedOrigins: ['*'], allowedMethods: ['GET', 'PUT'] });
  }
  for (const { group } of rules.filter((rule) => rule.level === level))
    filters.push({ name: group, kind: 'Validator', claims: { groups: { values: [group] } } });
  if (level === levels.length - 1) filters.push({ name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url }] }] });
  const branches = [[{ filter: 'login', namespace: 'DEFAULT' }], [{ filter: 'first', namespace: 'other' }]];
  const flow = filters.flatMap(({ name: filter }) =>
    filter === 'token' ? [] : filter === 'login' ? { parallel: { branches } } : { filter },
  );
  return { filters, flow: isInBranch ? flow : [] };
}

function objectsOf(route: Route): Mapping[] {
  const { name } = route;
  const reference = (level: string) => ({
    group: 'easegress.megaease.com',
    kind: 'Pipeline',
    name: `${name}-${level}`,
  });
  const attach = (level: string) => ({ type: 'ExtensionRef', extensionRef: reference(level) });
  const listener = {
    name: 'web',
    protocol: 'HTTP',
    port,
    hostname: `${name}.test`,
    filters: { requests: [attach('listener')] },
  };
  const rule = { filters: [attach('first'), attach('second')], backendRefs: [reference('backend')] };
  const targetRefs = [{ group: 'gateway.networking.k8s.io', kind: 'Gateway', name }];
  return [
    gatewayObject('Gateway', { name }, { gatewayClassName: 'easegress', listeners: [listener] }),
    gatewayObject('HTTPRoute', { name }, { parentRefs: [{ name }], rules: [rule] }),
    ...levels.map((level, index) => {
      const { filters, flow } = pipelineAt(index, route);
      return level === 'global'
        ? object('GlobalFilter', name, { targetRefs, beforePipeline: { filters, flow } })
        : pipeline(`${name}-${level}`, filters, { flow });
    }),
  ];
}

const yaml = manifest(...routes.flatMap(objectsOf));
const units = new Map(compile(objectsFromYaml(yaml)).upserts.map(({ unit }) => [unit.name, unit]));
const world = run.use(await startWorld({ via: 'in-process', manifests: { 'all.yaml': yaml } }));

function sessionOf({ name }: Route, claims: Mapping, lifetime = {}): string {
  const cookies = [...units.values()].flatMap((unit) => {
    const login = unit.kind === 'pipeline' && unit.content.filters.find(({ spec }) => spec['clientId'] === name);
    if (!login) return [];
    const identity = cookieIdentityOf(`${unit.name}/login`, oidcAdaptorSchema.spec.parse(login.spec), secret);
    const session = { accessToken: 'a', idToken: '', userInfo: btoa(JSON.stringify(claims)), until: 2 ** 42 };
    return new SessionCookies({ ...identity, prepare: () => null }).keep({ ...session, ...lifetime }) ?? [];
  });
  return `Cookie: ${cookies.map((cookie) => cookie.replace(/;.*/, '')).join('; ')}`;
}

async function tokenOf(claims: Mapping): Promise<string> {
  return `Authorization: Bearer ${await new SignJWT(claims).setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(secret, 'hex'))}`;
}

interface Client {
  readonly fields: readonly string[];
  /** Absent if the route can verify no identity. */
  readonly groups?: readonly string[] | undefined;
  readonly user?: string;
  readonly program?: string;
}

/** Members come first, so that they fill the caches. */
async function clientsOf(route: Route): Promise<Client[]> {
  const ownToken = 'Authorization: Bearer of-the-tool';
  const besideSession = [[], [ownToken], [await tokenOf({ sub: 'root', groups: users.ada })]];
  const clients: Client[] = [];
  for (const [sub, groups] of Object.entries(users)) {
    clients.push({
      fields: [sessionOf(route, { sub, groups }), ...(besideSession[below(3)] ?? [])],
      groups,
      user: sub,
    });
    const program = `robot of ${sub}`;
    clients.push({
      fields: [await tokenOf({ sub: program, groups })],
      groups: route.hasBearer ? groups : undefined,
      program,
    });
  }
  // The provider does not refresh this session, so the token decides.
  const expired = sessionOf(
    route,
    { sub: 'ada', groups: users.ada },
    { until: 1, refresh: { token: 'r', at: 1, until: 2 ** 42 } },
  );
  if (route.hasBearer)
    clients.push({
      fields: [expired, await tokenOf({ sub: 'late', groups: users.bob })],
      groups: users.bob,
      program: 'late',
    });
  return [...clients, { fields: [] }, { fields: [ownToken] }];
}

it.each(routes)('admits exactly the right clients on %j', async (route) => {
  const host = `${route.name}.test`;
  const ask = (path: string, ...fields: string[]) => world.ask(port, get(path, host, 'X-User: forged', ...fields));
  const clients = await clientsOf(route);
  for (const path of ['/all/app.js', '/here', '/elsewhere']) {
    const isPublic = path !== '/elsewhere' && route.rules.every(({ level }) => level === route.login);
    const explained = JSON.stringify(explainRequest(units, 0, { url: `http://${host}:${port}${path}` }));
    expect({ path, isPublic: explained.includes('passes this path as public') }).toEqual({ path, isPublic });
    for (const { fields, groups, user, program } of clients) {
      const { status, body } = await ask(path, ...fields, ...(route.hasBearer ? ['X-Client: forged'] : []));
      const isMember = route.rules.every(({ group }) => groups?.includes(group));
      const expected = isPublic ? [200] : groups === undefined ? [302, 401] : [isMember ? 200 : 403];
      expect(expected, `${path} for ${JSON.stringify({ user, program })}`).toContain(status);
      if (status !== 200) continue;
      const seen = JSON.parse(String(body)) as Mapping;
      expect({ user: seen['x-user'], program: seen['x-client'], cookie: seen['cookie'] }).toEqual(
        isPublic ? {} : { user, program },
      );
    }
    // The responses have serial numbers, so equal ones come from the cache.
    if (isPublic) expect((await ask(path)).body).toEqual((await ask(path)).body);
  }
  if (route.hasMock) expect((await ask('/all/health')).status).toBe(204);
  // Browsers send a preflight without cookies, even for members.
  const preflight = get('/here', host, 'Origin: https://page.test', 'Access-Control-Request-Method: PUT');
  expect((await world.ask(port, preflight.replace('GET', 'OPTIONS'))).status).toBe(204);
});
