// Streams and traces of inline functions, from a client through proxy and runner to a server that the function fetches.

import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';

const inline = `export default async (request, { env }) => {
  const path = request.url.split('/').at(-1);
  await new Promise((resolve) => setTimeout(resolve, 20));
  if (path === 'own') return fetch(env.ORIGIN, { headers: { b3: '0' } });
  if (path !== 'pulled') return fetch(env.ORIGIN + path);
  const pull = async (out) => { out.enqueue(await (await fetch(env.ORIGIN)).bytes()); out.close(); };
  return new Response(new ReadableStream({ pull }, { highWaterMark: 0 }));
}`;

const open = new Set<ServerResponse>();
const origin = createServer(({ url, headers }, response) => {
  open.add(response.on('close', () => open.delete(response)));
  if (url === '/silent') return;
  if (url === '/stalls') return void response.write('.');
  if (url !== '/flows') return void response.end(JSON.stringify(headers));
  let left = 70;
  const timer = setInterval(() => (left-- > 0 ? response.write('.') : response.end()), 100);
  response.on('close', () => clearInterval(timer));
});
let world: World;
let port: number;
let tracedPort: number;

const call = (path: string, headers = {}): Promise<Response> =>
  fetch(`http://127.0.0.1:${port}/fn/default/${path}`, { headers });

beforeAll(async () => {
  const originPort = await reservePort();
  [port, tracedPort] = [await reservePort(), await reservePort()];
  await once(origin.listen(originPort, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${originPort}/`;
  const spec = { runtime: 'inline', source: { inline }, env: [{ name: 'ORIGIN', value: url }] };
  const objects = manifest(
    object('FunctionSpec', 'plain', spec),
    object('FunctionSpec', 'total', { ...spec, timeout: '3s' }),
    object('FunctionSpec', 'idle', { ...spec, timeout: '3s', streamIdleTimeout: '3s' }),
    object('FunctionSpec', 'zero', { ...spec, streamIdleTimeout: '0s' }),
    server('traced', tracedPort, [route('/', 'call')], {
      tracing: { serviceName: 'web', exporter: { zipkin: { endpoint: url } } },
    }),
    pipeline('call', [{ name: 'call', kind: 'Function', function: 'plain' }]),
  );
  const operatorFlags = { 'ingress-ports': `${port},${await reservePort()}` };
  world = await startWorld({ manifests: { 'all.yaml': objects }, operatorFlags });
  const isReady = (name: string): boolean => world.condition(`FunctionSpec ${name}`, 'Ready').status === 'True';
  await world.until('the functions are ready', () => ['plain', 'total', 'idle'].every(isReady));
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  origin.close().closeAllConnections();
});

describe('`streamIdleTimeout`', () => {
  it('lets a stream flow past `timeout`, and ends one that stalls or never starts', async () => {
    allowLoggedError('the time limit of the function is over');
    const outcomeOf = async (path: string): Promise<string> => {
      const response = await call(path);
      return response.ok ? response.text().catch(() => 'cut off') : String(response.status);
    };
    const outcomes = await Promise.all(['idle/flows', 'idle/stalls', 'idle/silent', 'total/flows'].map(outcomeOf));
    expect(outcomes).toEqual(['.'.repeat(70), 'cut off', '504', 'cut off']);
    await expect.poll(() => open.size).toBe(0);
    await expect
      .poll(() => world.proxy().metrics.render('prometheus'))
      .toContain('easegress_function_failures_total{function="default/idle",reason="timeout"} 2');
  });

  it('cannot be zero', () => {
    expect(world.condition('FunctionSpec zero', 'Accepted').message).toMatch(/streamIdleTimeout.*more than `0s`/);
  });
});

describe('`fetch`', () => {
  const parent = (digit: number): string => `00-${String(digit).repeat(32)}-b7ad6b7169203331-01`;

  it.each(['headers', 'pulled'])('passes on the trace of its own call, without baggage: %s', async (path) => {
    const traces = [{ traceparent: parent(1), tracestate: 'a=1' }, { traceparent: parent(2) }, { b3: '1' }, {}];
    const sent = traces.map(async (trace) => {
      const response = await call(`plain/${path}`, { ...trace, baggage: 'user=ann' });
      const { traceparent, tracestate, b3, baggage } = (await response.json()) as Record<string, string>;
      return { traceparent, tracestate, b3, baggage };
    });
    expect(await Promise.all(sent)).toEqual(traces);
  });

  it('adds nothing to a request that has a trace header', async () => {
    const headers: unknown = await (await call('plain/own', { traceparent: parent(1) })).json();
    expect(headers).toHaveProperty('b3', '0');
    expect(headers).not.toHaveProperty('traceparent');
  });

  it('passes on a trace that the proxy has started', async () => {
    expect((await world.get(tracedPort, '/headers')).body).toMatch(/"traceparent":"00-[\da-f]{32}-/);
  });
});
