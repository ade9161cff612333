// The Ingresses of eight popular charts, written for ingress-nginx. The backends are stand-ins, not the applications:
// the tests send what the clients of each application send, and check what passes the gateway in both directions.

import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { credentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { WebSocket } from 'ws';
import { chartFolder } from '#test/support/kubernetes/chart.ts';
import { askAt, command, proxyAddress, TestSpace, untilReplaced } from '#test/support/kubernetes/cluster.ts';
import { EchoClient } from '#test/support/servers/grpc-echo.ts';
import { tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { until } from '#test/support/until.ts';
import { backends } from './popular-charts/backends.ts';
import { challenge, challenged, ingresses, solvers } from './popular-charts/ingresses.ts';
import { loginCookies, ports, type Seen } from './popular-charts/stand-in.ts';

const [ofGateway, ofBackend] = [testAuthority('gateway'), testAuthority('backend')];
const hosts = ingresses.map(({ metadata }) => `${(metadata as { name: string }).name}.test`);
const users = { auth: `admin:{SHA}${createHash('sha1').update('secret').digest('base64')}\n` };
const upload = randomBytes(24 * 1024 * 1024);
const digest = createHash('sha256').update(upload).digest('hex');
const chunked = { 'transfer-encoding': 'chunked' };

let space: TestSpace;
let address: string;

beforeAll(async () => {
  space = await TestSpace.create();
  await space.apply([
    ...backends(inject('cluster').image, ofBackend.server('argocd-passthrough.test')),
    tlsSecret('tls', ofGateway.server(...hosts)),
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'basic-auth' }, stringData: users },
    ...ingresses,
    ...solvers,
  ]);
  await space.kubectl('rollout', 'status', 'deployment/stand-in', '--timeout=60s');
  const values = String.raw`nginxClass.enabled=true,nginxClass.name=nginx\,gitlab-nginx,nginxClass.publish=true,nginxSnippets=true`;
  await changeRelease('upgrade', 'easegress', chartFolder, '--reuse-values', '--set', values);
  address = await proxyAddress();
  const published = async (): Promise<boolean> => {
    const reported = await space.kubectl(
      'get',
      'ingress',
      '-o',
      'jsonpath={.items[*].status.loadBalancer.ingress[0].ip}',
    );
    return reported.split(' ').length === ingresses.length + solvers.length;
  };
  await until('all Ingresses have an address', published, 60);
  await until('both proxies serve them', async () => {
    const answers = await Promise.all(Array.from({ length: 20 }, () => askAt(address, 'harbor.test')));
    return answers.every(({ status }) => status === 308);
  });
});

afterAll(async () => {
  await space.leave();
  await changeRelease(
    'upgrade',
    'easegress',
    chartFolder,
    '--reuse-values',
    '--set',
    'nginxClass.enabled=false,nginxClass.publish=false,nginxSnippets=false',
  );
});

function changeRelease(...line: string[]): Promise<void> {
  const { namespace } = inject('cluster');
  const helm = (): Promise<string> => command('helm', [...line, '--wait', '--namespace', namespace]);
  return untilReplaced(namespace, 'app.kubernetes.io/component=operator', helm);
}

interface Sent {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  readonly ca?: string;
}

