// Two tenants have the same objects, servers and clients. Each test checks that state which the gateway keeps for one
// tenant does not reach the other: exhausted limits, a verified password, authenticated connections and a TLS session.

import { once } from 'node:events';
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { hashSync } from 'bcryptjs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { KeptConnection } from '#test/support/clients/answers.ts';
import { object, route } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { base64, inline } from '#test/support/fixtures/tls-manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

type Fields = Readonly<Record<string, unknown>>;

const authority = testAuthority('tenants');
const rest = new AsyncDisposableStack();
const passwords = { a: 'of-a', b: 'of-b' };
let world: World;
let port = 0;
let securePort = 0;

/** Responds with the connection's identity: its client certificate, and the user of an earlier login. */
async function startOrigin(): Promise<number> {
  const { certificate: cert, key } = authority.server('127.0.0.1');
  const tls = { cert, key, ca: authority.ca, requestCert: true, rejectUnauthorized: false };
  const origin = await startRawOrigin(
    (connection) => {
      let user = 'nobody';
      connection.onRequest((request) => {
        user = /^authorization: ntlm (\w+)\r$/im.exec(request)?.[1] ?? user;
        const subject = (connection.socket as TLSSocket).getPeerX509Certificate()?.subject ?? 'no certificate';
        connection.send(answer(`${subject} ${user}`));
      });
    },
    { tls },
  );
  rest.use(origin);
  return origin.port;
}

function objectsOf(tenant: keyof typeof passwords, origin: number): string {
  const mock = { name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200, body: tenant }] };
  const policy = { name: 'p', limitForPeriod: 2, limitRefreshPeriod: '1h', timeoutDuration: '0s' };
  const urls = [{ url: { prefix: '/' }, policyRef: 'p' }];
  const limiter = { name: 'limiter', kind: 'RateLimiter', policies: [policy], urls };
  const byClient = { ...limiter, policies: [{ ...policy, limitBy: { header: 'X-Client' } }] };
  const users = `ada:${hashSync(passwords[tenant], 4)}`;
  const { certificate, key } = authority.client(tenant);
  const mtls = {
    certBase64: base64(certificate),
    keyBase64: base64(key),
    rootCertBase64: base64(authority.ca),
  };
  const proxy = { name: 'proxy', kind: 'Proxy', mtls, pools: [{ servers: [{ url: `https://127.0.0.1:${origin}` }] }] };
  const pipelines: Readonly<Record<string, readonly Fields[]>> = {
    limited: [limiter, mock],
    'by-client': [byClient, mock],
    users: [{ name: 'users', kind: 'Validator', basicAuth: { users } }, mock],
    origin: [proxy],
  };
  const rules = [{ host: `${tenant}.test`, paths: Object.keys(pipelines).map((name) => route(`/${name}`, name)) }];
  const all = [
    object('HTTPServer', 'web', { address: '127.0.0.1', port, rules }),
    object('HTTPServer', 'secure', {
      ...inline(authority.server(`${tenant}.test`)),
      address: '127.0.0.1',
      port: securePort,
      rules: [{ host: `${tenant}.test`, paths: [route('/', 'mock')] }],
    }),
    object('Pipeline', 'mock', { filters: [mock] }),
    ...Object.entries(pipelines).map(([name, filters]) => object('Pipeline', name, { filters })),
  ];
  return all
    .map((one) => JSON.stringify({ ...one, metadata: { ...(one['metadata'] as Fields), namespace: tenant } }))
    .join('\n---\n');
}

beforeAll(async () => {
  port = await reservePort();
  securePort = await reservePort();
  const origin = await startOrigin();
  const manifests = { 'a.yaml': objectsOf('a', origin), 'b.yaml': objectsOf('b', origin) };
  world = rest.use(await startWorld({ manifests, threads: 2, operatorFlags: { tenancy: 'strict' } }));
});

afterAll(() => rest.disposeAsync());

function request(tenant: string, path: string, ...fields: readonly string[]): string {
  return [`GET ${path} HTTP/1.1`, `Host: ${tenant}.test`, ...fields, '', ''].join('\r\n');
}

it.each(['/limited', '/by-client'])(
  'a limit that one tenant has exhausted is untouched for the other: %s',
  async (path) => {
    const ask = async (tenant: string) => (await world.ask(port, request(tenant, path, 'X-Client: same'))).status;
    for (const tenant of ['a', 'b']) {
      expect([await ask(tenant), await ask(tenant), await ask(tenant)]).toEqual([200, 200, 429]);
    }
  },
);

it('a password that is valid for one tenant is invalid for the other, however often it was verified', async () => {
  const ask = async (tenant: string, password: string) => {
    const credentials = `Authorization: Basic ${base64(`ada:${password}`)}`;
    return (await world.ask(port, request(tenant, '/users', credentials))).status;
  };
  for (let round = 0; round < 4; round++) {
    expect([await ask('a', 'of-a'), await ask('b', 'of-a'), await ask('b', 'of-b'), await ask('a', 'of-b')]).toEqual([
      200, 401, 200, 401,
    ]);
  }
});

it("a connection with one tenant's certificate or login serves no other tenant", async () => {
  await using client = new KeptConnection(port);
  const ask = async (tenant: string, ...fields: readonly string[]) =>
    (await client.ask(request(tenant, '/origin', ...fields))).body;
  expect(await ask('a', 'Authorization: NTLM ada')).toBe('CN=a ada');
  expect(await ask('b')).toBe('CN=b nobody');
  expect(await ask('a')).toBe('CN=a ada');
  expect(await ask('b', 'Authorization: NTLM bob')).toBe('CN=b bob');
  await using other = new KeptConnection(port);
  for (const tenant of ['a', 'b', 'a']) {
    expect((await other.ask(request(tenant, '/origin'))).body).toBe(`CN=${tenant} nobody`);
  }
});

it("a TLS session from one tenant reaches the other tenant only by that tenant's server name", async () => {
  let session: Buffer | undefined;
  const ask = async (tenant: string, options: ConnectionOptions = {}): Promise<string> => {
    const servername = `${tenant}.test`;
    const socket = connect({ host: '127.0.0.1', port: securePort, ca: authority.ca, servername, ...options });
    socket.on('session', (given: Buffer) => (session = given));
    socket.write(request(tenant, '/', 'Connection: close'));
    let text = '';
    socket.on('data', (data: Buffer) => (text += data.toString()));
    await once(socket, 'end');
    socket.destroy();
    return text.slice(text.indexOf('\r\n\r\n') + 4);
  };
  expect(await ask('a')).toBe('a');
  expect(session).toBeDefined();
  expect(await ask('b', session === undefined ? {} : { session })).toBe('b');
});
