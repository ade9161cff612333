// Isolated: the tests advance the clock of their thread at chosen places, so the machine's load does not matter.
//
// Which host a thread that is short of CPU charges for work that happens after a request has begun.

import zlib from 'node:zlib';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { EngineClient } from '#proxy/filters/waf/engine/client.ts';
import { Backlog } from '#proxy/listeners/overload/backlog.ts';
import { Shortages } from '#proxy/runtime/main/overload/shortages.ts';
import { get } from '#test/support/clients/answers.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';

const report = JSON.stringify({ text: 'report '.repeat(40_000) });
const origin = await startRawOrigin((connection) =>
  connection.onRequest(() => connection.send(answer(report).replace('\r\n', '\r\nContent-Type: application/json\r\n'))),
);
const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${origin.port}` }] }] };
const builder = (text: string) => ({
  name: 'build',
  kind: 'ResponseBuilder',
  template: `body: '{{ upper ${text} | len }}'`,
});
const filters = {
  compressed: [{ ...proxy, compression: {} }],
  template: [proxy, builder('.responses.DEFAULT.Body')],
  upload: [builder('.requests.DEFAULT.Body')],
  firewall: [{ name: 'waf', kind: 'WAF' }, proxy],
};
const port = await reservePort();
const rules = Object.keys(filters).map((host) => ({ host, paths: [route('/', host)] }));
const pipelines = Object.entries(filters).map(([name, list]) => pipeline(name, list));
const costMs = 2000;
vi.spyOn(EngineClient.prototype, 'run').mockResolvedValue({ engineMs: costMs });
const world = await startWorld({
  manifests: { 'web.yaml': manifest(server('web', port, [], { rules }), ...pipelines) },
});

let addedMs = 0;
const now = performance.now.bind(performance);
vi.spyOn(performance, 'now').mockImplementation(() => now() + addedMs);
const admits = Reflect.get(Backlog.prototype, 'admits');
const charge = vi.spyOn(Backlog.prototype, 'charge');

afterEach(() => void charge.mockClear());
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  await origin[Symbol.asyncDispose]();
});

it('measures nothing while the thread keeps up', async () => {
  expect([(await world.get(port, '/', 'template')).status, charge.mock.calls]).toEqual([200, []]);
});

it.each(Object.keys(filters))('charges the host for its later work: %s', async (host) => {
  using _queued = vi.spyOn(Backlog.prototype, 'admits').mockImplementation(function (this: Backlog, at) {
    admits.call(this, at);
    return false;
  });
  const [{ deflateRawSync }, toUpperCase, before] = [zlib, Reflect.get(String.prototype, 'toUpperCase'), addedMs];
  using _compression = vi.spyOn(zlib, 'deflateRawSync').mockImplementation((...args) => {
    addedMs += costMs;
    return deflateRawSync(...args);
  });
  using _template = vi.spyOn(String.prototype, 'toUpperCase').mockImplementation(function (this: string) {
    if (this.length === report.length) addedMs += costMs;
    return toUpperCase.call(this);
  });
  const body = host === 'upload' ? report : '';
  const fields = `\r\nAccept-Encoding: gzip\r\nConnection: close\r\nContent-Length: ${body.length}\r\n`;
  await using client = new RawClient(port).send(get('/', host).replace('\r\n', fields) + body);
  await client.untilEnd();
  const chargedMs = charge.mock.calls.reduce((sum, [queue, ms]) => sum + (queue.host === host ? ms : 0), 0);
  expect(chargedMs).toBeGreaterThanOrEqual(Math.max(costMs, addedMs - before));
});

it('names the host that takes the most time, although nothing is refused', () => {
  const shortages = new Shortages({ warn() {} });
  const hosts = Object.entries({ shop: 90, reports: 800 }).map(([host, usedMs]) => ({ host, usedMs, refused: 0 }));
  const rest = { ports: [], memory: { used: 0, limit: 1 }, lost: { descriptors: 0, budget: 0 }, unaccepted: () => 0 };
  for (const at of [0, 1000, 2000]) {
    shortages.add({ waitMs: 400, hosts, pools: [], refusedHandshakes: 0 });
    shortages.sample({ busy: 1, ...rest }, at);
  }
  expect([...shortages.states(2000)][0]?.reason).toMatch(/^requests for reports take the most time, .* 400 ms;/);
});
