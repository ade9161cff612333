// What clients get from routes that copy requests to Kafka while Kafka is down.

import { request } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { afterAll, describe, expect, it } from 'vitest';
import { responseTo } from '#proxy/common/process/outbound.ts';
import { attaching } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

const [port, guardedPort, ingressPort] = [await reservePort(), await reservePort(), await reservePort()];
const app = await serveLocally((incoming, response) => {
  if (incoming.url === '/stream') return void incoming.pipe(response);
  void buffer(incoming).then(({ length }) => response.end(`got ${length}`));
});

const topic = { default: 'visits', dynamic: { header: 'X-Topic' } };
const kafka = { name: 'kafka', kind: 'Kafka', backend: [`127.0.0.1:${await reservePort()}`], topic };
const mock = (match: object, code: number) => ({ name: 'mock', kind: 'Mock', rules: [{ match, code }] });
const hooks = mock({ pathPrefix: '/hooks' }, 202);
const password = { name: 'password', kind: 'Validator', basicAuth: { users: 'ada:{PLAIN}word' } };
const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${app.port}` }] }] };
const attached = { shop: [kafka, hooks], wiki: [kafka, password, hooks], orders: [kafka, mock({}, 303)] };
const own = {
  before: [kafka, hooks, proxy],
  after: [proxy, kafka],
  written: [{ ...kafka, sync: false }, hooks, proxy],
};
const objects = manifest(
  ...service('app', app.port),
  ...Object.entries({ ...attached, ...own }).map(([name, filters]) => pipeline(name, filters)),
  ...Object.keys(attached).map((name) =>
    ingress(name, { rules: [hostRule(name, { '/': 'app' })] }, attaching(`Pipeline/${name}`)),
  ),
  object('HTTPServer', 'web', {
    port,
    clientMaxBodySize: -1,
    rules: [...Object.keys(own), 'wiki', 'strict'].map((host) => ({ host, paths: [route('/', host)] })),
  }),
  object('GlobalFilter', 'audit', { beforePipeline: { filters: attached.wiki } }),
  pipeline('plain', [proxy]),
  object('Pipeline', 'strict', {
    flow: [{ filter: 'kafka', jumpIf: { parseErr: 'END' } }, { filter: 'proxy' }],
    filters: [kafka, proxy],
  }),
  server('guarded', guardedPort, [route('/', 'plain')], { globalFilter: 'audit' }),
);
const operatorFlags = { 'ingress-ports': `${ingressPort},${await reservePort()}` };
const world = await startWorld({ manifests: { 'all.yaml': objects }, operatorFlags });
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  app[Symbol.dispose]();
});

interface Sent {
  readonly body?: string | Buffer;
  readonly headers?: Readonly<Record<string, string>>;
  readonly port?: number;
}

async function ask(host: string, path: string, { body, headers, ...to }: Sent = {}): Promise<string> {
  const target = { host: '127.0.0.1', port: to.port ?? (host in own ? port : ingressPort), path };
  const sent = request({ ...target, method: body === undefined ? 'GET' : 'POST', headers: { host, ...headers } });
  const response = await responseTo(sent, body);
  return `${response.statusCode} ${String(await buffer(response))}`.trim();
}

const chunked = { 'Transfer-Encoding': 'chunked' };
const noTopic = { 'X-Topic': 'not a topic' };
const ada = { Authorization: `Basic ${btoa('ada:word')}` };

describe.each(['shop', 'before', 'after', 'written'])('the backend of `%s` responds', (host) => {
  it.each<[string, Sent]>([
    ['a visit', {}],
    ['an order', { body: 'tea' }],
    ['an upload without a length', { body: Buffer.alloc(200_000), headers: chunked }],
    ['a request without a valid topic', { body: 'tea', headers: noTopic }],
  ])('to %s', async (_, sent) => expect(await ask(host, '/', sent)).toBe(`200 got ${sent.body?.length ?? 0}`));
});

it.each([{}, chunked])('passes on an upload that is too large for a message, with %j', async (headers) => {
  expect(await ask('before', '/', { body: Buffer.alloc(5_000_000), headers })).toBe('200 got 5000000');
});

it('names the cause if the flow ends at a request that cannot be copied', async () => {
  expect(await ask('strict', '/', { port, body: 'tea' })).toBe('200 got 3');
  expect(await ask('strict', '/', { port, body: 'tea', headers: noTopic })).toBe('400');
  const headers = { 'Content-Length': '5000000', Expect: '100-continue' };
  expect(await ask('strict', '/', { port, body: '', headers })).toBe('413');
});

it('goes on serving when the queue is full', async () => {
  for (let sent = 0; sent < 6; sent++)
    expect(await ask('written', '/', { body: Buffer.alloc(4_000_000) })).toBe('200 got 4000000');
});

it('lets a stream get its response before it ends', async () => {
  const sent = request({ host: '127.0.0.1', port, path: '/stream', method: 'POST', headers: { host: 'before' } });
  const first = new Promise((resolve) => sent.on('response', (response) => response.once('data', resolve)));
  sent.write('ping');
  expect(String(await first)).toBe('ping');
  sent.end();
});

it('confirms no write that Kafka does not have', async () => {
  const answers = await Promise.all([
    ask('shop', '/hooks', { body: 'order' }),
    ask('shop', '/hooks', { body: 'order', headers: chunked }),
    ask('before', '/hooks', { body: 'order' }),
    ask('orders', '/', { body: 'order' }),
  ]);
  expect(new Set(answers)).toEqual(new Set(['500 {"err":"the message was not sent","code":500}']));
  expect(await ask('shop', '/hooks', { body: 'order', headers: noTopic })).toBe('400');
}, 30_000);

it("sends a filter's own response to a read, and to a write if `sync` is false", async () => {
  expect([await ask('shop', '/hooks'), await ask('written', '/hooks', { body: 'click' })]).toEqual(['202', '202']);
});

it.each([ingressPort, guardedPort])('lets a password after the copy guard the backend', async (at) => {
  expect(await ask('wiki', '/', { port: at, headers: ada })).toBe('200 got 0');
  expect(await ask('wiki', '/', { port: at, body: 'edit', headers: chunked })).toMatch(/^401/);
});

it('closes a route on which no backend follows that password', async () => {
  expect(await ask('wiki', '/hooks', { port, headers: ada })).toMatch(/^503/);
});
