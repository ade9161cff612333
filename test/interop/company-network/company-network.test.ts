// A gateway whose only way out is tinyproxy or Squid with a password, with a private CA and `ndots:5`.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setDefaultCACertificates } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { readOptionalFile } from '#proxy/common/process/optional-file.ts';
import { site, specFor } from '#test/support/clients/login-browser.ts';
import { cli } from '#test/support/command.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { Program } from '#test/support/program.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { startPebble } from '#test/support/servers/pebble.ts';
import { until } from '#test/support/until.ts';
import {
  edgeAddress,
  inPod,
  outsideHosts,
  password,
  podAddress,
  proxyUrl,
  startNetwork,
  startSquid,
} from './network.ts';
import { manifestsFor } from './objects.ts';

const run = new AsyncDisposableStack();
const folder = run.use(mkdtempDisposableSync(path.join(tmpdir(), 'company-'))).path;
const file = (name: string): string => path.join(folder, name);
const logOf = (name: string): string => readOptionalFile(file(`${name}.log`));
const [company, other] = [testAuthority('company'), testAuthority('other')];
const variables = { HOME: folder, XDG_RUNTIME_DIR: folder, HTTPS_PROXY: proxyUrl, HTTP_PROXY: proxyUrl };
const trusting = { SSL_CERT_FILE: file('ca.pem') };
/** The hosts and paths of the requests that outside servers have got. */
const seen: string[] = [];
let login: LoginServer;

beforeAll(async () => {
  await startNetwork(folder, run);
  const { certificate: cert, key } = company.server(...outsideHosts);
  for (const [name, text] of Object.entries({ 'ca.pem': company.ca, cert, key })) writeFileSync(file(name), text);
  setDefaultCACertificates([company.ca]);
  login = run.use(await LoginServer.start({ host: 'login.far.test', cert, key }));
  const pebble = run.use(
    await startPebble({
      address: podAddress,
      config: { certificate: file('cert'), privateKey: file('key'), httpPort: 8000 },
    }),
  );
  writeFileSync(file('acme-root.pem'), pebble.root);
  const servers: Server[] = [
    createSecureServer({ cert, key, allowHTTP1: true }, answerOutside).listen(443, '127.0.0.1'),
    createServer(answerCleartext).listen(80, '127.0.0.1'),
    createServer(({ socket }, response) => response.end(`from ${socket.remoteAddress}`)).listen(8000, edgeAddress),
  ];
  const echo = new WebSocketServer({ noServer: true });
  const upgrade = (request: IncomingMessage, socket: Socket, head: Buffer): void =>
    echo.handleUpgrade(request, socket, head, (client) => client.on('message', (data) => client.send(data)));
  for (const server of servers) server.on('upgrade', upgrade);
  await Promise.all(servers.map((server) => once(server.unref(), 'listening')));
  const directoryURL = pebble.directory.replace('127.0.0.1', 'acme.far.test');
  writeFileSync(file('objects.yaml'), manifestsFor({ login: specFor(login), directoryURL, otherCa: other.ca }));
});
afterAll(() => run.disposeAsync());

