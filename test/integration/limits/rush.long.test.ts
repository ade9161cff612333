// Isolated: the tests block the event loop and set the pressure of their thread.
//
// Overload beyond HTTP/1.1 and HTTP/2 at a gateway, which worst-day.slow.test.ts covers: HTTP/3, sidecars, and the
// connections of TCP routes and WebSockets.

import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import { get as http1Get } from '#test/support/clients/answers.ts';
import { Http2Peer } from '#test/support/clients/http2-peer.ts';
import { frame, get, headers, pseudo, responseOf } from '#test/support/clients/http3-frames.ts';
import { RawQuic } from '#test/support/clients/quic-client.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { asYaml, ownManifest } from '#test/support/fixtures/mesh-manifests.ts';
import { gatewayWith, streamRoute, streamService } from '#test/support/fixtures/stream-manifests.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';
import { startMesh } from '#test/support/gateway/mesh.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoSocket } from '#test/support/servers/echo-socket.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

const soon = <T>(read: () => T | Promise<T>) => expect.poll(read, { timeout: 40_000 });
const valueOf = (metrics: string, series: string): number => Number(metrics.split(`\n${series} `)[1]?.split('\n')[0]);

it('refuses a rush over HTTP/3 and a storm of its handshakes, serves a quiet host, and drops a removed endpoint', async () => {
  await using stack = new AsyncDisposableStack();
  const port = await reservePort();
  const [a, b] = [stack.use(await startEchoUpstream('a')), stack.use(await startEchoUpstream('b'))];
  const labels = { 'kubernetes.io/service-name': 'pods' };
  const pods = (...ports: number[]): string =>
    manifest(
      ...service('pods', 1).slice(0, 1),
      ...ports.map((each) => ({ ...service('', each)[1], metadata: { name: `p${each}`, labels } })),
    );
  const spin = `export default { create: () => ({ handle(ctx) {
    for (const end = performance.now() + 20; performance.now() < end; );
    return ctx.respond({ body: 'busy' });
  } }) };`;
  const rules = ['busy', 'quiet'].map((name) => ({ host: `${name}.test`, paths: [route('/', name)] }));
  const web = manifest(
    server('web', port, [], {
      rules,
      ...inline(testAuthority('rush').server('busy.test', 'quiet.test'), { http3: true }),
    }),
    pipeline('busy', [{ name: 'spin', kind: 'Custom', module: 'spin.js' }]),
    pipeline('quiet', [{ name: 'proxy', kind: 'Proxy', pools: [{ service: { name: 'pods', port: 80 } }] }]),
  );
  const world = stack.use(
    await startWorld({
      manifests: { 'web.yaml': web, 'pods.yaml': pods(a.port, b.port), 'spin.js': spin },
      threads: 1,
      flags: { 'early-refusal': 'true' },
    }),
  );
  const metric = async (series: string) => valueOf((await world.metrics()).join('\n'), series);
  const quic = stack.use(new RawQuic());
  const dial = (name: string) => quic.dial({ address: `127.0.0.1:${port}`, name });
  const [busy, quiet] = [await dial('busy.test'), await dial('quiet.test')];
  const quietServers = async (): Promise<string[]> => {
    const responses = [await quic.ask(quiet, get('/', 'quiet.test')), await quic.ask(quiet, get('/', 'quiet.test'))];
    return responses.map((each) => responseOf(each)['x-server'] ?? '').toSorted();
  };
  expect(await quietServers()).toEqual(['a', 'b']);

  // 200 requests a second, of which the thread can serve 50. Every other one is a gRPC call. Clients wait for 400 ms.
  const call = headers(...pseudo('POST', '/', 'busy.test'), ['content-type', 'application/grpc']);
  const requests = [get('/', 'busy.test'), Buffer.concat([call, frame(0, '\0\0\0\0\0')])];
  const seen = new Set<string>();
  const visit = async (request: Buffer): Promise<void> => {
    const stream = await quic.send(busy, request);
    const result = await Promise.race([quic.run('read', stream), setTimeout(400, null)]);
    if (result === null) return void quic.run('stop', stream, { code: 0x10c });
    const { ':status': status, 'grpc-status': grpcStatus = '-', 'retry-after': retryAfter } = responseOf(result);
    seen.add(`${status} ${grpcStatus} ${retryAfter}`);
  };
  const rush = setInterval(() => requests.forEach((request) => void visit(request)), 10);
  stack.defer(() => clearInterval(rush));
  await soon(() => [...seen]).toEqual(expect.arrayContaining(['503 - 1', '200 14 1']));

  await world.write('pods.yaml', pods(b.port));
  await soon(quietServers).toEqual(['b', 'b']);
  for (const page of ['healthz', 'readyz'])
    expect((await fetch(`http://127.0.0.1:${world.proxy().admin.port}/${page}`)).status).toBe(200);
  await soon(async () => {
    const storm = await Promise.all(Array.from({ length: 16 }, () => dial('quiet.test')));
    return new Set(storm.map(({ error }) => error ?? 'connected'));
  }).toEqual(new Set(['connected', 'transport']));
  expect(await metric('easegress_http3_refused_total')).toBeGreaterThan(0);
  expect(await quietServers()).toEqual(['b', 'b']);

  clearInterval(rush);
  await soon(async () => responseOf(await quic.ask(busy, get('/', 'busy.test')))['body']).toBe('busy');
  await soon(() => metric('easegress_overload_refused_by_host_total{host="busy.test"}')).toBeGreaterThan(0);
});

