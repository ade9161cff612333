// Gateways with the policies of Envoy Gateway, and the requests that both proxies get for them.

import { createHash } from 'node:crypto';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';

/** The `spec` of a policy, without its targets. */
// oxlint-disable-next-line typescript/no-explicit-any -- config.ts reads only the fields that these sites use
export type Spec = Readonly<Record<string, any>>;

export interface Policies {
  readonly security?: Spec;
  readonly traffic?: Spec;
}

/** An HTTPRoute with one rule. */
export interface Route extends Policies {
  readonly prefix: string;
  /** Replaces `prefix`. */
  readonly regexp?: string;
  /** The `spec` of the rule's HTTPRouteFilter. */
  readonly filter?: Spec;
  readonly method?: string;
  /** The rule only matches if this header is `true`. */
  readonly header?: string;
  /** Replaces the prefix. */
  readonly rewrite?: string;
  /** The rule's own CORS filter. */
  readonly cors?: Spec;
  readonly service?: 'app' | 'other';
  readonly namespace?: string;
}

/** A Gateway with one listener. */
export interface Site extends Policies {
  readonly host: string;
  readonly client?: Spec;
  readonly listener?: Policies & { readonly client?: Spec };
  /** The most specific first. */
  readonly routes: readonly Route[];
  /** As in ../nginx/sites.ts. `:proxy` sends a PROXY header for that client, and `:body` also compares the content. */
  readonly requests: readonly string[];
}

export const users = `ada:{SHA}${createHash('sha1').update('secret').digest('base64')}`;
export const apiKey = 'key-of-shop';

const { publicKey, privateKey } = await generateKeyPair('ES256');
const inline = JSON.stringify({ keys: [await exportJWK(publicKey)] });
const jwt = { providers: [{ name: 'idp', issuer: 'idp', localJWKS: { type: 'Inline', inline } }] };

async function bearer(claims: Spec): Promise<string> {
  const token = await new SignJWT({ iss: 'idp', ...claims }).setProtectedHeader({ alg: 'ES256' }).sign(privateKey);
  return `/ | Claims: ${JSON.stringify(claims)} | Authorization: Bearer ${token}`;
}

const ada = `Authorization: Basic ${btoa('ada:secret')}`;
const basicAuth = { users: { name: 'users' }, forwardUsernameHeader: 'X-User' };
const byHttp = {
  headersToExtAuth: ['x-envoy-external-address', 'x-envoy-internal', 'x-forwarded-client-cert', 'login'],
  http: { backendRefs: [{ name: 'http-auth', port: 80 }], headersToBackend: ['x-user', 'x-asked'] },
};
const byGrpc = { grpc: { backendRefs: [{ name: 'grpc-auth', port: 80 }] } };
const cors = (origin: string): Spec => ({ allowOrigins: [origin], allowMethods: ['PUT'], maxAge: '60s' });
const ruleCors = { allowOrigins: ['https://b.test'], allowMethods: ['PUT'], maxAge: 60 };
const onlyAda = { rules: [{ action: 'Allow', principal: { headers: [{ name: 'x-user', values: ['ada'] }] } }] };
const root: Route = { prefix: '/' };

const spellings = String.raw`/api/items /api/admin /api/%61dmin /api//admin //api/admin /api/./admin /api/x/../admin
  /api/%2e/admin /api/x/%2E%2e/admin /api/x/..;/admin /api/.;x/admin /api\admin /api%2Fadmin /api%5cadmin /api/%2561dmin
  /api/admin;x /api/admin/ /api/Admin /api/admin/../items /api/a//../items /%61pi/%69tems?%61=//../ /api/a%20b%3f%c3%a9
  /api/{a}|^ /api/%7e%2d%5f /api/a%00 /api/%%36%31dmin /api/a%zz /api/x/%2e%2e;/admin /../api/items /api/items/. /api//`.split(
  /\s+/,
);

const forged = [
  ...`decorator-operation downstream-service-cluster downstream-service-node expected-rq-timeout-ms external-address
    force-trace internal ip-tags max-retries original-path original-url original-host retriable-header-names
    retriable-status-codes retry-grpc-on retry-on hedge-on-per-try-timeout upstream-alt-stat-name
    upstream-rq-per-try-timeout-ms upstream-rq-timeout-alt-response upstream-rq-timeout-ms unknown`
    .split(/\s+/)
    .map((name) => `X-Envoy-${name}`),
  ...'X-Forwarded-Client-Cert X-Forwarded-For X-Forwarded-Proto X-Request-Id X-User X_User X_Envoy_Internal'.split(' '),
].map((name) => `/api/items | ${name}: 10.0.0.1`);

