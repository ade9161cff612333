import { once } from 'node:events';
import { type ClientHttp2Session, connect } from 'node:http2';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { chainRoot, deepClient, namelessClient } from '#test/support/clients/client-chains.ts';
import { tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { nginxIngress, type NginxWorld, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { goodClient, revocationList, revokedClient, revokingCa } from '#test/support/fixtures/revoked.ts';
import { pair } from '#test/support/harness/tls-listener.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';

const [ours, theirs] = [testAuthority('ours'), testAuthority('theirs')];
const clients = {
  nobody: {},
  member: pair(ours.client('member')),
  admin: pair(ours.client('admin')),
  expired: pair(ours.client('member', -1)),
  stranger: pair(theirs.client('admin')),
  goodClient,
  revokedClient,
  deepClient,
  namelessClient,
};
let gateway: NginxWorld;

function secret(name: string, ca: string, more = {}, namespace = 'default') {
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace }, stringData: { 'ca.crt': ca, ...more } };
}

function verifying(host: string, keys: Record<string, string> = {}) {
  const all = Object.entries({ secret: 'default/ours', ...keys });
  return nginxIngress(host, Object.fromEntries(all.map(([key, value]) => [`auth-tls-${key}`, value])));
}

beforeAll(async () => {
  const certified = { spec: { tls: [{ hosts: ['open', 'named', 'listed'], secretName: 'server' }] } };
  const foreign = { host: 'on', paths: { '/foreign': 'app' }, namespace: 'other' };
  gateway = await startNginxWorld([
    tlsSecret('server', ours.server('open', 'named', 'listed')),
    secret('ours', ours.ca),
    secret('theirs', theirs.ca),
    secret('theirs', theirs.ca, {}, 'other'),
    secret('chain', chainRoot),
    secret('listed', revokingCa, { 'ca.crl': revocationList }),
    secret('bad-ca', 'text'),
    secret('bad-crl', ours.ca, { 'ca.crl': 'text' }),
    nginxIngress('open', {}, certified),
    verifying('on'),
    nginxIngress('on-2', { 'server-alias': 'alias' }, { host: 'on', paths: { '/sibling': 'other' } }),
    nginxIngress('on-3', { 'auth-tls-secret': 'theirs', 'temporal-redirect': 'https://in.test' }, foreign),
    ...['theirs', 'chain', 'listed', 'bad-ca', 'bad-crl', 'absent', 'changing'].map((name) =>
      verifying(name, { secret: name }),
    ),
    verifying('optional', { 'verify-client': 'optional' }),
    verifying('any', { 'verify-client': 'optional_no_ca', 'pass-certificate-to-upstream': 'true' }),
    verifying('off', { 'verify-client': 'off' }),
    verifying('typo', { 'verify-client': 'false' }),
    verifying('named', { 'match-cn': 'CN=(admin|root)$' }),
    verifying('bad-name', { 'match-cn': '*.a.test' }),
    verifying('page', { 'error-page': 'https://help.test/' }),
    verifying('deep', { secret: 'chain', 'verify-depth': '2' }),
    nginxIngress('ciphers', { 'ssl-ciphers': 'AES128-SHA:ECDHE-ECDSA-AES256-GCM-SHA384' }),
    nginxIngress('order', { 'ssl-prefer-server-ciphers': 'false' }),
  ]);
});
afterAll(() => gateway[Symbol.asyncDispose]());

async function ask(url: string, options: Omit<ConnectionOptions, 'port'>, ...fields: string[]) {
  const { host, pathname } = new URL(`https://${url}`);
  const send = get(pathname, host, 'Connection: close', ...fields);
  const answer = await askTls({ port: gateway.https, servername: host, send, ...options });
  const { headers = {} } = JSON.parse(/\{.*\}/s.exec(answer.text)?.[0] ?? '{}') as { headers?: Record<string, string> };
  const reported = Object.fromEntries(Object.entries(headers).filter(([name]) => name.startsWith('ssl')));
  return { ...answer, status: Number(answer.text.slice(9, 12)), reported };
}

function http2(servername: string, options: ConnectionOptions): ClientHttp2Session {
  return connect(`https://127.0.0.1:${gateway.https}`, { servername, rejectUnauthorized: false, ...options });
}

async function statusOn(session: ClientHttp2Session, host: string): Promise<unknown> {
  const [head] = (await once(session.request({ ':authority': host }).resume(), 'response')) as [
    Record<string, unknown>,
  ];
  return head[':status'];
}

