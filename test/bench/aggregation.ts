// Response time of the aggregation sample, whose three services take 20 ms each. Requests are sent one at a time.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { get } from '#test/support/clients/answers.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { atMost, type Figure, median } from './figures.ts';

const serviceMs = 20;
const warmUp = 100;
const measured = 100;

/** Includes a new client connection. */
export async function measureAggregation(): Promise<Figure[]> {
  await using stack = new AsyncDisposableStack();
  const port = await reservePort();
  const ports: Record<string, number> = { 8080: port };
  for (const name of ['9001', '9002', '9003']) {
    const server = createServer((_, response) => {
      setTimeout(() => response.end(JSON.stringify({ server: name })), serviceMs);
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    stack.defer(() => server.close().closeAllConnections());
    ports[name] = (server.address() as AddressInfo).port;
  }
  const sample = readFileSync(join(import.meta.dirname, '../../config/samples/aggregation.yaml'), 'utf8');
  const text = sample.replace(/\b(8080|900[123])\b/g, (found) => String(ports[found]));
  const world = stack.use(await startWorld({ manifests: { 'aggregation.yaml': text } }));
  const times: number[] = [];
  for (let i = 0; i < warmUp + measured; i++) {
    const began = performance.now();
    const { body } = await world.ask(port, get('/', 'home.localhost'));
    if (i >= warmUp) times.push(performance.now() - began);
    if (body !== '{"news":"9003","orders":"9002","users":"9001"}') throw new Error(`incomplete response: ${body}`);
  }
  return [atMost('three parallel services of 20 ms: median', 25, median(times), ' ms')];
}
