// A gateway serves the output of `easegress convert envoy-gateway`, first beside the original policies and then without
// them. Each converted protection must refuse and admit as it does in Envoy Gateway.

import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { get as getWithTls } from 'node:https';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { loadAll } from 'js-yaml';
import { expect, it } from 'vitest';
import { convertCommand } from '#operator/commands/convert/convert.ts';
import { validate } from '#operator/commands/validate.ts';
import { encodeField, encodeNumber, grpcMessage } from '#proxy/common/primitives/protobuf.ts';
import { get } from '#test/support/clients/answers.ts';
import {
  envoyObject,
  envoyPolicy,
  gatewayApiObject,
  hostRoute,
  opaqueSecret,
} from '#test/support/fixtures/envoy-manifests.ts';
import { service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { seenBy } from '#test/support/gateway/nginx-world.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

type Fields = Readonly<Record<string, unknown>>;

const security = (route: string, spec: Fields): Fields => envoyPolicy('SecurityPolicy', `HTTPRoute/${route}`, spec);
const traffic = (target: string, spec: Fields): Fields => envoyPolicy('BackendTrafficPolicy', target, spec);
const ada = `Authorization: Basic ${btoa('ada:open-sesame')}`;
const office = 'X-Forwarded-For: 10.1.1.1';
const fromOffice = { rules: [{ action: 'Allow', principal: { clientCIDRs: ['10.0.0.0/8'] } }] };
const apiKeyAuth = { credentialRefs: [{ name: 'keys' }], extractFrom: [{ headers: ['X-Key'] }], sanitize: true };
const backendRefs = [{ name: 'app', port: 80 }];

/** An authorization server that admits one cookie, an OpenID provider's discovery, and a backend that fails every other time. */
async function startHelper() {
  let calls = 0;
  const server = createServer(({ url = '', headers }, response) => {
    const issuer = `http://${headers.host}`;
    const endpoints = {
      authorization_endpoint: `${issuer}/login`,
      token_endpoint: `${issuer}/token`,
      jwks_uri: `${issuer}/keys`,
    };
    if (url.startsWith('/.well-known'))
      response.setHeader('Content-Type', 'application/json').end(JSON.stringify({ issuer, ...endpoints }));
    else if (url === '/check/a?b')
      response.writeHead(headers.cookie === 'id=ada' ? 200 : 401, { 'X-User': 'ada' }).end();
    else response.writeHead(calls++ % 2 === 0 ? 503 : 200).end();
  });
  await listen(server);
  const stop = (): void => server.close().closeAllConnections();
  return { port: (server.address() as AddressInfo).port, [Symbol.dispose]: stop };
}

/** A server of Envoy's gRPC protocol for authorization that admits one cookie. */
async function startGrpcCheck() {
  const denied = encodeField(1, encodeNumber(1, 7));
  const server = createHttp2Server((request, response) => {
    response.setHeader('content-type', 'application/grpc');
    response.addTrailers({ 'grpc-status': '0' });
    void buffer(request).then((call) => response.end(call.includes('id=ada') ? grpcMessage() : grpcMessage(denied)));
  });
  await listen(server);
  return { port: (server.address() as AddressInfo).port, [Symbol.dispose]: () => void server.close() };
}

it('refuses and admits as the policies did, also after they are deleted', async () => {
  await using app = await startEchoUpstream('app');
  using helper = await startHelper();
  using check = await startGrpcCheck();
  const [http, inner, https] = [await reservePort(), await reservePort(), await reservePort()];
  const authority = testAuthority('clients');
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  const inline = JSON.stringify({ keys: [await exportJWK(publicKey)] });
  const bearer = async (claims: Fields): Promise<string> =>
    `Authorization: Bearer ${await new SignJWT({ iss: 'idp', ...claims }).setProtectedHeader({ alg: 'ES256' }).sign(privateKey)}`;

  const limit = { requests: 1, unit: 'Hour' };
  const policies = [
    envoyPolicy('SecurityPolicy', 'Gateway/edge', {
      basicAuth: { users: { name: 'users' }, forwardUsernameHeader: 'X-User' },
    }),
    envoyPolicy('SecurityPolicy', 'Gateway/edge/inner', { authorization: fromOffice }),
    envoyPolicy('ClientTrafficPolicy', 'Gateway/edge/https', {
      tls: { clientValidation: { caCertificateRefs: [{ name: 'ca' }] } },
    }),
    security('public', { cors: { allowOrigins: ['https://*.shop.test'], allowMethods: ['GET'] } }),
    security('merged', { mergeType: 'StrategicMerge', apiKeyAuth }),
    security('rules', {
      authorization: {
        defaultAction: 'Allow',
        rules: [
          { action: 'Allow', principal: { headers: [{ name: 'X-Team', values: ['a.b', 'ops'] }] } },
          { action: 'Deny', operation: { methods: ['GET'], path: { value: '/admin' } } },
        ],
      },
    }),
    security('token', {
      jwt: { providers: [{ name: 'idp', issuer: 'idp', localJWKS: { inline } }] },
      authorization: {
        rules: [{ action: 'Allow', principal: { jwt: { provider: 'idp', scopes: ['read', 'write'] } } }],
      },
    }),
    security('keys', { apiKeyAuth }),
    security('external', {
      extAuth: {
        headersToExtAuth: ['cookie'],
        http: { backendRefs: [{ name: 'helper', port: 80 }], path: '/check', headersToBackend: ['X-User'] },
      },
    }),
    security('grpc', { extAuth: { grpc: { backendRefs: [{ name: 'check', port: 80 }] } } }),
    security('oidc', {
      oidc: {
        provider: { issuer: `http://127.0.0.1:${helper.port}` },
        clientIDRef: { name: 'oidc' },
        clientSecret: { name: 'oidc' },
      },
    }),
    security('split/admin', { authorization: fromOffice }),
    security('incomplete', { authorization: { defaultAction: 'Allow', rules: [{ action: 'Deny', cel: 'true' }] } }),
    security('unseen', { authorization: fromOffice }),
    traffic('Gateway/edge', { retry: {} }),
    traffic('HTTPRoute/once', { timeout: { http: { requestTimeout: '0s' } } }),
    traffic('HTTPRoute/limited', {
      rateLimit: {
        local: {
          rules: [
            { limit, clientSelectors: [{ path: { value: '/a' }, headers: [{ name: 'X-Id', type: 'Distinct' }] }] },
          ],
        },
      },
    }),
    envoyObject('Backend', 'nas', { endpoints: [{ ip: { address: '127.0.0.1', port: app.port } }] }),
  ];
  const flaky = { rules: [{ backendRefs: [{ name: 'helper', port: 80 }] }] };
  const routing = [
    gatewayApiObject('Gateway', 'edge', {
      gatewayClassName: 'easegress',
      listeners: [
        { name: 'http', protocol: 'HTTP', port: http },
        { name: 'inner', protocol: 'HTTP', port: inner },
        { name: 'https', protocol: 'HTTPS', port: https, tls: { certificateRefs: [{ name: 'certificate' }] } },
      ],
    }),
    ...'plain public merged rules token keys external grpc oidc incomplete limited'
      .split(' ')
      .map((name) => hostRoute(name)),
    hostRoute('split', {
      rules: [{ name: 'admin', matches: [{ path: { value: '/admin' } }], backendRefs }, { backendRefs }],
    }),
    hostRoute('retried', flaky),
    hostRoute('once', flaky),
    hostRoute('nas', { rules: [{ backendRefs: [{ group: 'gateway.envoyproxy.io', kind: 'Backend', name: 'nas' }] }] }),
  ];
  const others = [
    ...service('app', app.port),
    ...service('helper', helper.port),
    ...service('check', check.port),
    tlsSecret('certificate', authority.server('public')),
    opaqueSecret('ca', { 'ca.crt': authority.ca }),
    opaqueSecret('users', { '.htpasswd': 'ada:{PLAIN}open-sesame' }),
    opaqueSecret('keys', { shop: 'key-of-shop' }),
    opaqueSecret('oidc', { 'client-id': 'id-of-shop\n', 'client-secret': 'secret-of-shop' }),
  ];

  const { code, out, err } = await runCommand(
    convertCommand,
    ['envoy-gateway', '-f', '-'],
    manifest(...policies, ...routing, ...others),
  );
  expect([code, err.match(/^error: .*?: \w+ \S+(?=:)/gm)?.map((line) => line.split(' ').at(-1))]).toEqual([
    1,
    ['default/incomplete', 'default/unseen'],
  ]);
  expect(out + err).not.toMatch(/open-sesame|-of-shop/);

  // As with `kubectl apply`, the printed objects replace those of the same name. The route `unseen` comes from a chart.
  const applied = new Map(
    [...routing, ...(loadAll(out) as Fields[])].map((one) => [
      `${String(one['kind'])} ${(one['metadata'] as { name: string }).name}`,
      one,
    ]),
  );
  const converted = manifest(...applied.values(), ...others);
  expect(await runCommand(validate, ['-f', '-'], `${converted}\n---\n${manifest(...policies)}`)).toMatchObject({
    code: 0,
  });
  await using world = await startWorld({
    flags: { 'trusted-peers': '127.0.0.0/8' },
    manifests: {
      'new.yaml': converted,
      'chart.yaml': manifest(hostRoute('unseen'), hostRoute('later')),
      'old.yaml': manifest(...policies),
    },
  });
  const ask = (host: string, target: string, ...fields: string[]) => world.ask(http, get(target, host, ...fields));

  const cases: [status: number, host: string, target: string, ...fields: string[]][] = [
    [401, 'plain', '/'],
    [200, 'plain', '/', ada],
    [401, 'later', '/'],
    [200, 'public', '/'],
    [401, 'merged', '/', 'X-Key: key-of-shop'],
    [400, 'merged', '/', ada],
    [200, 'merged', '/', ada, 'X-Key: key-of-shop'],
    [403, 'rules', '/admin/x'],
    [403, 'rules', '/%61dmin', 'X-Team: aXb'],
    [200, 'rules', '/admin', 'X-Team: ops'],
    [200, 'rules', '/administrator'],
    [401, 'token', '/', ada],
    [401, 'token', '/', await bearer({ iss: 'other', scope: 'read write' })],
    [403, 'token', '/', await bearer({ scope: 'read' })],
    [200, 'token', '/', await bearer({ scope: 'read write' })],
    [400, 'keys', '/', 'X-Key: guess'],
    [200, 'keys', '/', 'X-Key: key-of-shop'],
    [401, 'external', '/a?b'],
    [200, 'external', '/a?b', 'Cookie: id=ada'],
    [403, 'grpc', '/'],
    [200, 'grpc', '/', 'Cookie: id=ada'],
    [302, 'oidc', '/', ada],
    [403, 'split', '/admin', ada],
    [200, 'split', '/admin', ada, office],
    [401, 'split', '/', office],
    [503, 'incomplete', '/', ada],
    [503, 'unseen', '/', ada, office],
    [200, 'retried', '/', ada],
    [503, 'once', '/', ada],
    [200, 'once', '/', ada],
    [401, 'nas', '/'],
    [200, 'nas', '/', ada],
  ];
  for (const policiesExist of [true, false]) {
    if (!policiesExist) await world.remove('old.yaml');
    const seen = [];
    for (const [, ...request] of cases) seen.push([(await ask(...request)).status, ...request]);
    expect(seen).toEqual(cases);
  }

  const statuses = [];
  for (const [target, id] of ['a1', 'a1', 'a2', 'b1', 'b1'])
    statuses.push((await ask('limited', `/${target}`, ada, `X-Id: ${id}`)).status);
  for (const fields of [[ada], [office]]) statuses.push((await world.ask(inner, get('/', 'plain', ...fields))).status);
  expect(statuses).toEqual([200, 429, 200, 200, 200, 403, 200]);

  expect(seenBy(await ask('plain', '/', ada, 'X-User: root')).headers['x-user']).toBe('ada');
  expect(seenBy(await ask('external', '/a?b', 'Cookie: id=ada', 'X-User: root')).headers['x-user']).toBe('ada');
  expect(seenBy(await ask('keys', '/', 'X-Key: key-of-shop')).headers).not.toHaveProperty('x-key');
  expect((await ask('public', '/', 'Origin: https://a.shop.test')).headers.get('access-control-allow-origin')).toEqual([
    'https://a.shop.test',
  ]);
  const login = new URL((await ask('oidc', '/')).headers.get('location')?.[0] ?? '').searchParams;
  expect(Object.fromEntries(login)).toMatchObject({
    client_id: 'id-of-shop',
    scope: 'openid',
    redirect_uri: 'http://oidc/oauth2/callback',
  });

  const withTls = async (identity: Fields): Promise<number | undefined> => {
    const asked = getWithTls({
      host: '127.0.0.1',
      port: https,
      ca: authority.ca,
      agent: false,
      headers: { host: 'public' },
      ...identity,
    });
    const [response] = (await once(asked, 'response')) as [IncomingMessage];
    return response.resume().statusCode;
  };
  const { certificate: cert, key } = authority.client('ada');
  expect(await withTls({ cert, key })).toBe(200);
  await expect(withTls({})).rejects.toThrow(/certificate required|ECONNRESET|hang up/);
});