const preflights = (...paths: string[]): string[] =>
  paths.flatMap((path) =>
    ['a', 'b'].flatMap((site) => [
      `OPTIONS ${path} | Origin: https://${site}.test | Access-Control-Request-Method: PUT`,
      `PUT ${path} | Origin: https://${site}.test`,
      `PUT ${path} | Origin: https://${site}.test | ${ada}`,
    ]),
  );
const thrice = (...requests: string[]): string[] => requests.flatMap((one) => [one, one, one]);
const logins = ['/api/items | Login: ada | Authorization: secret', '/api/items | Login: none'];
const early = {
  remove: ['x-internal', 'x-forwarded-for', 'x-both'],
  set: ['x-zone', 'x-both'].map((name) => ({ name, value: 'true' })),
};
const forEarly = [
  '/',
  '/ | X-Internal: true',
  '/ | X-Zone: false',
  '/zone',
  '/ | X-Envoy-Internal: true',
  '/ | X-Forwarded-For: 10.0.0.1',
];
const earlyRoutes: Route[] = [
  { prefix: '/zone', header: 'x-zone', service: 'other' },
  { ...root, header: 'x-internal', service: 'other' },
  { ...root, header: 'x-envoy-internal', service: 'other' },
  root,
];

const onlyOffice = {
  authorization: { rules: [{ action: 'Allow', principal: { clientCIDRs: ['192.0.2.7/32', '2001:db8::7/128'] } }] },
};
const officeRoutes: Route[] = [
  { prefix: '/office', security: onlyOffice },
  {
    prefix: '/peer',
    security: { authorization: { rules: [{ action: 'Allow', principal: { clientCIDRs: ['127.0.0.1/32'] } }] } },
  },
];
const toBoth = (...fields: string[]): string[] =>
  ['/office', '/peer'].flatMap((path) => [path, ...fields.map((field) => `${path} | ${field}`)]);
const chains = [
  '192.0.2.7',
  '192.0.2.7, 198.51.100.1',
  '198.51.100.1,192.0.2.7',
  '10.0.0.1, 192.0.2.7, 198.51.100.1',
  '2001:db8::7',
  'unknown, unknown',
];
const replacing = (pattern: string, substitution: string): Spec => ({
  urlRewrite: { path: { type: 'ReplaceRegexMatch', replaceRegexMatch: { pattern, substitution } } },
});
const hourly = (requests: number, name?: string): Spec => ({
  limit: { requests, unit: 'Hour' },
  clientSelectors: name && [{ headers: [{ name, type: 'Distinct' }] }],
});
const twoForEachUser = { rateLimit: { local: { rules: [hourly(2, 'x-user')] } } };