it('serves every client of repeated bursts of new TLS connections, from its first moment on', async () => {
  const port = await reservePort();
  await using origin = await startEchoUpstream('page');
  const tls = inline(testAuthority('bursts').server('a.test'));
  const objects = manifest(server('web', port, [route('/', 'pages')], tls), proxying('pages', origin.port));
  await using _ = await startWorld({
    manifests: { 'web.yaml': objects },
    threads: 1,
    flags: { 'early-refusal': 'true' },
  });
  for (let burst = 0; burst < 4; burst++) {
    const answers = await Promise.all(Array.from({ length: 64 }, () => askTls({ port, servername: 'a.test' })));
    expect(answers.filter(({ text }) => !text.startsWith('HTTP/1.1 200'))).toEqual([]);
  }
});

it.each(['outgoing', 'incoming'] as const)('refuses a rush at the %s port of a sidecar, and recovers', async (side) => {
  const services = [{ name: 'orders' }, { name: 'stock' }, { name: 'quiet' }];
  const mtls = { mode: 'permissive' };
  await using mesh = await startMesh(asYaml([ownManifest('ServiceMesh', 'default/shop', { services, mtls })]));
  await mesh.instance('quiet');
  const stock = await mesh.instance('stock', { flags: [`--early-refusal=${side === 'incoming'}`] });
  const orders = await mesh.instance('orders', { flags: [`--early-refusal=${side === 'outgoing'}`] });
  const late = side === 'outgoing' ? orders : stock;
  await using client = Http2Peer.client(late.sidecar.portOf(side) ?? 0).hello();
  const request = Object.entries({ ':method': 'GET', ':scheme': 'http', ':path': '/', ':authority': 'stock' });
  // Each turn of the event loop lasts 100 ms, as under a tight CPU quota, and brings more requests than a turn begins.
  // Clients wait for four turns.
  const [perTurn, patience] = [300, 4 * 300 * 2];
  let stream = -1;
  const rush = setInterval(() => {
    client.socket.cork();
    for (let sent = 0; sent < perTurn; sent++) {
      client.headers((stream += 2), request);
      if (stream > patience && client.status(stream - patience) === 0) client.reset(stream - patience);
    }
    client.socket.uncork();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  });
  using _ = { [Symbol.dispose]: () => clearInterval(rush) };
  const isRefused = () => [...client.heads.values()].flat().some((head) => head.headers.get('retry-after') === '1');
  await soon(isRefused).toBe(true);
  if (side === 'outgoing') expect((await orders.call('quiet')).status).toBe(200);
  clearInterval(rush);
  client.socket.destroy();
  await soon(async () => (await orders.call('stock')).status).toBe(200);
  await soon(async () =>
    valueOf(await late.metrics(), 'easegress_overload_refused_total{resource="cpu"}'),
  ).toBeGreaterThan(0);
});

it('closes idle HTTP connections when descriptors run short, but no quiet WebSocket or connection of a TCP route', async () => {
  await using stack = new AsyncDisposableStack();
  const [http, tcp] = [await reservePort(), await reservePort()];
  const [pages, sockets] = [stack.use(await startEchoUpstream('page')), stack.use(await startEchoSocket())];
  const objects = manifest(
    server('web', http, [route('/socket', 'sockets'), route('/', 'pages')]),
    proxying('pages', pages.port),
    proxying('sockets', sockets.port),
    gatewayWith([{ name: 'tcp', port: tcp, protocol: 'TCP' }]),
    streamRoute('TCPRoute', 'raw', 'tcp', { to: { raw: 1 } }),
    ...streamService('raw', pages.port),
  );
  stack.use(await startWorld({ manifests: { 'web.yaml': objects } }));
  const visit = (port: number) => stack.use(new RawClient(port)).send(http1Get('/first')).untilReceived('/first');
  const socket = new WebSocket(`ws://127.0.0.1:${http}/socket`);
  stack.defer(() => socket.close());
  await once(socket, 'open');
  const relayed = await visit(tcp);
  const newest = await visit(http);
  // The thread's own measurement would overwrite a plain value.
  Object.defineProperty(pressure, 'excessDescriptors', { get: () => 1000, set() {} });
  stack.defer(() => void Object.defineProperty(pressure, 'excessDescriptors', { value: 0, writable: true }));
  await newest.untilEnd();
  await relayed.send(http1Get('/second')).untilReceived('/second');
  socket.send('still open');
  expect((await once(socket, 'message'))[0].data).toBe('still open');
});
