// HTTP/3 through the whole gateway, with two data threads.

import { describe, expect, it } from 'vitest';
import { frame, get, headers, pseudo, responseOf } from '#test/support/clients/http3-frames.ts';
import { RawQuic } from '#test/support/clients/quic-client.ts';
import { manifest, mock, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { base64, inline } from '#test/support/fixtures/tls-manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { startUdpPath } from '#test/support/servers/udp-path.ts';

const authority = testAuthority('http3');
const tls = inline(authority.server('a.test'), { http3: true });
const site = (port: number, more = {}) =>
  manifest(server('web', port, [route('/', 'hello')], { ...tls, ...more }), mock('hello', 'hi'));
const overTcp = async (port: number) => (await askTls({ port, servername: 'a.test' })).text;

describe('an HTTPServer with http3', () => {
  it('serves behind a login, a rewrite and the cache, and says so in Via and the log', async () => {
    await using upstream = await startEchoUpstream('echo');
    const port = await reservePort();
    const pools = [{ servers: [{ url: `http://127.0.0.1:${upstream.port}` }], memoryCache: { expiration: '1h' } }];
    const filters = [
      { name: 'login', kind: 'Validator', headers: { 'X-Key': { values: ['secret'] } } },
      { name: 'proxy', kind: 'Proxy', pools },
    ];
    const web = server('web', port, [route('/api/', 'api', { rewriteTarget: '/' }), route('/', 'open')], tls);
    await using world = await startWorld({
      manifests: { 'web.yaml': manifest(web, pipeline('api', filters), pipeline('open', filters.slice(1))) },
      threads: 2,
    });
    using quic = new RawQuic();
    const connection = await quic.dial({ address: `127.0.0.1:${port}`, name: 'a.test' });
    const ask = async () =>
      responseOf(await quic.ask(connection, headers(...pseudo('GET', '/api/x'), ['x-key', 'secret'])));
    expect(JSON.parse((await ask())['body'] ?? '')).toMatchObject({
      url: '/x',
      headers: { via: '3.0 easegress', 'x-forwarded-proto': 'https' },
    });
    expect((await ask())['cache-status']).toContain('detail=credentials');
    await quic.ask(connection, get('/open'));
    expect(responseOf(await quic.ask(connection, get('/open')))).toMatchObject({
      'cache-status': expect.stringContaining('hit'),
      'alt-svc': 'h3=":443"; ma=3600',
    });
    expect(responseOf(await quic.ask(connection, get('/api/x')))[':status']).toMatch(/^40[01]$/);
    expect(await world.logged('/api/x')).toMatchObject({ 'network.protocol.version': '3' });
  });

  it('keeps a connection while its client moves between threads', async () => {
    const port = await reservePort();
    await using world = await startWorld({ manifests: { 'web.yaml': site(port) }, threads: 2 });
    using quic = new RawQuic();
    for (let round = 0; round < 24; round++) {
      const connection = await quic.dial({ address: `127.0.0.1:${port}`, name: 'a.test' });
      await quic.ask(connection, get());
      await quic.run('migrate', connection.id, { from: '127.0.0.2' });
      expect(responseOf(await quic.ask(connection, get()))['body']).toBe('hi');
    }
    const metrics = await world.metrics();
    expect(metrics).toContain('easegress_http3_connections_total 24');
    expect(metrics).not.toContain('easegress_http3_forwarded_total 0');
  });

  it('keeps connections whose flow moves to another proxy, and resets them once their own has stopped', async () => {
    const port = await reservePort(2);
    await using world = await startWorld({
      manifests: { 'web.yaml': site(port) },
      proxies: 2,
      threads: 2,
      graceMs: 0,
      flags: { deadline: '1s' },
    });
    using quic = new RawQuic();
    using paths = new DisposableStack();
    const open = async () => {
      const path = paths.use(await startUdpPath(port));
      const connection = await quic.dial({ address: path.address, name: 'a.test' });
      await quic.ask(connection, get());
      return { path, connection };
    };
    const received = (index: number) =>
      Object.keys(world.proxy(index).runtime.fleet.state('quic')?.values ?? {}).length;
    await expect.poll(() => [received(0), received(1)]).toEqual([2, 2]);
    expect(world.proxy(0).runtime.fleet.states()).not.toHaveProperty('quic');
    // The kernel spreads these connections over both threads of each proxy.
    for (let round = 0; round < 8; round++) {
      const { path, connection } = await open();
      path.moveTo(port + portStep);
      expect(responseOf(await quic.ask(connection, get()))['body']).toBe('hi');
    }
    const idle = await Promise.all(Array.from({ length: 8 }, open));
    // No packet of the stopping proxy reaches these clients.
    for (const { path } of idle) path.moveTo(null);
    await world.proxy(0).drain();
    await world.stopProxy(0);
    for (const { path, connection } of idle) {
      path.moveTo(port + portStep);
      expect((await quic.ask(connection, get())).error).toBe('stateless reset');
    }
  });

  it('does not reset the draining connections of a port that is removed and added again', async () => {
    await using upstream = await startEchoUpstream('echo');
    const port = await reservePort();
    const web = () => manifest(server('web', port, [route('/', 'echo')], tls), proxying('echo', upstream.port));
    await using world = await startWorld({ manifests: { 'web.yaml': web() }, threads: 2, graceMs: 0 });
    using quic = new RawQuic();
    const connections = await Promise.all(
      Array.from({ length: 12 }, () => quic.dial({ address: `127.0.0.1:${port}`, name: 'a.test' })),
    );
    const uploads = await Promise.all(
      connections.map((each) => quic.send(each, headers(...pseudo('POST', '/')), { end: false })),
    );
    // A later request on the same connection shows that the upload has arrived.
    for (const connection of connections) await quic.ask(connection, get());
    await world.write('web.yaml', manifest(proxying('echo', upstream.port)));
    await world.write('web.yaml', web());
    for (const upload of uploads) await quic.write(upload, frame(0, 'x'), true);
    const responses = await Promise.all(uploads.map((upload) => quic.run('read', upload)));
    expect(responses.map(({ error }) => error)).toEqual(uploads.map(() => undefined));
  });

  it('answers 421 for a host with another certificate', async () => {
    const port = await reservePort();
    const pairs = { a: authority.server('a.test'), b: authority.server('b.test') };
    const each = (part: 'certificate' | 'key') => ({ a: base64(pairs.a[part]), b: base64(pairs.b[part]) });
    const both = { certBase64: undefined, keyBase64: undefined, certs: each('certificate'), keys: each('key') };
    await using _world = await startWorld({ manifests: { 'web.yaml': site(port, both) } });
    using quic = new RawQuic();
    const connection = await quic.dial({ address: `127.0.0.1:${port}`, name: 'a.test' });
    expect(responseOf(await quic.ask(connection, get('/', 'b.test')))[':status']).toBe('421');
  });

  it('is switched on and off while TCP serves', async () => {
    const port = await reservePort();
    await using world = await startWorld({ manifests: { 'web.yaml': site(port, { http3: false }) } });
    using quic = new RawQuic();
    for (let round = 0; round < 2; round++) {
      expect(await overTcp(port)).not.toContain('Alt-Svc');
      await world.write('web.yaml', site(port));
      expect(await overTcp(port)).toContain('Alt-Svc: h3=":443"; ma=3600');
      const connection = await quic.dial({ address: `127.0.0.1:${port}`, name: 'a.test' });
      expect(responseOf(await quic.ask(connection, get()))['body']).toBe('hi');
      await world.write('web.yaml', site(port, { http3: false }));
      expect(await quic.run('closed', connection.id)).toMatchObject({ code: 0x100 });
      await expect.poll(() => world.metrics()).toContain('easegress_http3_sockets 0');
    }
  });
});

it('--http3 serves the TLS ports of Ingresses and Gateways', async () => {
  const [plain, ofIngress, ofGateway] = [await reservePort(), await reservePort(), await reservePort()];
  const { certificate, key } = authority.server('a.test');
  const data = { 'tls.crt': base64(certificate), 'tls.key': base64(key) };
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'tls' }, type: 'kubernetes.io/tls', data };
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'none', port: { number: 80 } } } }];
  const spec = { tls: [{ hosts: ['a.test'], secretName: 'tls' }], rules: [{ host: 'a.test', http: { paths } }] };
  const ingress = { ...object('Ingress', 'web', spec), apiVersion: 'networking.k8s.io/v1' };
  const listeners = [
    { name: 'https', protocol: 'HTTPS', port: ofGateway, tls: { certificateRefs: [{ name: 'tls' }] } },
  ];
  const gateway = {
    ...object('Gateway', 'edge', { gatewayClassName: 'easegress', listeners }),
    apiVersion: 'gateway.networking.k8s.io/v1',
  };
  const operatorFlags = { http3: 'true', 'ingress-ports': `${plain},${ofIngress}` };
  await using _world = await startWorld({
    manifests: { 'web.yaml': manifest(secret, ingress, gateway) },
    operatorFlags,
  });
  using quic = new RawQuic();
  const seen = [];
  for (const port of [ofIngress, ofGateway]) {
    const connection = await quic.dial({ address: `127.0.0.1:${port}`, name: 'a.test' });
    seen.push([connection.names, responseOf(await quic.ask(connection, get()))[':status']]);
  }
  expect(seen).toEqual([
    [['a.test'], '503'],
    [['a.test'], '404'],
  ]);
});