/** Over HTTPS, on a new connection, so that requests reach both proxies. */
async function ask(name: string, path: string, { body, headers, ...rest }: Sent = {}) {
  const target = { host: address, port: 443, path, headers: { host: `${name}.test`, ...headers } };
  const sent = request({ ...target, ca: ofGateway.ca, agent: false, maxHeaderSize: 65_536, ...rest }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const content = await text(response);
  const seen = response.statusCode === 200 ? (JSON.parse(content) as Seen) : undefined;
  return { status: response.statusCode, headers: response.headers, seen };
}

async function overWebSocket(name: string, path: string): Promise<string> {
  const options = { servername: `${name}.test`, ca: ofGateway.ca, headers: { host: `${name}.test` } };
  const socket = new WebSocket(`wss://${address}${path}`, options);
  await once(socket, 'open');
  socket.send('hello');
  const [message] = (await once(socket, 'message')) as [Buffer];
  socket.terminate();
  return message.toString();
}

describe('Ingresses of popular charts, with stand-ins as backends', () => {
  it.each([
    ['harbor', '/v2/', ports.main],
    ['harbor', '/service/token?scope=repository%3Alibrary%2Fapp%3Apull', ports.main],
    ['harbor', '/api/v2.0/projects/library/repositories/team%252Fapp', ports.main],
    ['harbor', '/harbor/projects', ports.second],
    ['gitlab', '/api/v4/projects/group%2Fapp/repository/files/src%2F%2Eenv/raw?ref=main', ports.main],
    ['gitlab', '/api/v4/packages/npm/@scope%2fname', ports.main],
    ['kas', '/k8s-proxy/api/v1/pods', ports.second],
    ['keycloak', '/auth/realms/main/.well-known/openid-configuration', ports.main],
    ['argocd', '/api/v1/repositories/https%3A%2F%2Fgit.test%2Fapp.git', ports.main],
    ['argocd-https', '/applications', ports.tls],
    ['nextcloud', '/remote.php/dav/files/me/100%25%20caf%C3%A9%3F%23;a+b.txt', ports.main],
  ])('%s passes %s on unchanged', async (name, url, port) => {
    const headers = { host: `${name}.test`, 'x-forwarded-host': `${name}.test`, 'x-forwarded-proto': 'https' };
    expect(await ask(name, url)).toMatchObject({ status: 200, seen: { url, port, headers } });
  });

  it.each([
    ['harbor', 'PATCH', '/v2/library/app/blobs/uploads/1', chunked],
    ['registry', 'PUT', '/v2/group/app/blobs/uploads/1', {}],
    ['gitlab', 'POST', '/group/app.git/git-receive-pack', chunked],
    ['nextcloud', 'PUT', '/remote.php/dav/files/me/film.mp4', { expect: '100-continue' }],
  ])('%s accepts a large %s to %s', async (name, method, path, headers) => {
    expect(await ask(name, path, { method, headers, body: upload })).toMatchObject({ status: 200, seen: { digest } });
  });

  it.each([
    ['gitlab', '/-/cable', '/-/cable'],
    ['kas', '/', '/'],
    ['grafana', '/grafana/api/live/ws', '/api/live/ws'],
    ['argocd', '/terminal?pod=a', '/terminal?pod=a'],
  ])('%s has a WebSocket at %s', async (name, path, seen) => {
    expect(await overWebSocket(name, path)).toBe(`${ports.main} ${seen}`);
  });

  it.each([
    ['grafana', '/grafana', '/'],
    ['grafana', '/grafana/d/abc/caf%C3%A9?from=now-1h', '/d/abc/caf%C3%A9?from=now-1h'],
    ['nextcloud', '/.well-known/webfinger?resource=a', '/index.php/.well-known/webfinger?resource=a'],
    ['nextcloud', '/.well-known/host-meta', '/public.php?service=host-meta'],
  ])('%s rewrites %s', async (name, path, url) => {
    expect(await ask(name, path)).toMatchObject({ status: 200, seen: { url } });
  });

  it.each([
    ['keycloak', '/auth/admin/master/console/', 403],
    ['keycloak', '/auth/%61dmin/', 403],
    ['keycloak', '/auth/realms/main/METRICS', 403],
    ['nextcloud', '/config/config.php', 403],
    ['nextcloud', '/occ', 403],
    ['prometheus', '/api/v1/query', 401],
    ['grafana', '/login', 404],
  ])('%s refuses %s', async (name, path, status) => {
    expect((await ask(name, path)).status).toBe(status);
  });

  it.each(['harbor', 'gitlab', 'argocd', 'argocd-passthrough'])('%s redirects to HTTPS', async (name) => {
    const { status, headers } = await askAt(address, `${name}.test`, '/a?b');
    expect([status, headers.get('location')]).toEqual([308, [`https://${name}.test/a?b`]]);
  });

  it.each([
    ['keycloak', '/auth/realms/main/login-actions/authenticate'],
    ['nextcloud', '/authenticate'],
  ])('%s keeps a login with large cookies on one Pod', async (name, path) => {
    const login = await ask(name, path, { method: 'POST' });
    expect(login.headers['set-cookie']).toEqual(expect.arrayContaining(loginCookies));
    const headers = { cookie: (login.headers['set-cookie'] ?? []).map((line) => line.split(';')[0]).join('; ') };
    for (let round = 0; round < 12; round++)
      expect(await ask(name, path, { headers })).toMatchObject({
        status: 200,
        seen: { pod: login.seen?.pod, headers },
      });
  });

  it.each([
    ['grpc.argocd', ofGateway],
    ['argocd-passthrough', ofBackend],
  ])('%s carries gRPC', async (name, { ca }) => {
    const names = { 'grpc.ssl_target_name_override': `${name}.test`, 'grpc.default_authority': `${name}.test` };
    const client = new EchoClient(`${address}:443`, credentials.createSsl(Buffer.from(ca)), names);
    expect(await client.unary('sync').finally(() => client.close())).toMatchObject({ code: 0, messages: ['sync'] });
  });

  it('argocd-passthrough serves pages with the certificate of the backend', async () => {
    expect((await ask('argocd-passthrough', '/', { ca: ofBackend.ca })).seen?.port).toBe(ports.tls);
  });

  it('prometheus admits only the right password', async () => {
    const login = (password: string) =>
      ask('prometheus', '/graph', { headers: { authorization: `Basic ${btoa(`admin:${password}`)}` } });
    expect((await login('secret')).status).toBe(200);
    expect((await login('wrong')).headers['www-authenticate']).toContain('Basic realm="Authentication Required"');
  });

  it('nextcloud redirects calendar clients to WebDAV, and hides X-Powered-By', async () => {
    const found = await ask('nextcloud', '/.well-known/caldav', { method: 'PROPFIND' });
    expect([found.status, found.headers.location]).toEqual([301, 'https://nextcloud.test/remote.php/dav']);
    for (const method of ['PROPFIND', 'MKCOL', 'MOVE', 'REPORT', 'SEARCH']) {
      const { seen, headers } = await ask('nextcloud', '/remote.php/dav', { method });
      expect([seen?.method, headers['x-powered-by']]).toEqual([method, undefined]);
    }
  });

  it.each(challenged)('cert-manager answers challenges for %s over plain HTTP', async (name) => {
    for (const url of [challenge, `${challenge}-old`]) {
      const { status, body } = await askAt(address, `${name}.test`, url);
      expect(status).toBe(200);
      expect(JSON.parse(body)).toMatchObject({ url, port: ports.second });
    }
  });
});
