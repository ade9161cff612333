import { createServer, type Server } from 'node:http';
import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Tests the aggregation sample with servers that only respond once all of them have received a request.

const sample = path.join(import.meta.dirname, '../../../config/samples/aggregation.yaml');
const rest = new AsyncDisposableStack();
const asked: { name: string; body: string; answer: (status: number) => void; closed: Promise<unknown> }[] = [];
let onAsked = (): void => {};
let world: World;
let port = 0;

async function serve(name: string): Promise<number> {
  const server: Server = createServer((request, response) => {
    let body = '';
    request.on('data', (data: Buffer) => (body += data.toString()));
    request.on('end', () => {
      const answer = (status: number): void => void response.writeHead(status).end(JSON.stringify({ server: name }));
      asked.push({ name, body, answer, closed: once(response, 'close') });
      onAsked();
    });
  });
  await listen(server);
  rest.defer(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/** Resolves when `count` servers have received the request. */
function allAsked(count: number): Promise<void> {
  return new Promise((resolve) => {
    onAsked = () => {
      if (asked.length === count) resolve();
    };
    onAsked();
  });
}

beforeAll(async () => {
  port = await reservePort();
  const ports: Record<string, number> = { 8080: port };
  for (const name of ['9001', '9002', '9003']) ports[name] = await serve(name);
  const text = readFileSync(sample, 'utf8')
    .replace(/\b(8080|900[123])\b/g, (found) => String(ports[found]))
    .replace('timeout: 1s', 'timeout: 1h');
  world = rest.use(await startWorld({ manifests: { 'aggregation.yaml': text } }));
});

afterAll(() => rest.disposeAsync());

it('calls all servers before the first has responded, each with the whole body', async () => {
  const answer = world.ask(port, `${get('/', 'home.localhost', 'Content-Length: 5').replace('GET', 'POST')}hello`);
  await allAsked(3);
  expect(asked.map(({ body }) => body)).toEqual(['hello', 'hello', 'hello']);
  for (const one of asked.splice(0)) one.answer(200);
  expect((await answer).body).toBe('{"news":"9003","orders":"9002","users":"9001"}');
});

it('responds with the available results when a server fails', async () => {
  const answer = world.ask(port, get('/', 'home.localhost'));
  await allAsked(3);
  for (const one of asked.splice(0)) one.answer(one.name === '9002' ? 500 : 200);
  expect((await answer).body).toBe('{"news":"9003","users":"9001"}');
});

it('cancels all requests to servers when the client disconnects', async () => {
  const client = connect(port, '127.0.0.1').on('error', () => {});
  client.write(get('/', 'home.localhost'));
  await allAsked(3);
  client.destroy();
  await Promise.all(asked.splice(0).map(({ closed }) => closed));
});