function answerOutside(request: Http2ServerRequest, response: Http2ServerResponse): void {
  const { headers, url } = request;
  seen.push(`${String(headers.host ?? headers[':authority'])}${url}`);
  if (request.method === 'PUT') return void request.pipe(response);
  request.resume();
  if (headers['content-type'] === 'application/grpc') return void response.writeHead(200, { 'grpc-status': '0' }).end();
  const body = { active: true, choices: [{ message: { role: 'assistant', content: 'from far away' } }] };
  response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

/** Echoes the body. `/headers` shows the request's headers instead, in a response that a proxy may cache. */
function answerCleartext(request: IncomingMessage, response: ServerResponse): void {
  if (!request.url?.endsWith('/headers')) return void request.pipe(response);
  const body = JSON.stringify({ ...request.headers, id: crypto.randomUUID() });
  response.writeHead(200, { 'cache-control': 'public, max-age=600' }).end(body);
}

function startInPod(name: string, argv: readonly string[], env: object): Program {
  const command = [process.execPath, cli, ...argv, `--state-dir=${file(name)}`];
  return run.use(new Program(name, 'nsenter', inPod(folder, { ...variables, ...env }, command), folder));
}

/** With `operatorFlags`, the operator is a process of its own. */
function useGateway(name: string, flags: readonly string[], env: object, operatorFlags?: readonly string[]): void {
  beforeAll(async () => {
    const objects = ['-f', file('objects.yaml')];
    const operator =
      operatorFlags && startInPod('operator', ['operator', ...objects, '--admin=127.0.0.1:0', ...operatorFlags], env);
    if (operator)
      await until('the operator has started', () =>
        operator.check().then(() => logOf('operator').includes('operator has started')),
      );
    const identity = [`--token-file=${file('operator/token')}`, `--ca-file=${file('operator/ca.pem')}`];
    const command = operator ? ['proxy', '--operator=127.0.0.1:9443', ...identity] : ['run', ...objects];
    const gateway = startInPod(name, [...command, '--threads=1', '--debug-port=9091', ...flags], env);
    await until('the gateway listens', () => gateway.check().then(() => ask('/service').then(Boolean, () => false)));
    return async () => {
      await gateway[Symbol.asyncDispose]();
      await operator?.[Symbol.asyncDispose]();
      expect(logOf(name)).not.toMatch(new RegExp(`${password}|use-system-ca|"stack"`));
    };
  });
}

const ask = (target: string, init: RequestInit = {}) =>
  fetch(`http://${podAddress}:8000${target}`, { redirect: 'manual', ...init });
const textOf = async (target: string, init?: RequestInit) => (await ask(target, init)).text();
const fetchInFunction = async (url?: string) =>
  (await fetch(`http://${podAddress}:8080/fetch${url === undefined ? '' : `?url=${url}`}`)).text();
const askModel = () =>
  textOf('/v1/chat/completions', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ model: 'chat', messages: [{ role: 'user', content: 'Hello' }] }),
  });
const withToken = { headers: { authorization: 'Bearer opaque' } };
const fromPod = `from ${podAddress}`;

function outputOf(program: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve) => execFile(program, args, (_, stdout, stderr) => resolve(stdout + stderr)));
}

/** The command must reach loopback directly, although NO_PROXY does not list it. */
function report(command: string): Promise<string> {
  return outputOf(
    'nsenter',
    inPod(folder, { ...variables, NODE_USE_ENV_PROXY: '1' }, [process.execPath, cli, command, '--debug=9091']),
  );
}

