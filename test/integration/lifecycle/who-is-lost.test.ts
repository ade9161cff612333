// What one bug costs, for each place where work begins. The other site must be served on, and must get its changes.
// Isolated: the bugs are planted in prototypes.

import { once as onceEmitted } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:http2';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { Connection as MqttConnection } from '#proxy/features/mqtt/connection/connection.ts';
import { Inbox } from '#proxy/features/mqtt/wire/inbox.ts';
import { WriteBatch } from '#proxy/protocols/http/write-batch.ts';
import { MessageParser } from '#proxy/protocols/http1/parser.ts';
import { HpackDecoder } from '#proxy/protocols/http2/hpack/hpack-decoder.ts';
import { Sender } from '#proxy/protocols/http2/sender.ts';
import { FilterEvents } from '#proxy/runtime/main/metrics/filter-events.ts';
import { PoolMonitor } from '#proxy/runtime/main/pool-monitor.ts';
import { HealthChecker } from '#proxy/upstream/health/health-checker.ts';
import { ChangeHistory } from '#operator/control/changes/history.ts';
import { UnitIndex } from '#operator/control/status/unit-index.ts';
import type { Extension, Running } from '#operator/extension.ts';
import { Inventory } from '#operator/features/acme/inventory.ts';
import { RegistryWatcher } from '#operator/features/registries/discovery/watcher.ts';
import { Session } from '#operator/fleet/publish/sessions/session.ts';
import { View } from '#operator/fleet/publish/views/view.ts';
import { extensions } from '#operator/startup/extensions.ts';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { connectClient, tryPublish } from '#test/support/clients/mqtt-access.ts';
import { manifest, mock, object, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { startMesh } from '#test/support/gateway/mesh.ts';
import { startWorld, type WorldOptions } from '#test/support/gateway/world.ts';
import { bug, once, plant } from '#test/support/harness/planted-bug.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { reservePort } from '#test/support/ports.ts';

allowLoggedError('a planted bug');

type Objects = Record<string, unknown>[];

const mentionsOdd = (_: unknown, ...args: unknown[]) => /\bodd\b/.test(JSON.stringify(args));
const hasTrigger = (_: unknown, data: Buffer) => data.includes('trigger');

/** A gateway with the pipelines `other` and `odd`, and an open connection of a client of `other`. */
async function startSites(odd: Objects = [mock('odd', 'odd')], options: Partial<WorldOptions> = {}) {
  const port = await reservePort();
  const world = await startWorld({
    manifests: {
      'server.yaml': manifest(server('web', port, [route('/odd', 'odd'), route('/', 'other')])),
      'other.yaml': manifest(mock('other', 'before')),
      'odd.yaml': manifest(...odd),
    },
    graceMs: 0,
    ...options,
  });
  const bystander = new KeptConnection(port);
  await bystander.ask(get('/'));
  return {
    world,
    port,
    async expectOtherServed() {
      expect((await bystander.ask(get('/'))).body).toBe('before');
      await world.write('other.yaml', manifest(mock('other', 'after')));
      expect((await bystander.ask(get('/'))).body).toBe('after');
    },
    async [Symbol.asyncDispose]() {
      await bystander[Symbol.asyncDispose]();
      await world[Symbol.asyncDispose]();
    },
  };
}

/** Responds with the request's path in a header and in the body. */
async function startOrigin() {
  const port = await reservePort();
  const origin = createServer((request, response) => {
    response.setHeader('x-path', request.url ?? '').end(request.url);
  });
  await onceEmitted(origin.listen(port, '127.0.0.1'), 'listening');
  return { port, [Symbol.dispose]: () => void origin.close() };
}

function http2Client(port: number) {
  const session = connect(`http://127.0.0.1:${port}`).on('error', () => {});
  return {
    async get(path: string) {
      const stream = session.request({ ':path': path });
      const [[head], body] = await Promise.all([onceEmitted(stream, 'response'), text(stream)]);
      return [head[':status'], head['x-path'], body];
    },
    [Symbol.dispose]: () => session.destroy(),
  };
}

describe('in the operator', () => {
  const adding = (extension: Extension) => ({ extensions: [extension, ...extensions] });
  const running = (part: Running) => adding({ start: () => Promise.resolve(part) });

  it('a bug in reading an object closes its routes, also at startup', async () => {
    const claims = ({ name }: { name: string }) => (name === 'odd' ? bug() : undefined);
    await using sites = await startSites(undefined, adding({ compile: { claims } }));
    expect((await sites.world.get(sites.port, '/odd')).status).toBe(503);
    expect(sites.world.condition('Pipeline odd', 'Programmed').reason).toBe('InternalError');
    await sites.expectOtherServed();
  });

  it('a bug in reading a document costs that document', async () => {
    await using sites = await startSites(
      undefined,
      adding({ fromDocument: (one) => (mentionsOdd(0, one['metadata']) ? bug() : null) }),
    );
    expect(sites.world.fileFindings('odd.yaml').map(({ code }) => code)).toEqual(['InternalError']);
    await sites.expectOtherServed();
  });

  it('a bug in computing a status costs the status of that object', async () => {
    const status = { kinds: ['Pipeline'], take: bug, describe: (key: string) => (key.endsWith('odd') ? bug() : null) };
    await using sites = await startSites(undefined, running({ status }));
    await sites.expectOtherServed();
    expect(sites.world.condition('Pipeline odd', 'Programmed').reason).toBe('InternalError');
    expect(sites.world.condition('Pipeline other', 'Programmed').status).toBe('True');
    expect((await sites.world.get(sites.port, '/odd')).status).toBe(200);
  });

  it.each(['compiled', 'published'])("a bug in an extension's `%s` keeps only that unit from it", async (hook) => {
    const seen = new Set<string>();
    const take: Running['compiled'] = ({ upserts }) => {
      for (const { unit } of upserts) seen.add(unit.name.includes('odd') ? bug() : unit.name);
    };
    await using sites = await startSites(undefined, running({ [hook]: take }));
    const units = [...sites.world.control.compiler.units().keys()];
    expect([...seen].toSorted()).toEqual(units.filter((name) => !name.includes('odd')).toSorted());
    await sites.expectOtherServed();
  });

  it.each<[string, Extension]>([
    ['start', { start: bug }],
    ['open', { start: () => Promise.resolve({ open: bug }) }],
  ])("a bug in an extension's `%s` costs that feature", async (_, extension) => {
    await using sites = await startSites(undefined, adding(extension));
    await sites.expectOtherServed();
    const page = await fetch(`http://127.0.0.1:${sites.world.operatorAdminPort}/metrics`);
    expect(await page.text()).toMatch(/^easegress_internal_errors_total\{work="feature"\} [1-9]/m);
  });

  it.each<[string, object, string, string]>([
    ['updating a view', View.prototype, 'update', 'feature'],
    ['sending a change', Session.prototype, 'poke', 'connection'],
    ["handling a proxy's message", Session.prototype, 'receive', 'connection'],
    ['the bookkeeping of status', UnitIndex.prototype, 'take', 'feature'],
    ['recording a change', ChangeHistory.prototype, 'published', 'feature'],
    ['the timer of verdicts', ChangeHistory.prototype, 'judge', 'feature'],
  ])('after a bug in %s, the change still reaches the proxy', async (_, owner, method, work) => {
    await using sites = await startSites();
    using planted = plant(owner, method, once());
    sites.world.put('odd.yaml', manifest(mock('odd', 'new')));
    await planted.counted(work);
    await expect.poll(async () => (await sites.world.get(sites.port, '/odd')).body).toBe('new');
    await sites.expectOtherServed();
  });

  it.each<[string, object, string, Objects]>([
    [
      'ACME',
      Inventory.prototype,
      'states',
      [object('AutoCertManager', 'odd', { email: 'a@a.test', directoryURL: 'https://127.0.0.1:1/' })],
    ],
    [
      'a registry',
      RegistryWatcher.prototype,
      'want',
      [object('ServiceRegistry', 'odd', { type: 'consul', endpoints: ['http://127.0.0.1:1'] })],
    ],
  ])('a bug in %s costs that feature, also at startup', async (_, owner, method, objects) => {
    using planted = plant(owner, method);
    await using sites = await startSites(objects);
    await planted.counted('feature');
    await sites.expectOtherServed();
  });
});

describe('in a proxy', () => {
  it('a bug in planning a unit rejects that unit, also in a new proxy', async () => {
    using _bug = plant(FilterEvents.prototype, 'assign', (_, units: { name: string }[]) =>
      units.some(({ name }) => name.includes('odd')),
    );
    await using sites = await startSites();
    expect(sites.world.proxy().runtime.notReady()).toBe(null);
    expect(sites.world.condition('Pipeline odd', 'Programmed').message).toContain('internal error');
    expect((await sites.world.get(sites.port, '/odd')).status).toBe(503);
    await sites.expectOtherServed();
  });

  it.each<[string, object, string, string]>([
    ['starting', PoolMonitor.prototype, 'set', 'unit'],
    ['running', HealthChecker.prototype, 'probe', 'check'],
  ])('a bug in %s a health check leaves its server in use', async (_, owner, method, work) => {
    using origin = await startOrigin();
    using planted = plant(owner, method);
    await using sites = await startSites([proxying('odd', origin.port, { healthCheck: { uri: '/', fails: 1 } })]);
    await planted.counted(work);
    await sites.expectOtherServed();
    expect((await sites.world.get(sites.port, '/odd')).status).toBe(200);
  });

  it.each<[string, object, string, (self: { parts: unknown[] }, data: Buffer) => boolean]>([
    ['parsing a request', MessageParser.prototype, 'next', hasTrigger],
    ['writing a response', WriteBatch.prototype, 'flush', ({ parts }) => parts.join().includes('odd')],
  ])('a bug in %s closes that connection', async (_, owner, method, when) => {
    await using sites = await startSites();
    using planted = plant(owner, method, when);
    await expect(sites.world.get(sites.port, '/odd/trigger')).rejects.toThrow('ECONNRESET');
    await planted.counted('connection');
    await sites.expectOtherServed();
  });

  it("a bug in parsing a server's response fails that call", async () => {
    using origin = await startOrigin();
    await using sites = await startSites([proxying('odd', origin.port)]);
    using _bug = plant(MessageParser.prototype, 'next', (_, data: Buffer) => data.includes('x-path: /odd/trigger'));
    expect((await sites.world.get(sites.port, '/odd/trigger')).status).toBeGreaterThanOrEqual(502);
    expect((await sites.world.get(sites.port, '/odd')).status).toBe(200);
    await sites.expectOtherServed();
  });

  const isFirstBody = once();
  it.each<[string, object, string, (self: { head: unknown }) => boolean]>([
    ['decoding a head', HpackDecoder.prototype, 'decode', once()],
    ['sending data', Sender.prototype, 'fill', ({ head }) => head !== null && isFirstBody()],
  ])('a bug in %s of HTTP/2 closes that connection', async (_, owner, method, when) => {
    await using sites = await startSites();
    using other = http2Client(sites.port);
    using odd = http2Client(sites.port);
    await Promise.all([other.get('/'), odd.get('/')]);
    using planted = plant(owner, method, when);
    await expect(odd.get('/odd')).rejects.toThrow(/./);
    await planted.counted('connection');
    expect(await other.get('/')).toEqual([200, undefined, 'before']);
    await sites.expectOtherServed();
  });

  it('a bug in encoding a head of HTTP/2 resets that stream, and leaves no half-changed table', async () => {
    using origin = await startOrigin();
    await using sites = await startSites([proxying('odd', origin.port)]);
    using client = http2Client(sites.port);
    await client.get('/odd/1');
    {
      // By this time the encoder's table has the fields of a head that is never sent.
      using planted = plant(Sender.prototype, 'endBlock', once());
      await expect(client.get('/odd/2')).rejects.toThrow('NGHTTP2_INTERNAL_ERROR');
      await planted.counted('request');
    }
    for (const path of ['/odd/1', '/odd/2']) expect(await client.get(path)).toEqual([200, path, path]);
  });

  it.each<[string, object, string]>([
    ['reading', Inbox.prototype, 'next'],
    ['the timeouts', MqttConnection.prototype, 'tick'],
  ])('a bug in %s of MQTT closes that connection', async (_, owner, method) => {
    const port = await reservePort();
    const broker = { port, address: '127.0.0.1', anonymous: true, brokerMode: true };
    await using sites = await startSites([object('MQTTProxy', 'odd', broker)]);
    const odd = await connectClient(port, { clientId: 'odd' });
    const closed = new Promise<void>((resolve) => odd.client.once('close', resolve));
    using planted = plant(owner, method, once());
    odd.client.publish('a', 'b', { qos: 1 }, () => {});
    await Promise.all([closed, planted.counted('connection')]);
    await using other = await connectClient(port, { clientId: 'other' });
    expect(await tryPublish(other, 'a', 'b')).toBe(true);
    await sites.expectOtherServed();
  });

  it('a bug in a sidecar costs one call', async () => {
    await using mesh = await startMesh(
      manifest(object('ServiceMesh', 'shop', { services: [{ name: 'a' }, { name: 'b' }] })),
    );
    const [a] = [await mesh.instance('a'), await mesh.instance('b')];
    await mesh.settled();
    using planted = plant(MessageParser.prototype, 'next', hasTrigger);
    await expect(a.call('b', '/trigger')).rejects.toThrow(/./);
    await planted.counted('connection');
    await expect.poll(async () => (await a.call('b', '/')).status).toBe(200);
  });
});
