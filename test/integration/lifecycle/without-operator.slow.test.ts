import { appendFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { KeptConnection, get } from '#test/support/clients/answers.ts';
import { manifest, mock, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { startTcpRelay, type TcpRelay } from '#test/support/servers/relay.ts';

function web(port: number, body: string): string {
  return manifest(server('web', port, [route('/', 'a')]), mock('a', body));
}

describe('without an operator', () => {
  it('a proxy keeps serving, including keep-alive connections, and applies changes when an operator is back', async () => {
    const port = await reservePort();
    await using world = await startWorld({ manifests: { 'web.yaml': web(port, 'before') } });
    await using connection = new KeptConnection(port);
    await connection.ask(get('/'));
    await world.stopOperator();
    expect((await connection.ask(get('/'))).body).toBe('before');
    expect((await world.get(port, '/')).body).toBe('before');
    expect(world.proxy().runtime.notReady()).toBe(null);

    world.put('web.yaml', web(port, 'after'));
    await world.startOperator();
    await world.applied();
    expect((await connection.ask(get('/'))).body).toBe('after');
  });

  it('a restarted proxy serves from its folder, including the endpoints of Services', async () => {
    const port = await reservePort();
    await using origin = await startRawOrigin((connection) =>
      connection.onRequest(() => connection.send(answer('live'))),
    );
    const pool = { service: { name: 'echo', port: 80 }, servers: [] };
    const manifests = {
      'web.yaml': manifest(
        server('web', port, [route('/service', 'by-service'), route('/', 'a')]),
        mock('a', 'kept'),
        proxying('by-service', 1, pool),
        { apiVersion: 'v1', kind: 'Service', metadata: { name: 'echo' }, spec: { ports: [{ port: 80 }] } },
        {
          apiVersion: 'discovery.k8s.io/v1',
          kind: 'EndpointSlice',
          metadata: { name: 'echo-1', labels: { 'kubernetes.io/service-name': 'echo' } },
          addressType: 'IPv4',
          endpoints: [{ addresses: ['127.0.0.1'] }],
          ports: [{ port: origin.port }],
        },
      ),
    };
    await using world = await startWorld({ manifests, stateful: true });
    expect((await world.get(port, '/service')).body).toBe('live');
    await world.stopOperator();
    await world.stopProxy(0);
    await world.startProxy(0);
    expect((await world.get(port, '/')).body).toBe('kept');
    expect((await world.get(port, '/service')).body).toBe('live');
    expect(world.proxy().runtime.notReady()).toBe('waiting for an operator');
    // The proxy has only just started, but the snapshot that it serves is older.
    expect(await world.metrics()).toContainEqual(expect.stringMatching(/^easegress_proxy_snapshot_age_seconds \d+$/));

    await world.startOperator();
    await world.applied();
    expect(world.proxy().runtime.notReady()).toBe(null);
    expect((await world.get(port, '/')).body).toBe('kept');
  });

  it('a proxy that started from its folder catches up on changes, including removals', async () => {
    const port = await reservePort();
    const two = manifest(server('web', port, [route('/b', 'b'), route('/', 'a')]), mock('a', 'a'), mock('b', 'b'));
    await using world = await startWorld({ manifests: { 'web.yaml': two }, stateful: true });
    await world.stopOperator();
    await world.stopProxy(0);
    world.put('web.yaml', manifest(server('web', port, [route('/a', 'a')]), mock('a', 'changed')));
    await world.startProxy(0);
    expect((await world.get(port, '/b')).body).toBe('b');
    await world.startOperator();
    await world.applied();
    expect((await world.get(port, '/b')).status).toBe(404);
    expect((await world.get(port, '/a')).body).toBe('changed');
  });
});

describe('a proxy whose folder is damaged', () => {
  it.each<[title: string, damage: (file: string) => void]>([
    ['garbage', (file) => writeFileSync(file, 'no journal at all')],
    ['a torn tail', (file) => appendFileSync(file, Buffer.from([0, 0, 1, 0, 9, 9, 9, 9, 1, 2, 3]))],
    ['an empty file', (file) => writeFileSync(file, '')],
  ])('starts despite %s, logs any loss once, and is repopulated by the operator', async (_, damage) => {
    const port = await reservePort();
    await using world = await startWorld({ manifests: { 'web.yaml': web(port, 'a') }, stateful: true });
    await world.stopProxy(0);
    damage(path.join(world.dir, 'proxy-0', 'units.journal'));
    const from = world.logs.length;
    await world.startProxy(0);
    await world.applied();
    expect((await world.get(port, '/')).body).toBe('a');
    const lines = world.logs.slice(from).filter(({ level }) => level === 'warn' || level === 'error');
    expect(lines.length).toBeLessThanOrEqual(1);
  });
});

describe('an operator that has lost its state', () => {
  it('gets a new CA and token, and the proxy rereads both and reconnects', async () => {
    const port = await reservePort();
    await using world = await startWorld({ manifests: { 'web.yaml': web(port, 'before') } });
    await world.stopOperator();
    rmSync(path.join(world.dir, 'operator'), { recursive: true });
    world.put('web.yaml', web(port, 'after'));
    expect((await world.get(port, '/')).body).toBe('before');
    await world.startOperator();
    await world.applied();
    expect((await world.get(port, '/')).body).toBe('after');
  });
});

describe('a restarted operator', () => {
  it('sends only what changed, which is less than 5 % of the bytes', async () => {
    const port = await reservePort();
    const names = Array.from({ length: 400 }, (_, index) => `p${index}`);
    const routes = manifest(
      server('web', port, names.map((name) => route(`/${name}`, name)).slice(0, 250)),
      server('more', port, [], {
        rules: [{ host: 'more.test', paths: names.slice(250).map((name) => route(`/${name}`, name)) }],
      }),
    );
    let relay: TcpRelay | null = null;
    await using world = await startWorld({
      manifests: {
        'web.yaml': routes,
        'pipelines.yaml': manifest(...names.map((name) => mock(name, `${name} ${'x'.repeat(600)}`))),
      },
      relay: async (operatorPort) => (relay = await startTcpRelay(operatorPort)).port,
    });
    const counter = relay as TcpRelay | null;
    if (counter === null) throw new Error('no relay');
    await using _relay = counter;
    const whole = counter.received;
    expect((await world.get(port, '/p7')).body).toContain('p7 ');

    await world.stopOperator();
    for (const edit of ['', 'edited while it was away']) {
      const pipelines = names.map((name) =>
        mock(name, name === 'p7' && edit !== '' ? edit : `${name} ${'x'.repeat(600)}`),
      );
      world.put('pipelines.yaml', manifest(...pipelines));
      counter.received = 0;
      await world.startOperator();
      await world.applied();
      expect(counter.received).toBeGreaterThan(0);
      expect(counter.received / whole).toBeLessThan(0.05);
      expect((await world.get(port, '/p7')).body).toContain(edit === '' ? 'p7 ' : edit);
      if (edit === '') await world.stopOperator();
    }

    counter.received = 0;
    await world.write('pipelines.yaml', manifest(...names.map((name) => mock(name, `${name} new`))));
    const many = counter.received;
    counter.received = 0;
    await world.write(
      'pipelines.yaml',
      manifest(...names.map((name) => mock(name, name === 'p7' ? 'one' : `${name} new`))),
    );
    expect((await world.get(port, '/p7')).body).toBe('one');
    expect(counter.received).toBeLessThan(many / 20);
  });
});