describe('with --use-env-proxy', () => {
  const telemetry = [
    '--tracing-endpoint=https://traces.far.test',
    '--tracing-sample-rate=1',
    '--access-log-otlp=https://logs.far.test',
    '--access-log-otlp-protocol=grpc',
  ];
  useGateway(
    'on',
    [
      '--use-env-proxy',
      '--restrict-upstreams',
      '--allow-upstreams=127.0.0.1',
      '--refuse-upstreams=198.51.100.2',
      ...telemetry,
    ],
    trusting,
  );

  it('logs a user in, and reaches the Service directly', async () => {
    await expect.poll(async () => (await ask('/')).status).toBe(302);
    const cookiesOf = ({ headers }: Response) => ({
      headers: {
        cookie: headers
          .getSetCookie()
          .map((cookie) => cookie.replace(/;.*/, ''))
          .join('; '),
      },
    });
    const start = await ask('/');
    const callback = await login.logIn(start.headers.get('location') ?? '');
    expect(await textOf('/', cookiesOf(await ask(callback.replace(site, ''), cookiesOf(start))))).toBe(fromPod);
    expect([await textOf('/token', withToken), await textOf('/auth')]).toEqual([fromPod, fromPod]);
  });

  it("orders a certificate, and admits no client by the company's CA", async () => {
    const curl = (port: number, ...flags: string[]) =>
      outputOf('curl', [
        '-sS',
        '--noproxy',
        '*',
        '--cacert',
        file('acme-root.pem'),
        '--connect-to',
        `::${podAddress}:`,
        ...flags,
        `https://shop.example.com:${port}/service`,
      ]);
    await expect.poll(() => curl(443), { interval: 500 }).toBe(fromPod);
    expect(logOf('on')).not.toContain('cannot reach acme');
    for (const authority of [other, company]) {
      const { certificate, key } = authority.client('ada');
      writeFileSync(file('client.pem'), certificate + key);
      expect((await curl(444, '--cert', file('client.pem'))) === fromPod).toBe(authority === other);
    }
  });

  it('calls a model', async () => expect(await askModel()).toContain('from far away'));

  it('lets a function fetch, but not read the password', async () => {
    await expect.poll(() => fetchInFunction('https://api.far.test')).toContain('from far away');
    for (const host of ['shop', 'shop.team', 'shop.team.svc', 'shop.team.svc.k8s.test'])
      expect(await fetchInFunction(`http://${host}:8000`)).toBe(fromPod);
    expect(await fetchInFunction('https://refused.far.test')).toContain('is a forbidden address');
    expect(await fetchInFunction()).not.toContain(password);
  });

  it('exports by HTTP and gRPC, and reads a registry', async () => {
    for (const start of ['traces.far.test/v1/traces', 'logs.far.test/opentelemetry', 'registry.far.test'])
      await expect.poll(() => seen.join().replaceAll(':443', '')).toContain(start);
  });

  it.each(['/pool', '/http2', '/cleartext'])('streams both ways through the pool %s', async (target) => {
    const body = Buffer.from(crypto.getRandomValues(new Uint8Array(50_001)))
      .toString('hex')
      .repeat(30);
    expect((await textOf(target, { method: 'PUT', body })) === body).toBe(true);
    await expect.poll(() => seen).toContain('site.far.test/health');
  });

  it.each(['/pool', '/cleartext'])('carries a WebSocket through the pool %s', async (target) => {
    const socket = new WebSocket(`ws://${podAddress}:8000${target}`);
    await once(socket, 'open');
    socket.send('from far away');
    expect(String((await once(socket, 'message'))[0])).toBe('from far away');
    socket.terminate();
  });

  it('names no working server as failing, and none of its addresses without a route', async () => {
    for (let count = 0; count < 12; count++) expect(await textOf('/dual')).toBe(fromPod);
    expect(await report('status')).not.toContain('is failing');
  });

  it('keeps the rules of pools: the field, their own CA and the connect policy', async () => {
    for (const target of ['/direct', '/pinned', '/refused'])
      for (let count = 0; count < 3; count++) expect((await ask(target)).ok).toBe(false);
    for (const reason of ['set `useEnvProxy`', 'host name site.far.test is unresolved', 'TlsFailed'])
      await expect.poll(() => report('status')).toContain(reason);
    expect(logOf('tinyproxy')).toContain('CONNECT site.far.test:443');
    expect(logOf('tinyproxy')).not.toMatch(/shop|refused\.far|9091/);
  });
});

describe('through Squid, which gives tunnels only to port 443', () => {
  const env = { ...trusting, HTTP_PROXY: '', HTTPS_PROXY: '' };
  beforeAll(async () => void (env.HTTP_PROXY = env.HTTPS_PROXY = await startSquid(folder, run)));
  useGateway('behind-squid', ['--use-env-proxy'], env);

  it.each(['/pool', '/cleartext'])('streams both ways through the pool %s', async (target) => {
    const body = crypto.randomUUID().repeat(50_000);
    for (let count = 0; count < 3; count++) expect((await textOf(target, { method: 'PUT', body })) === body).toBe(true);
  });

  it("gets each response from the server, which never sees the proxy's password", async () => {
    await expect.poll(() => fetchInFunction('http://site.far.test/headers')).toContain('"host":"site.far.test');
    const texts = [
      await fetchInFunction('http://site.far.test/headers'),
      await textOf('/cleartext/headers'),
      await textOf('/cleartext/headers'),
    ];
    expect(new Set(texts.map((text) => JSON.parse(text).id)).size).toBe(3);
    expect(texts.join()).not.toMatch(/proxy-authorization/i);
  });

  it("passes on none of Squid's error pages, and says what a WebSocket needs", async () => {
    expect(await fetchInFunction('http://site.far.test/blocked')).toContain('responds with 403 to a request for');
    expect(await textOf('/cleartext/blocked')).not.toMatch(/squid/i);
    await expect(once(new WebSocket(`ws://${podAddress}:8000/cleartext`), 'open')).rejects.toThrow('50');
    await expect.poll(() => logOf('behind-squid')).toContain('refuses CONNECT site.far.test:80');
  });
});

