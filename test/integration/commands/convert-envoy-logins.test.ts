// Logins of Envoy Gateway, converted and then used against a real provider.

import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { afterAll, describe, expect, it } from 'vitest';
import { convertCommand } from '#operator/commands/convert/convert.ts';
import { validate } from '#operator/commands/validate.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { get } from '#test/support/clients/answers.ts';
import { logInAtGateway } from '#test/support/clients/login-browser.ts';
import { envoyPolicy, gatewayApiObject, hostRoute } from '#test/support/fixtures/envoy-manifests.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { startConverted } from '#test/support/gateway/converted-world.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { reservePort } from '#test/support/ports.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { readMirrored, startMirror } from '#test/support/servers/mirror.ts';

const run = new AsyncDisposableStack();
afterAll(() => run.disposeAsync());
const [port, app, login] = [await reservePort(), run.use(await startMirror('app')), run.use(await LoginServer.start())];
const { privateKey, publicKey } = await generateKeyPair('ES256');
const sign = (claims: Mapping) =>
  new SignJWT({ sub: 'bot', ...claims }).setProtectedHeader({ alg: 'ES256' }).sign(privateKey);
const bearer = async (claims: Mapping) => `Authorization: Bearer ${await sign(claims)}`;

const claimToHeaders = [{ header: 'X-User', claim: 'sub' }];
const inline = JSON.stringify({ keys: [await exportJWK(publicKey)] });
const provider = (name: string, more: Mapping = {}) => ({
  name,
  issuer: name === 'sso' ? login.issuer : name,
  localJWKS: { inline },
  claimToHeaders,
  ...more,
});
const oidc = (more: Mapping = {}) => ({
  provider: { issuer: login.issuer, backendRefs: [{ name: 'sso', port: 80 }] },
  clientID: login.shop.client_id,
  clientSecret: { name: 'oidc' },
  redirectURL: 'https://shop.test/callback',
  scopes: ['profile'],
  ...more,
});
const admins = (name = 'sso', more: Mapping = {}) => ({
  rules: [
    {
      action: 'Allow',
      principal: {
        jwt: { provider: name, claims: [{ name: 'groups', valueType: 'StringArray', values: ['admins'] }], ...more },
      },
    },
  ],
});
const inCookie = { extractFrom: { cookies: ['id'] } };
const policies = {
  cookie: {
    oidc: oidc({ cookieNames: { idToken: 'id' } }),
    jwt: { providers: [provider('sso', { ...inCookie, audiences: ['shop'] })] },
    authorization: admins(),
  },
  access: { oidc: oidc({ forwardAccessToken: true }), jwt: { providers: [provider('sso')] }, authorization: admins() },
  either: {
    oidc: oidc({ passThroughAuthHeader: true }),
    jwt: { optional: true, providers: [provider('sso')] },
    authorization: admins(),
  },
  several: { jwt: { providers: [provider('a'), provider('b', { audiences: ['api'] })] }, authorization: admins('b') },
  'wiki.shop.test': { oidc: oidc({ cookieDomain: 'shop.test' }) },
};

function objectsWith(specs: Readonly<Record<string, Mapping>>): Mapping[] {
  return [
    gatewayApiObject('Gateway', 'edge', {
      gatewayClassName: 'easegress',
      listeners: [{ name: 'http', protocol: 'HTTP', port }],
    }),
    ...Object.entries(specs).flatMap(([name, spec]) => [
      hostRoute(name),
      envoyPolicy('SecurityPolicy', `HTTPRoute/${name}`, spec),
    ]),
    ...service('app', app.port),
    ...service('sso', Number(new URL(login.issuer).port)),
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'oidc' },
      stringData: { 'client-secret': login.shop.client_secret },
    },
  ];
}
const convert = (specs: Readonly<Record<string, Mapping>>) =>
  runCommand(convertCommand, ['envoy-gateway', '-f', '-'], manifest(...objectsWith(specs)));

const world = run.use(await startConverted(objectsWith(policies)));
const at =
  (host: string) =>
  (target: string, ...fields: string[]) =>
    world.ask(port, get(target, host, ...fields));
const forged = ['X-User: boss', 'X-User-Info: boss'];

/** The status, and the user whom the server gets, for a person with these groups. */
async function afterLogin(host: string, groups: string[]) {
  login.groups = { id_token: groups };
  return outcomeAt(host, await logInAtGateway(login, at(host)));
}

async function outcomeAt(host: string, credential: string) {
  const { status, body } = await at(host)('/', credential, ...(host === 'several' ? forged.slice(0, 1) : forged));
  const { headers } = readMirrored(String(body));
  expect(Object.values(headers)).not.toContain('boss');
  return { status, user: headers['x-user'] };
}

