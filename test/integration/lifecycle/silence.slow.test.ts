// Everything that our processes wait for goes silent, all at once. Requests that need it must end, other routes must serve,
// changes must apply, health checks must answer, and SIGTERM must end the process. Add a row for each new dependency.
//
// Every process also writes to a full pipe that nobody reads, and has a DNS server that only answers for `healthy.test`.

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { closeSync, constants, mkdirSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { request } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { responseTo } from '#proxy/common/process/outbound.ts';
import { cli } from '#test/support/command.ts';
import { manifest, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { gatewayWith, streamRoute, streamService } from '#test/support/fixtures/stream-manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { reservePort } from '#test/support/ports.ts';
import { startDeafPort } from '#test/support/servers/deaf-port.ts';
import { startMuteServer } from '#test/support/servers/mute-server.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { until } from '#test/support/until.ts';

type Fields = Readonly<Record<string, unknown>>;

/**
 * Configuration that makes the gateway depend on an unresponsive server. Each filter gets a route whose requests must
 * fail.
 */
interface Use {
  readonly filter?: Fields;
  readonly authorization?: string;
  readonly objects?: readonly Fields[];
  readonly flags?: readonly string[];
}

const ports = {
  http: await reservePort(),
  tcp: await reservePort(),
  mqtt: await reservePort(),
  https: await reservePort(),
  mixed: await reservePort(),
  udp: await reservePort(),
};
const bearer = `Bearer ${btoa('{"alg":"RS256"}')}.e30.AAAA`;
const pool = (url: string, more: Fields = {}): Use => ({
  filter: { kind: 'Proxy', pools: [{ servers: [{ url }], timeout: '1s', ...more }] },
});
const registry = (type: string, endpoint: string): Use => ({
  objects: [object('ServiceRegistry', type, { type, endpoints: [endpoint] })],
  filter: { kind: 'Proxy', pools: [{ serviceRegistry: type, serviceName: 'orders' }] },
});

const dependencies: Readonly<Record<string, (at: string, port: number) => Use>> = {
  'http-server': (at) => pool(`http://${at}`),
  'tls-server': (at) => pool(`https://${at}`),
  'http2-server': (at) => pool(`h2c://${at}`),
  'checked-server': (at) => pool(`http://${at}`, { healthCheck: { uri: '/', interval: '2s' } }),
  'remote-filter': (at) => ({ filter: { kind: 'RemoteFilter', url: `http://${at}`, timeout: '2s' } }),
  'auth-service': (at) => ({ filter: { kind: 'ForwardAuth', url: `http://${at}` } }),
  'oidc-provider': (at) => ({
    filter: {
      kind: 'OIDCAdaptor',
      clientId: 'shop',
      clientSecret: 'k3J9'.repeat(8),
      discovery: `http://${at}/.well-known/openid-configuration`,
      redirectURI: `http://127.0.0.1:${ports.http}/oidc-provider/callback`,
    },
  }),
  'key-set': (at) => ({
    filter: { kind: 'Validator', jwt: { jwksUrl: `http://${at}`, audiences: ['shop'] } },
    authorization: bearer,
  }),
  'token-introspection': (at) => ({
    filter: { kind: 'Validator', oauth2: { tokenIntrospect: { endPoint: `http://${at}` } } },
    authorization: bearer,
  }),
  ldap: (_, port) => ({
    filter: { kind: 'Validator', basicAuth: { mode: 'LDAP', ldap: { host: '127.0.0.1', port, baseDN: 'dc=test' } } },
    authorization: `Basic ${btoa('ada:secret')}`,
  }),
  kafka: (at) => ({ filter: { kind: 'Kafka', backend: [at], topic: { default: 'orders' }, sync: true } }),
  'model-provider': (at) => ({
    objects: [
      object('AIGatewayController', 'models', {
        providers: [{ name: 'local', providerType: 'openai', baseURL: `http://${at}`, timeout: '2s' }],
      }),
    ],
    filter: { kind: 'AIGatewayProxy', providerName: 'local' },
  }),
  'wasm-download': (at) => ({ filter: { kind: 'WasmHost', code: `http://${at}/a.wasm`, digest: 'a'.repeat(64) } }),
  'server-of-a-function': (at) => ({
    objects: [
      object('FunctionSpec', 'calls', {
        runtime: 'inline',
        timeout: '10s',
        source: { inline: `export default () => fetch('http://${at}');` },
      }),
    ],
    filter: { kind: 'Function', function: 'calls' },
  }),
  'trace-collector': (at) => ({ flags: ['--tracing-endpoint', `http://${at}`, '--tracing-protocol', 'grpc'] }),
  'log-collector': (at) => ({ flags: ['--access-log-otlp', `http://${at}`] }),
  redis: (address) => ({
    objects: [
      object('MQTTProxy', 'devices', {
        port: ports.mqtt,
        anonymous: true,
        brokerMode: true,
        store: { redis: { address } },
      }),
    ],
  }),
  consul: (at) => registry('consul', `http://${at}`),
  eureka: (at) => registry('eureka', `http://${at}`),
  nacos: (at) => registry('nacos', `http://${at}`),
  etcd: (at) => registry('etcd', `http://${at}`),
  zookeeper: (at) => registry('zookeeper', at),
  'certificate-authority': (at) => ({
    objects: [
      server('secure', ports.https, [route('/', 'healthy')], { https: true, autoCert: true }),
      object('AutoCertManager', 'ca', {
        email: 'admin@shop.test',
        directoryURL: `https://${at}`,
        domains: [{ name: 'shop.test' }],
      }),
    ],
  }),
};

const toOperator = (at: string): string[] => [
  '--operator',
  at,
  '--ca-file',
  'ca',
  '--token-file',
  'token',
  ...quickEnd,
];
const quickEnd = ['--grace', '0s', '--deadline', '1s'];

const processes: Readonly<Record<string, (at: string, port: number) => string[]>> = {
  'a proxy whose operator': (at) => ['proxy', ...toOperator(at), '--threads', '0'],
  'a runner whose operator': (at) => ['runner', ...toOperator(at), '--listen', '127.0.0.1:0'],
  'a sidecar whose operator': (at, port) => [
    ...`sidecar --service shop --port ${port} --incoming 127.0.0.1:0 --outgoing 127.0.0.1:0`.split(' '),
    ...toOperator(at),
  ],
  'an operator whose API server': (at) => {
    const clusters = [{ name: 'a', cluster: { server: `https://${at}` } }];
    const contexts = [{ name: 'a', context: { cluster: 'a', user: 'a' } }];
    const users = [{ name: 'a', user: { token: 'a' } }];
    write('kubeconfig', JSON.stringify({ 'current-context': 'a', clusters, contexts, users }));
    return ['operator', '--kubernetes', '--kubeconfig', 'kubeconfig', '--listen', '127.0.0.1:0'];
  },
};

const run = new AsyncDisposableStack();
const dir = run.use(await mkdtempDisposable(join(tmpdir(), 'silence-'))).path;
const write = (name: string, text: string): void => writeFileSync(join(dir, name), text, { mode: 0o600 });
afterAll(() => run.disposeAsync());

async function startDns(): Promise<void> {
  const dns = run.use(createSocket('udp4'));
  dns.on('message', (query, from) => {
    if (!query.includes('healthy')) return;
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const isA = question.at(-3) === 1;
    const record = Buffer.from(isA ? 'c00c000100010000000100047f000001' : '', 'hex');
    const head = Buffer.of(0x81, 0x80, 0, 1, 0, Number(isA), 0, 0, 0, 0);
    dns.send([query.subarray(0, 2), head, question, record], from.port, from.address);
  });
  await once(dns.bind(0, '127.0.0.1'), 'listening');
  write('resolv.conf', `nameserver 127.0.0.1:${dns.address().port}\noptions timeout:30\n`);
  write('nsswitch.conf', 'hosts: files dns\n');
}

function openFullPipe(name: string): number {
  execFileSync('mkfifo', [join(dir, name)]);
  const pipe = run.adopt(openSync(join(dir, name), constants.O_RDWR | constants.O_NONBLOCK), closeSync);
  writeSync(pipe, Buffer.alloc(2 ** 20));
  return pipe;
}

async function start(args: readonly string[]) {
  const admin = await reservePort();
  const output = openFullPipe(`output-${admin}`);
  const script =
    'for file in resolv.conf nsswitch.conf; do mount --bind $file /etc/$file || exit; done; ulimit -n 1024; exec "$@"';
  const command = [process.execPath, cli, ...args, '--admin', `127.0.0.1:${admin}`];
  const env = { ...process.env, HOME: dir, XDG_STATE_HOME: dir };
  const child = spawn('unshare', ['-rm', 'sh', '-c', script, 'sh', ...command], {
    cwd: dir,
    env,
    stdio: ['ignore', output, output],
  });
  run.defer(() => void child.kill('SIGKILL'));
  await until('it is healthy', async () => {
    expect(child.exitCode).toBeNull();
    return (await statusOf(admin, 'healthz')) === 200;
  });
  return {
    admin,
    /** Returns the exit code. Kubernetes would kill the process after 30 s. */
    async stop(): Promise<unknown> {
      child.kill('SIGTERM');
      return (await once(child, 'exit', { signal: AbortSignal.timeout(25_000) }))[0];
    },
  };
}

/** Sends a browser's request on a new connection. Returns the status, or 0 if there is no response. */
async function statusOf(port: number, path: string, { authorization = '', body = '' } = {}): Promise<number> {
  const headers = { accept: 'text/html', ...(authorization && { authorization }) };
  const sent = request(`http://127.0.0.1:${port}/${path}`, { method: body ? 'POST' : 'GET', headers, agent: false });
  const response = await responseTo(sent, body).catch(() => null);
  return response?.resume().statusCode ?? 0;
}

// A process only gets its own DNS server in a mount namespace, which needs Linux.
describe.runIf(spawnSync('unshare', ['-rm', 'true']).status === 0)('silence', { timeout: 90_000 }, () => {
  beforeAll(startDns);

  describe('around a gateway', () => {
    const uses = new Map<string, Use & { reached: Promise<unknown> }>();
    const statuses = new Map<string, Promise<number>>();
    let gateway: Awaited<ReturnType<typeof start>>;
    let healthy = 0;
    let tcpClosed: Promise<unknown>;

    function askAll(): void {
      const body = JSON.stringify({ model: 'small', messages: [{ role: 'user', content: 'hello' }] });
      for (const [name, { filter, authorization = '' }] of uses) {
        const post = name === 'model-provider' ? { body } : {};
        if (filter) statuses.set(name, statusOf(ports.http, `${name}/v1/chat/completions`, { authorization, ...post }));
      }
      const client = connect(ports.tcp, '127.0.0.1').resume();
      tcpClosed = once(client, 'close').catch((error: unknown) => error);
    }

    beforeAll(async () => {
      healthy = run.use(await startRawOrigin((each) => each.onRequest(() => each.send(answer('ok'))))).port;
      for (const [name, use] of Object.entries(dependencies)) {
        const { port, reached } = run.use(await startMuteServer());
        uses.set(name, { ...use(`127.0.0.1:${port}`, port), reached });
      }
      const filters = [...uses].flatMap(([name, { filter }]) => (filter ? { name, ...filter } : []));
      const names = ['healthy', 'added', 'names', ...filters.map(({ name }) => name)];
      const servers = Array.from({ length: 40 }, (_, index) => ({ url: `http://silent-${index}.test:${healthy}` }));
      const deaf = run.use(await startDeafPort()).port;
      const [, slice] = streamService('mixed', healthy);
      const sink = run.use(createSocket('udp4'));
      await once(sink.bind(0, '127.0.0.1'), 'listening');
      const objects = [
        server(
          'web',
          ports.http,
          names.map((name) => route(`/${name}`, name)),
        ),
        proxying('healthy', healthy),
        proxying('names', healthy, { servers }),
        ...filters.map((filter) => pipeline(filter.name, [filter])),
        ...[...uses.values()].flatMap((use) => use.objects ?? []),
        gatewayWith([
          { name: 'tcp', port: ports.tcp, protocol: 'TCP' },
          { name: 'mixed', port: ports.mixed, protocol: 'TCP' },
          { name: 'udp', port: ports.udp, protocol: 'UDP' },
        ]),
        streamRoute('TCPRoute', 'db', 'tcp', { to: { deaf: 1 } }),
        streamRoute('TCPRoute', 'mixed', 'mixed', { to: { mixed: 1 } }),
        streamRoute('UDPRoute', 'logs', 'udp', { to: { sink: 1 } }),
        ...streamService('deaf', deaf),
        ...streamService('mixed', deaf),
        { ...slice, metadata: { name: 'healthy', labels: { 'kubernetes.io/service-name': 'mixed' } } },
        ...streamService('sink', sink.address().port),
      ];
      mkdirSync(join(dir, 'objects'));
      write('objects/all.yaml', manifest(...objects));
      const flags = [...uses.values()].flatMap((use) => use.flags ?? []);
      gateway = await start(['run', '-f', 'objects', '--threads', '1', '--state-dir', 'state', ...quickEnd, ...flags]);
      await until('it serves', async () => (await statusOf(ports.http, 'healthy')) === 200);
      askAll();
    }, 120_000);

    it('does not stop a change that needs a healthy name', async () => {
      write(
        'objects/added.yaml',
        manifest(proxying('added', healthy, { servers: [{ url: `http://healthy.test:${healthy}` }] })),
      );
      await until('it is served', async () => (await statusOf(ports.http, 'added')) === 200, 25);
      expect(await statusOf(ports.http, 'names')).toBe(503);
    });

    it.each(Object.keys(dependencies))('fails only the requests that need the %s', async (name) => {
      await uses.get(name)?.reached;
      if (statuses.has(name)) expect(await statuses.get(name)).toBeGreaterThanOrEqual(500);
      expect([await statusOf(ports.http, 'healthy'), await statusOf(gateway.admin, 'healthz')]).toEqual([200, 200]);
    });

    it('ends the connection of a TCP route, and later connections avoid that endpoint', async () => {
      expect(await tcpClosed).toMatchObject({ code: 'ECONNRESET' });
      // Otherwise half of them would wait for ten seconds, and the test would time out.
      for (let count = 0; count < 40; count++) expect(await statusOf(ports.mixed, '')).toBe(200);
    });

    it('leaves descriptors for HTTP, however many UDP flows wait', async () => {
      for (let count = 0; count < 800; count++) {
        await using client = createSocket('udp4');
        await new Promise((sent) => client.send('x', ports.udp, '127.0.0.1', sent));
        if (count % 50 === 0) expect(await statusOf(ports.http, 'healthy')).toBe(200);
      }
    });

    it('does not keep the process from becoming ready', async () => {
      await expect.poll(() => statusOf(gateway.admin, 'readyz'), { timeout: 60_000 }).toBe(200);
    });

    it('does not stop a shutdown, with requests that wait', async () => {
      askAll();
      await statuses.get('http-server');
      expect(await gateway.stop()).toBe(0);
    });
  });

  it.each(Object.entries(processes))('%s is silent stays healthy and unready, and ends', async (_, argsFor) => {
    using silent = await startMuteServer();
    write('ca', testAuthority('silence').ca);
    write('token', 'a'.repeat(32));
    const started = await start(argsFor(`127.0.0.1:${silent.port}`, silent.port));
    await silent.reached;
    expect([await statusOf(started.admin, 'healthz'), await statusOf(started.admin, 'readyz')]).toEqual([200, 503]);
    expect(await started.stop()).toBe(0);
  });
});
