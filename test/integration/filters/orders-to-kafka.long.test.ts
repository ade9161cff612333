import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { GatewayProcess } from '#test/support/gateway/gateway-process.ts';
import { skippedBecause } from '#test/support/full-run.ts';
import { installKafka, type KafkaServer, startKafka } from '#test/support/servers/kafka-server.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { responseTo } from '#proxy/common/process/outbound.ts';
import { startStandInServices } from '#test/support/servers/stand-in-services.ts';
import { serveLocally } from '#test/support/servers/spans.ts';
import { startWorld } from '#test/support/gateway/world.ts';

// Tests the recipe end to end: a login, a policy that admits the user, and a real broker that receives the order.

const installed = installKafka();
const reason = 'reason' in installed ? skippedBecause(installed.reason) : '';
const recipe = path.join(import.meta.dirname, '../../../config/samples/cookbook/orders-to-kafka.yaml');

describe.skipIf(reason !== '')(`orders-to-kafka.yaml${reason}`, () => {
  const rest = new AsyncDisposableStack();
  const ports = new Map<string, number>();
  let broker: KafkaServer;

  beforeAll(async () => {
    broker = rest.use(await startKafka('jars' in installed ? installed.jars : ''));
    ports.set('8080', await reservePort());
    ports.set('9004', rest.use(await startStandInServices()).port);
    ports.set('9092', Number(broker.address.split(':')[1]));
    const text = readFileSync(recipe, 'utf8').replace(/\b(8080|9004|9092)\b/g, (found) => String(ports.get(found)));
    rest.use(await startWorld({ manifests: { 'recipe.yaml': text }, via: 'in-process' }));
  }, 180_000);
  afterAll(() => rest.disposeAsync());

  const ask = async (url: string, cookie = '', body?: string, more = {}) => {
    const headers = { host: 'orders-to-kafka.localhost:8080', cookie, ...more };
    const options = { hostname: '127.0.0.1', port: ports.get('8080'), method: body ? 'POST' : 'GET', headers };
    const response = await responseTo(request(url, options), body);
    return { status: response.statusCode, headers: response.headersDistinct, body: await readText(response) };
  };
  const cookiesOf = ({ headers }: Awaited<ReturnType<typeof ask>>): string =>
    (headers['set-cookie'] ?? []).map((cookie) => cookie.slice(0, cookie.indexOf(';'))).join('; ');

  it('accepts the order of a logged-in user', async () => {
    const site = 'http://orders-to-kafka.localhost:8080/';
    let start = await ask(site);
    // Repeat until the provider has been discovered.
    await expect.poll(async () => (start = await ask(site)).status).toBe(302);
    const page = await fetch(start.headers['location']?.[0] ?? '', { redirect: 'manual' });
    const back = await ask(page.headers.get('location') ?? '', cookiesOf(start));
    expect(back.status).toBe(302);
    const ordered = await ask(site, cookiesOf(back), '{"tea": 2}');
    expect([ordered.status, ordered.body]).toEqual([202, 'Thank you for your order.']);
    expect((await broker.read('orders', 1)).map(({ value }) => value.toString())).toEqual(['{"tea": 2}']);
    expect((await ask(site, '', '{"tea": 3}', { 'Sec-Fetch-Mode': 'cors' })).status).toBe(401);
  }, 60_000);

  it('gets the copies of a site, whoever responds and however the body is sent', async () => {
    using app = await serveLocally((incoming, response) => incoming.pipe(response));
    const port = await reservePort();
    const rules = Object.entries({ '/hook': 202, '/refused': 403 }).map(([to, code]) => ({
      match: { path: to },
      code,
    }));
    const unreachable = {
      filter: { headers: { 'X-Down': { exact: 'yes' } } },
      servers: [{ url: `http://127.0.0.1:${await reservePort()}` }],
    };
    const filters = [
      { name: 'kafka', kind: 'Kafka', backend: [broker.address], topic: { default: 'copies' } },
      { name: 'own', kind: 'Mock', rules },
      { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${app.port}` }] }, unreachable] },
    ];
    const web = manifest(server('web', port, [route('/', 'site')]), pipeline('site', filters));
    await using _ = await startWorld({ manifests: { 'web.yaml': web }, via: 'in-process' });
    const sent: string[] = [];
    for (const [to, status] of Object.entries({ '/page': 200, '/hook': 202, '/refused': 403, '/down': 503 })) {
      for (const framing of [{}, { 'Transfer-Encoding': 'chunked' }]) {
        const headers = { ...framing, 'X-Down': to === '/down' ? 'yes' : 'no' };
        const body = `${to} ${sent.length}`;
        sent.push(body);
        const response = await responseTo(request(`http://127.0.0.1:${port}${to}`, { method: 'POST', headers }), body);
        expect([response.statusCode, await readText(response)]).toEqual([status, status === 200 ? body : '']);
      }
    }
    const copies = (await broker.read('copies', sent.length)).map(({ value }) => value.toString());
    expect(copies.toSorted()).toEqual(sent.toSorted());
  }, 60_000);

  it('delivers an order that the gateway accepted just before it shut down', async () => {
    const port = await reservePort();
    const filters = [
      { name: 'kafka', kind: 'Kafka', backend: [broker.address], topic: { default: 'last' }, sync: false },
      { name: 'accepted', kind: 'Mock', rules: [{ match: {}, code: 202 }] },
    ];
    const web = manifest(server('web', port, [route('/orders', 'last')]), pipeline('last', filters));
    await using gateway = await GatewayProcess.start({ 'web.yaml': web });
    const url = `http://127.0.0.1:${port}/`;
    await expect.poll(async () => (await fetch(url)).status).toBe(404);
    broker.pause();
    const { status } = await fetch(`${url}orders`, { method: 'POST', body: 'order' });
    // Long enough that a gateway that did not wait would have exited.
    setTimeout(() => broker.resume(), 1000);
    await gateway.shutDown();
    expect(status).toBe(202);
    expect((await broker.read('last', 1)).map(({ value }) => value.toString())).toEqual(['order']);
  }, 60_000);
});