describe('without the switch', () => {
  useGateway('off', [], trusting);

  it('names the servers that cannot be reached, and the switch', async () => {
    await ask('/token', withToken);
    for (const command of ['status', 'top'])
      await expect
        .poll(() => report(command))
        .toMatch(/login\.far\.test:\d+ of filter oidcadaptor is failing[^]*--use-env-proxy/);
    expect(await report('status')).toMatch(/models\.far\.test is unresolved.*--use-env-proxy/);
    expect(await report('status')).toMatch(/api\.far\.test of filter validator is failing.*--use-env-proxy/);
    await expect.poll(() => fetchInFunction('https://api.far.test')).toContain('--use-env-proxy');
    await expect.poll(() => logOf('off')).toMatch(/cannot reach acme.*--use-env-proxy/);
  });
});

describe("with the chart's variables and strict tenancy", () => {
  const env = {
    HTTPS_PROXY: 'http://proxy.corp.test:3128',
    EASEGRESS_USE_ENV_PROXY: 'true',
    EASEGRESS_ENV_PROXY_USERNAME: 'ada',
    EASEGRESS_ENV_PROXY_PASSWORD: `${password}\n`,
    EASEGRESS_ENV_PROXY_TENANT_HOSTS: 'models.far.test',
    EASEGRESS_EXTRA_CA_CERTS: company.ca,
  };
  useGateway('strict', [], env, ['--tenancy=strict']);

  it('lets tenants call only the listed hosts', async () => {
    expect(await askModel()).toContain('from far away');
    await expect.poll(() => fetchInFunction('https://models.far.test')).toContain('from far away');
    expect(await fetchInFunction('https://api.far.test')).toContain('httpProxy.tenantHosts');
    expect([(await ask('/pool')).status, (await ask('/')).status]).toEqual([503, 503]);
  });
});

describe('with NODE_USE_ENV_PROXY, no CA, and a wrong password for cleartext', () => {
  useGateway('wrong', [], { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: proxyUrl.replace('@', '2@') });

  it('says what to correct', async () => {
    await expect.poll(() => fetchInFunction('https://api.far.test')).toContain('SSL_CERT_FILE');
    expect(await fetchInFunction('http://api.far.test')).toContain('check the user name and password');
    await expect.poll(() => logOf('wrong')).toMatch(/cannot reach acme.*SSL_CERT_FILE/);
  });
});

it.each(['http/protobuf', 'grpc'])("exports the operator's metrics by %s", async (protocol) => {
  const otel = {
    OTEL_METRICS_EXPORTER: 'otlp',
    OTEL_METRIC_EXPORT_INTERVAL: '2000',
    OTEL_EXPORTER_OTLP_PROTOCOL: protocol,
    OTEL_EXPORTER_OTLP_ENDPOINT: 'https://metrics.far.test',
  };
  await using _operator = startInPod('metrics', ['operator', '-f', file('objects.yaml'), '--use-env-proxy'], {
    ...trusting,
    ...otel,
  });
  await expect
    .poll(() => seen.join())
    .toContain(protocol === 'grpc' ? 'MetricsService/Export' : 'metrics.far.test/v1/metrics');
});
