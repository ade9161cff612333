// Random edits of what a route does. Whenever `diff` reports no change, two real gateways with the old and the new objects
// must give the same responses. diff.long.test.ts edits which route a request takes.

import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { type ClientHttp2Session, connect, createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import { hasErrors } from '#operator/commands/input/check-input.ts';
import { manifest, mock } from '#test/support/fixtures/manifests.ts';
import { editsOf, objectsOfScene, type Scene, scenes } from '#test/support/fixtures/route-scenes.ts';
import { isFullRun } from '#test/support/full-run.ts';
import { diff } from '#test/support/gateway/diff-manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { fc } from '#test/support/property.ts';
import { completion } from '#test/support/servers/model-provider.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

interface Sample {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** The length of a body of zeros. */
  readonly length?: number;
}

const chat = { method: 'POST', path: '/v1/chat/completions' };
const grpcCall = { method: 'POST', path: '/v1/Say', headers: { 'content-type': 'application/grpc' } };
const origin = { origin: 'https://b.test' };
const unsigned: Sample[] = [
  ...['/v1', '/v1/page?a=1', '/v1/mocked', '/v1//%61', '/elsewhere'].map((path) => ({ method: 'GET', path })),
  { method: 'GET', path: '/v1/page', headers: origin },
  { method: 'OPTIONS', path: '/v1/page', headers: { ...origin, 'access-control-request-method': 'GET' } },
  { ...chat, body: JSON.stringify({ model: 'chat', messages: [{ role: 'user', content: 'Hi' }] }) },
  ...[2000, 5e6, 5e7].map((length) => ({ ...chat, length })),
  ...[2000, 5e6].map((length) => ({ ...grpcCall, length })),
];
const samples = unsigned.flatMap((sample) => [sample, { ...sample, headers: { ...sample.headers, 'x-key': '1' } }]);

const zeros = Buffer.alloc(5e6);
const timeoutMs = 30_000;

/** Without the headers that differ between any two requests, or between the ports of the two gateways. */
function lasting(headers: object): object {
  const varying = /^(?:date|x-request-id|x-forwarded-port|content-length|:scheme)$/;
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !varying.test(name)));
}

/** A long body is only announced, so the request ends when the gateway asks for that body. */
function overHttp1(port: number, { method, path, headers, body, length }: Sample): Promise<unknown> {
  const announcement = length === undefined ? {} : { 'content-length': length, expect: '100-continue' };
  const all = { host: 'a.test', ...headers, ...announcement };
  const request = httpRequest({
    host: '127.0.0.1',
    port,
    method,
    path,
    headers: all,
    agent: false,
    signal: AbortSignal.timeout(timeoutMs),
  });
  if (length === undefined) request.end(body);
  return new Promise((resolve, reject) => {
    request.on('error', reject).on('continue', () => resolve('the body is accepted'));
    request.on('response', (response) => {
      const { statusCode: status, headers: fields } = response;
      text(response).then((content) => resolve({ status, headers: lasting(fields), content }), reject);
    });
  }).finally(() => request.destroy());
}

async function overHttp2(session: ClientHttp2Session, { path, headers, length = 0 }: Sample): Promise<unknown> {
  const head = { ':method': 'POST', ':authority': 'a.test', ':path': path, 'content-length': length, ...headers };
  const stream = session.request(head).end(zeros.subarray(0, length));
  const [fields] = (await once(stream, 'response', { signal: AbortSignal.timeout(timeoutMs) })) as [object];
  stream.on('error', () => undefined);
  return lasting(fields);
}

async function responsesOf(port: number): Promise<unknown[]> {
  const session = connect(`http://127.0.0.1:${port}`);
  try {
    return await Promise.all(
      samples.map((sample) => (sample.path === grpcCall.path ? overHttp2(session, sample) : overHttp1(port, sample))),
    );
  } finally {
    session.destroy();
  }
}

const numRuns = isFullRun ? 200 : 15;

it('reports no change only if both gateways respond alike', { timeout: numRuns * 60_000 }, async () => {
  using http = await serveLocally((request, response) => {
    const { method, url, headers } = request;
    const seen = { ...completion(), seen: { method, url, headers: lasting(headers) } };
    request.resume().on('end', () => response.setHeader('Content-Type', 'application/json').end(JSON.stringify(seen)));
  });
  await using grpc = createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
    const fields = { 'content-type': 'application/grpc', 'grpc-status': '0', seen: JSON.stringify(lasting(headers)) };
    stream.on('error', () => undefined).respond(fields, { endStream: true });
  });
  await once(grpc.listen(0, '127.0.0.1'), 'listening');
  const ports = { gateway: await reservePort(2), http: http.port, grpc: (grpc.address() as AddressInfo).port };
  const operatorFlags = { 'ingress-ports': `${ports.gateway},${await reservePort(2)}`, 'nginx-class': 'nginx' };
  const options = { manifests: {}, via: 'in-process', operatorFlags } as const;
  await using old = await startWorld(options);
  await using now = await startWorld({ ...options, flags: { 'port-offset': String(portStep) } });
  const counts = { silent: 0, served: 0, writes: 0 };
  /** Null if an object has errors, because the responses then depend on what the gateway has served before. */
  const serve = async (world: World, scene: Scene): Promise<unknown[] | null> => {
    // The file always changes, and never shrinks, which the gateway would take for a half-written one.
    const objects = manifest(...objectsOfScene(scene, ports), mock('unused', `${counts.writes++}`));
    await world.write('routes.yaml', objects.padEnd(20_000));
    if ([...world.control.compiler.diagnostics().values()].some(hasErrors)) return null;
    return await responsesOf(ports.gateway + (world === old ? 0 : portStep));
  };
  const missed: object[] = [];

  for (const [scene, other] of await fc.sample(fc.tuple(scenes, scenes), { numRuns })) {
    const before = objectsOfScene(scene, ports);
    const expected = await serve(old, scene);
    if (expected === null) continue;
    if (JSON.stringify(expected).includes('seen')) counts.served++;
    for (const edit of editsOf(scene, other)) {
      const after = objectsOfScene({ ...scene, ...edit }, ports);
      if (manifest(...after) === manifest(...before)) continue;
      const { code } = await diff(before, after, [`--ingress-ports=${operatorFlags['ingress-ports']}`]);
      expect([0, 1]).toContain(code);
      const responses = code === 0 ? await serve(now, { ...scene, ...edit }) : null;
      if (responses === null) continue;
      counts.silent++;
      const at = responses.findIndex((response, index) => !isDeepStrictEqual(response, expected[index]));
      if (at !== -1) missed.push({ scene, edit, request: samples[at], before: expected[at], after: responses[at] });
    }
  }
  expect(missed).toEqual([]);
  // The test would prove nothing if `diff` reported every edit, or if the routes were closed.
  expect(counts.silent).toBeGreaterThan(numRuns / 2);
  expect(counts.served).toBeGreaterThan(numRuns / 5);
});