describe.each(['TLSv1.2', 'TLSv1.3'] as const)('client certificates of a host with %s', (maxVersion) => {
  it.each<[string, Partial<Record<keyof typeof clients, number>>]>([
    ['open', { nobody: 200, stranger: 200 }],
    ['on', { member: 200, nobody: 400, stranger: 400, expired: 400 }],
    ['on/sibling', { member: 200, nobody: 400 }],
    ['on/foreign', { member: 503, stranger: 503, nobody: 400 }],
    ['alias', { member: 200, nobody: 400 }],
    ['optional', { member: 200, nobody: 200, stranger: 400 }],
    ['any', { stranger: 200, nobody: 200, expired: 400 }],
    ['off', { nobody: 200, stranger: 200 }],
    ['typo', { nobody: 400, member: 200 }],
    ['named', { admin: 200, member: 403, stranger: 400 }],
    ['page', { member: 200, nobody: 302, stranger: 302 }],
    ['listed', { goodClient: 200, revokedClient: 400 }],
    ['chain', { deepClient: 400, namelessClient: 200 }],
    ['deep', { deepClient: 200 }],
    ['absent', { member: 503, nobody: 503 }],
    ['bad-ca', { member: 503 }],
    ['bad-crl', { member: 503 }],
    ['bad-name', { member: 503 }],
  ])('%s answers %j', async (url, expected) => {
    const seen: Record<string, number> = {};
    for (const [name, client] of Object.entries(clients)) {
      if (name in expected) seen[name] = (await ask(url, { ...client, maxVersion })).status;
    }
    expect(seen).toEqual(expected);
  });

  it.each(['open', 'theirs'])('cannot be bypassed with a session from host %s (CVE-2025-23419)', async (host) => {
    const { session, status } = await ask(host, { ...clients.stranger, maxVersion });
    expect(status).toBe(200);
    const again = { maxVersion, ...(session === null ? {} : { session }) };
    expect(await ask('on', again)).toMatchObject({ status: 400, resumed: false });
    const sameName = await ask('on', { ...again, servername: host });
    expect(sameName.resumed).toBe(host === 'open');
    expect([400, 421]).toContain(sameName.status);
  });
});

describe('client certificates of a host', () => {
  it('cannot be bypassed with plain HTTP, another server name or no server name, even by trusted peers', async () => {
    expect(await gateway.outcome('on', '/', 'X-Forwarded-Proto: https', 'ssl-client-verify: SUCCESS')).toBe('400');
    expect((await ask('on', { ...clients.member, servername: '' })).status).toBe(400);
    expect((await ask('on', { ...clients.member, servername: 'unknown' })).status).toBe(421);
    expect((await ask('on', { ...clients.member, servername: 'ON.' })).status).toBe(200);
  });

  it('do not count for other hosts on the same HTTP/2 connection', async () => {
    const session = http2('theirs', clients.stranger);
    expect(await Promise.all(['theirs', 'on', 'open'].map((host) => statusOn(session, host)))).toEqual([200, 421, 421]);
    session.close();
  });

  it('are described to the backend in headers that clients cannot set', async () => {
    const forged = [
      'SSL-Client-Verify: SUCCESS',
      'ssl-client-subject-dn: CN=a',
      'ssl-client-cert: a',
      'ssl_client_verify: a',
    ];
    expect((await ask('optional', {}, ...forged)).reported).toEqual({ 'ssl-client-verify': 'NONE' });
    expect((await ask('off', clients.member, ...forged)).reported).toEqual({ 'ssl-client-verify': 'NONE' });
    expect((await ask('deep', deepClient, ...forged)).reported).toEqual({
      'ssl-client-verify': 'SUCCESS',
      'ssl-client-subject-dn': String.raw`CN=b\C3\BCro,O=Shop\, Inc.,C=DE`,
      'ssl-client-issuer-dn': 'CN=lower',
    });
    expect((await ask('any', clients.stranger)).reported).toMatchObject({
      'ssl-client-verify': 'FAILED:unable to verify the first certificate',
      'ssl-client-cert': encodeURIComponent(clients.stranger.cert),
    });
  });

  it('follow their Secret, and connections under the previous CA are closed', async () => {
    await gateway.world.write('ca.yaml', manifest(secret('changing', ours.ca)));
    const [session, bystander] = [http2('changing', clients.member), http2('on', clients.member)];
    expect([await statusOn(session, 'changing'), await statusOn(bystander, 'on')]).toEqual([200, 200]);
    const closed = once(session, 'close');
    await gateway.world.write('ca.yaml', manifest(secret('changing', theirs.ca)));
    await closed;
    expect(await statusOn(bystander, 'on')).toBe(200);
    bystander.close();
    expect((await ask('changing', clients.member)).status).toBe(400);
    expect((await ask('changing', clients.stranger)).status).toBe(200);
    await gateway.world.remove('ca.yaml');
    expect((await ask('changing', clients.stranger)).status).toBe(503);
  });
});

describe('cipher suites of a host', () => {
  it.each([
    ['open', [256, 128], 128],
    ['order', [256, 128], 256],
    ['ciphers', [128, 256], 256],
  ])('host %s is offered AES %j and chooses %i bits', async (servername, offered, chosen) => {
    const ciphers = offered.map((bits) => `ECDHE-ECDSA-AES${bits}-GCM-SHA${bits + 128}`).join(':');
    const to = { host: '127.0.0.1', port: gateway.https, rejectUnauthorized: false };
    const socket = connectTls({ ...to, servername, ciphers, maxVersion: 'TLSv1.2' });
    await once(socket, 'secureConnect');
    expect(socket.getCipher().name).toContain(`AES${chosen}`);
    socket.destroy();
  });
});