export const sites: readonly Site[] = [
  ...[1, 2].map((numTrustedHops) => ({
    host: `hops-${numTrustedHops}`,
    client: { clientIPDetection: { xForwardedFor: { numTrustedHops } } },
    routes: officeRoutes,
    requests: toBoth(
      ...chains.map((chain) => `X-Forwarded-For: ${chain}`),
      'X-Forwarded-Proto: https',
      'X-Forwarded-Client-Cert: By=me',
      'X-Request-Id: mine',
    ),
  })),
  {
    host: 'optional-proxy',
    client: { proxyProtocol: { optional: true } },
    routes: officeRoutes,
    requests: [
      ...toBoth(':proxy: 192.0.2.7', ':proxy: 198.51.100.1'),
      'PROPFIND /peer',
      'PUT /peer',
      '/office | X-Forwarded-For: 192.0.2.7',
    ],
  },
  {
    host: 'required-proxy',
    client: { proxyProtocol: {} },
    routes: officeRoutes,
    requests: ['/office | :proxy: 192.0.2.7', '/peer | :proxy: 192.0.2.7'],
  },
  {
    host: 'direct',
    routes: [
      { prefix: '/robots.txt', filter: { directResponse: { body: { inline: 'Disallow: /*.pdf$\n100%%' } } } },
      {
        prefix: '/gone',
        filter: {
          directResponse: {
            statusCode: 410,
            contentType: 'application/json',
            body: { inline: '{}' },
            header: { set: [{ name: 'x-why', value: 'old' }] },
          },
        },
      },
      { prefix: '/metrics', filter: { directResponse: { statusCode: 403 } } },
      { prefix: '/login', filter: { directResponse: {} }, security: { basicAuth } },
      root,
    ],
    requests: [
      '/login',
      ...['/robots.txt', 'POST /gone', '/metrics', '//%6detrics', `/login | ${ada}`].map(
        (one) => `${one} | :body: yes`,
      ),
    ],
  },
  {
    host: 'replaced',
    routes: [
      { prefix: '/swap', filter: replacing('^/swap/([^/]+)(/.*)$', String.raw`\2/\1x`) },
      { prefix: '/all', filter: replacing('o+', String.raw`-\0-`), security: { extAuth: byGrpc } },
      { prefix: '/header', filter: { urlRewrite: { hostname: { type: 'Header', header: 'x-to' } } } },
      {
        prefix: '/tenant',
        filter: {
          urlRewrite: {
            ...replacing('^/tenant/[a-z]+', '')['urlRewrite'],
            hostname: {
              type: 'PathRegex',
              pathRegex: { pattern: '^/tenant/([a-z]+)/.*', substitution: String.raw`\1.test` },
            },
          },
        },
      },
    ],
    requests: [
      '/swap/a/b/c?q=/a',
      '/swap/a%20b/%c3%a9%3f',
      '/swap/a',
      '/all/foo/box?o',
      '/header',
      '/header | X-To: a.test',
      '/tenant/shop/a?b',
    ],
  },
  {
    host: 'expressions',
    routes: [
      { ...root, regexp: '/api/v[0-9]+/admin/.*', security: onlyOffice },
      { ...root, regexp: '/api/.*', method: 'GET' },
    ],
    requests: ['/api/v1/admin/users', '/api/v1/items'],
  },
  {
    host: 'limit-by-default',
    routes: [
      { ...root, traffic: { rateLimit: { local: { rules: [hourly(2), hourly(3, 'x-team'), hourly(1, 'x-user')] } } } },
    ],
    requests: thrice('/ | X-User: ada | X-Team: a', '/ | X-Team: a', '/ | X-Team: b', '/'),
  },
  {
    host: 'claims',
    security: {
      jwt,
      authorization: {
        rules: [
          { action: 'Allow', principal: { jwt: { provider: 'idp', claims: [{ name: 'role', values: ['admin'] }] } } },
        ],
      },
    },
    routes: [root],
    requests: [
      '/',
      ...(await Promise.all([{}, { role: 'admin' }, { role: 'guest' }, { role: 'admin', exp: 1 }].map(bearer))),
    ],
  },
  {
    host: 'no-hops',
    client: { clientIPDetection: { xForwardedFor: { numTrustedHops: 0 } } },
    routes: officeRoutes,
    requests: ['/office | X-Forwarded-For: 192.0.2.7'],
  },
  {
    host: 'defaults',
    routes: [root],
    requests: [
      'TRACE /',
      '/ | Connection: upgrade | Upgrade: spdy/3.1',
      '/ | X-Real-Ip: forged',
      '/ | X-Forwarded-Host: forged',
      '/ | Forwarded: host=forged',
      '/ | Accept-Encoding: gzip | Reply-Server: app',
      'POST / | :bytes: 5000000',
    ],
  },
  { host: 'plain', routes: [root], requests: [...spellings, ...forged] },
  { host: 'http-auth', security: { extAuth: byHttp }, routes: [root], requests: [...spellings, ...forged, ...logins] },
  {
    host: 'grpc-auth',
    routes: [{ ...root, security: { extAuth: byGrpc } }],
    requests: [...spellings, ...forged, ...logins, '/ | X-If-Absent: mine | X-If-Present: mine | X-Added: mine'],
  },
  {
    host: 'rewritten',
    routes: [{ prefix: '/api', rewrite: '/v1', security: { extAuth: byGrpc } }],
    requests: spellings,
  },
  { host: 'split', routes: [{ prefix: '/api/admin', security: { basicAuth } }, root], requests: spellings },
  {
    host: 'path-rule',
    security: {
      authorization: {
        defaultAction: 'Allow',
        rules: [{ action: 'Deny', operation: { path: { value: '/api/admin' } } }],
      },
    },
    routes: [root],
    requests: spellings,
  },
  ...['KeepUnchanged', 'RejectRequest', 'UnescapeAndForward'].map((action) => ({
    host: action.toLowerCase(),
    client: {
      path: { escapedSlashesAction: action, disableMergeSlashes: true },
      headers: { withUnderscoresAction: action === 'KeepUnchanged' ? 'Allow' : 'DropHeader' },
    },
    routes: [root],
    requests: ['/a%2Fb', '/a%5Cb', '/a//%62', '/ | A_B: c'],
  })),
  { host: 'early', client: { headers: { earlyRequestHeaders: early } }, routes: earlyRoutes, requests: forEarly },
  {
    host: 'early-on-listener',
    client: { headers: { earlyRequestHeaders: { set: [{ name: 'x-internal', value: 'true' }] } } },
    listener: { client: { headers: { earlyRequestHeaders: early } } },
    routes: earlyRoutes,
    requests: forEarly,
  },
  {
    host: 'limit-after-login',
    traffic: twoForEachUser,
    routes: [{ prefix: '/open' }, { ...root, security: { extAuth: byHttp } }],
    requests: thrice(
      '/ | Login: none | X-User: ada',
      '/ | Login: ada',
      '/ | Login: bob | X-User: ada',
      '/open | X-User: eve',
    ),
  },
  {
    host: 'limit-in-other-namespace',
    traffic: twoForEachUser,
    routes: [{ ...root, namespace: 'shop', security: { basicAuth } }],
    requests: thrice('/', `/ | ${ada}`),
  },
  {
    host: 'limit-after-listener',
    traffic: twoForEachUser,
    listener: { security: { basicAuth } },
    routes: [root],
    requests: thrice('/', `/ | ${ada}`),
  },
  {
    host: 'merged',
    security: { basicAuth: { users: basicAuth.users }, authorization: onlyAda },
    routes: [
      {
        ...root,
        security: { mergeType: 'StrategicMerge', extAuth: { ...byHttp, headersToExtAuth: ['login', 'keep'] } },
      },
    ],
    requests: ['Login: ada', 'Login: bob', 'Login: bob | X-User: ada', 'Login: none'].flatMap((one) => [
      `/ | Keep: 1 | ${one}`,
      `/ | Keep: 1 | ${one} | ${ada}`,
    ]),
  },
  {
    host: 'cors',
    security: { basicAuth, cors: cors('https://a.test') },
    routes: [
      { prefix: '/filter', cors: ruleCors, namespace: 'shop' },
      { prefix: '/put', method: 'PUT', cors: ruleCors },
      { prefix: '/own', security: { cors: cors('https://b.test') } },
      { prefix: '/merged', security: { mergeType: 'StrategicMerge', cors: cors('https://b.test') } },
      root,
    ],
    requests: preflights('/', '/filter', '/put', '/own', '/merged'),
  },
  {
    host: 'scopes',
    security: {
      jwt,
      authorization: {
        rules: [{ action: 'Allow', principal: { jwt: { provider: 'idp', scopes: ['read', 'write'] } } }],
      },
    },
    routes: [root],
    requests: [
      '/',
      ...(await Promise.all(
        [
          {},
          { scope: 'read write' },
          { scope: 'read' },
          { scp: 'write read' },
          { scp: ['read', 'write'] },
          { scp: ['read write'] },
          { scope: 'read', scp: 'write' },
          { scope: 'reader writer' },
          { scope: 'read write', iss: 'other' },
          { scope: 'read write', exp: 1 },
        ].map(bearer),
      )),
    ],
  },
  {
    host: 'keys',
    security: {
      apiKeyAuth: { credentialRefs: [{ name: 'keys' }], extractFrom: [{ headers: ['x-key'] }], sanitize: true },
    },
    routes: [root],
    requests: ['/', '/ | X-Key: guess', `/ | X-Key: ${apiKey}`],
  },
  {
    host: 'addresses',
    security: { authorization: { rules: [{ action: 'Allow', principal: { clientCIDRs: ['127.0.0.2/32'] } }] } },
    routes: [root],
    requests: [
      '/',
      '/ | :from: 127.0.0.2',
      '/ | X-Forwarded-For: 127.0.0.2',
      '/ | X-Envoy-External-Address: 127.0.0.2',
    ],
  },
];
