// Tests how long idle connections stay open by default. Load balancers keep idle connections too, and if the gateway
// closes first, a request that is just being sent is lost.

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import type { RawObject } from '#operator/resources/object.ts';
import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import { fleetCompiler } from '#test/support/harness/fleet-compiler.ts';
import { startHttp1 } from '#test/support/harness/http1-harness.ts';
import { get } from '#test/support/clients/http2-peer.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { createCompiler } from '#test/support/extensions.ts';

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance', 'Date'] });
});
afterEach(() => {
  vi.useRealTimers();
});

const awsIdle = 60_000;
const request = 'GET / HTTP/1.1\r\nHost: a.test\r\n\r\n';

/** `alwaysOpen`: the Ingress ports are open even if there is no Ingress. */
function ofFiles(alwaysOpen: boolean, objects: readonly RawObject[]): ReturnType<typeof fleetCompiler> {
  const compiler = createCompiler({ portMode: 'files', ingress: { ...ingressOfFiles, alwaysOpen } });
  compiler.update(objects.map((object) => ({ type: 'upsert', object })));
  return compiler;
}

it.each([
  ['a fleet', () => fleetCompiler([])],
  ['an HTTPServer', () => ofFiles(false, [rawObject('HTTPServer', 'a', { port: 8080 })])],
  ['Ingresses', () => ofFiles(true, [])],
])('an idle connection to a port of %s outlives the idle timeouts of load balancers', async (_, compile) => {
  const units = [...compile().units().values()].map(({ unit }) => unit);
  const content = units.find(({ kind }) => kind === 'listener')?.content as ListenerContent;
  await using harness = await startHttp1({ content: { ...content, address: '127.0.0.1', port: 0, protocol: 'http' } });
  const client = harness.client().send(request);
  const other = harness.http2().hello();
  await client.untilReceived('\r\n\r\n');
  await other.headers(1, get).untilDone(1);
  vi.advanceTimersByTime(awsIdle + 10_000);
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect([client.ended, other.goaway]).toEqual([false, -1]);
  client.received = '';
  await client.send(request).untilReceived('\r\n\r\n');
  expect(client.received).toMatch(/^HTTP\/1.1 200 /);
  await other.headers(3, get).untilDone(3);
  expect(other.status(3)).toBe(200);
});