describe('a converted policy', () => {
  it('judges the claims of a login whose ID token Envoy read from a cookie', async () => {
    expect(await afterLogin('cookie', ['admins'])).toEqual({ status: 200, user: 'ada' });
    expect(await afterLogin('cookie', ['staff'])).toEqual({ status: 403 });
    expect(await outcomeAt('cookie', await bearer({ iss: login.issuer, groups: ['admins'] }))).toEqual({ status: 302 });
  });

  it('judges a forwarded access token, and not the ID token', async () => {
    const withAccessToken = async (groups: string[], idGroups: string[]) => {
      const token = await sign({ iss: login.issuer, sub: 'ada', groups });
      login.edit('/token', (json) => ({ ...json, access_token: token }));
      return afterLogin('access', idGroups).finally(() => login.deviations.clear());
    };
    expect(await withAccessToken(['admins'], [])).toEqual({ status: 200, user: 'ada' });
    expect(await withAccessToken([], ['admins'])).toEqual({ status: 403 });
  });

  it('takes a token or a login', async () => {
    expect(await afterLogin('either', ['admins'])).toEqual({ status: 200, user: 'ada' });
    expect(await afterLogin('either', [])).toEqual({ status: 403 });
    expect(await outcomeAt('either', await bearer({ iss: login.issuer, groups: ['admins'] }))).toEqual({
      status: 200,
      user: 'bot',
    });
    expect(await outcomeAt('either', await bearer({ iss: login.issuer }))).toEqual({ status: 403 });
    expect(await outcomeAt('either', 'Authorization: Bearer wrong')).toEqual({ status: 401 });
  });

  it("applies a rule only to the tokens of the rule's provider", async () => {
    const statusOf = async (claims: Mapping) =>
      (await outcomeAt('several', await bearer({ groups: ['admins'], ...claims }))).status;
    expect({
      own: await statusOf({ iss: 'b', aud: 'api' }),
      otherProvider: await statusOf({ iss: 'a', aud: 'api' }),
      otherAudience: await statusOf({ iss: 'b' }),
    }).toEqual({ own: 200, otherProvider: 403, otherAudience: 401 });
  });

  it('sets its cookies for the domain', async () => {
    const cookies = async () => (await at('wiki.shop.test')('/')).headers.get('set-cookie')?.join();
    await expect.poll(cookies).toContain('Domain=shop.test');
  });

  it('calls the Service of the provider, and gives clients no way to name their user', async () => {
    const { out } = await convert({ either: policies.either });
    expect(out).toMatch(/service:\s+name: sso/);
    const others = objectsWith({}).slice(1);
    const checked = await runCommand(validate, ['-f', '-'], `${out}\n---\n${manifest(...others)}`);
    expect(checked.out).toContain('0 errors, 0 warnings');
  });
});

it("keeps the user of a listener's policy that must run before the Gateway's rate limit", async () => {
  const [names, ownPort] = [['a', 'b'], await reservePort()];
  const listeners = names.map((name) => ({ name, hostname: `${name}.test`, protocol: 'HTTP', port: ownPort }));
  const rateLimit = { type: 'Local', local: { rules: [{ limit: { requests: 100, unit: 'Second' } }] } };
  await using gateway = await startConverted([
    gatewayApiObject('Gateway', 'edge', { gatewayClassName: 'easegress', listeners }),
    envoyPolicy('BackendTrafficPolicy', 'Gateway/edge', { rateLimit }),
    ...names.flatMap((name) => [
      hostRoute(`${name}.test`),
      envoyPolicy('SecurityPolicy', `Gateway/edge/${name}`, { jwt: { providers: [provider(name)] } }),
    ]),
    ...service('app', app.port),
  ]);
  for (const name of names) {
    const { body } = await gateway.ask(ownPort, get('/', `${name}.test`, await bearer({ iss: name }), 'X-User: boss'));
    expect(readMirrored(String(body)).headers['x-user'], name).toBe('bot');
  }
});

it.each<[string, Mapping]>([
  ['needs a section `jwt`', { oidc: oidc({ passThroughAuthHeader: true }) }],
  ['jwt.optional', { oidc: oidc(), jwt: { optional: true, providers: [provider('sso')] } }],
  [
    'no provider has the issuer',
    { ...policies.cookie, jwt: { providers: [provider('sso', { ...inCookie, issuer: 'other' })] } },
  ],
  ['a login has no scopes', { ...policies.cookie, authorization: admins('sso', { scopes: ['read'] }) }],
  ['the access token is only checked', { ...policies.cookie, oidc: oidc({ cookieNames: { accessToken: 'id' } }) }],
  ['has no `issuer`', { ...policies.either, jwt: { providers: [provider('sso', { issuer: undefined })] } }],
  ['an `issuer` of its own', { jwt: { providers: [provider('a'), provider('b', { issuer: 'a' })] } }],
  ['the same `extractFrom`', { jwt: { providers: [provider('a'), provider('b', inCookie)] } }],
  ['principal.jwt.provider', { jwt: { providers: [provider('a')] }, authorization: admins('unknown') }],
  [
    'only one Service',
    { oidc: oidc({ provider: { issuer: 'http://sso.test', backendRefs: [{ kind: 'Backend', name: 'sso' }] } }) },
  ],
])('closes the route, and says: %s', async (reason, spec) => {
  const { code, out, err } = await convert({ shop: spec });
  expect({ code, out, err }).toEqual({
    code: 1,
    out: expect.stringContaining('name: closed'),
    err: expect.stringContaining(reason),
  });
});
