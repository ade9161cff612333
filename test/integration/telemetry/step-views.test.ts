// What the console, traces, `explain` and `diff` make of steps. The steps are attached to an Ingress.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { allRights, type Rights } from '#operator/admin/console/access/viewer.ts';
import type { ObjectDetail } from '#operator/admin/console/api.ts';
import { Views } from '#operator/admin/console/views/views.ts';
import { explainCommand } from '#operator/commands/explain/explain.ts';
import { explain } from '#proxy/runtime/explain/explain.ts';
import { attaching } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { diff } from '#test/support/gateway/diff-manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { loadRouter } from '#test/support/harness/router.ts';
import { reservePort } from '#test/support/ports.ts';
import { startSpanSink } from '#test/support/servers/spans.ts';
import { startStepServer } from '#test/support/servers/step-server.ts';

const [app, sink] = [await startStepServer(), await startSpanSink()];
const [port, securePort] = [await reservePort(), await reservePort()];
const proxy = { name: 'app', kind: 'Proxy', pools: [{ servers: [{ url: app.url }] }] };
const user = { filter: 'app', namespace: 'user', request: { path: '/text/1', query: { who: 'canary' } } };
const rights = {
  filter: 'app',
  namespace: 'rights',
  each: { in: 'list 1 2' },
  request: { path: '/status/{{ base .req.URL.Path }}' },
};
const audit = {
  filter: 'app',
  namespace: 'audit',
  if: 'eq .req.Method "PUT"',
  reuse: '1m',
  request: { method: 'POST', path: '/audit', form: { a: 'canary' } },
};
const checks = (second: object = rights) => pipeline('checks', [proxy], { flow: [user, second, audit] });
const world = await startWorld({
  graceMs: 0,
  operatorFlags: { 'ingress-ports': `${port},${securePort}` },
  flags: {
    'tracing-endpoint': `http://127.0.0.1:${sink.port}`,
    'tracing-protocol': 'http/json',
    'tracing-sample-rate': '1',
  },
  manifests: {
    'all.yaml': manifest(
      ingress('shop', { rules: [hostRule('shop.test', { '/': 'web' })] }, attaching('Pipeline/checks')),
      ...service('web', app.port),
      checks(),
    ),
  },
});

afterAll(async () => {
  await world[Symbol.asyncDispose]();
  for (const each of [app, sink]) each[Symbol.dispose]();
});

const statuses: number[] = [];
beforeAll(async () => {
  for (const path of ['/200', '/403', '/500', '/500']) statuses.push((await world.get(port, path, 'shop.test')).status);
});

it('lets a request reach the Service of the Ingress only if the steps succeed', () => {
  expect(statuses).toEqual([200, 403, 502, 502]);
  expect(app.lines().filter((line) => /^GET \/\d+$/.test(line))).toEqual(['GET /200']);
});

async function pipelinePage(allowed: Rights): Promise<string> {
  using views = new Views({ control: world.control, loadRouter, portOffset: 0, now: Date.now }, 'files');
  const query = new URLSearchParams({ kind: 'Pipeline', namespace: 'default', name: 'checks' });
  const viewer = { name: 'viewer', rights: () => Promise.resolve(allowed) };
  return await views.answer({ method: 'GET', path: '/api/object', query, body: null }, viewer);
}

it('draws two steps of one filter apart, each with its own failures, for viewers of the Pipeline', async () => {
  const { flows } = JSON.parse(await pipelinePage(allRights)) as ObjectDetail;
  const drawn = flows[0]?.steps.filter(({ type }) => type === 'filter') ?? [];
  expect(drawn.map(({ namespace, request }) => `${namespace}: ${request}`)).toEqual([
    'user: GET /text/1',
    'rights: each: GET /status/{{ base .req.URL.Path }}',
    'audit: reused: POST /audit (form) if eq .req.Method "PUT"',
  ]);
  const shares = drawn.map(({ traffic }) =>
    [traffic?.errorRate, traffic?.failureRate].map((rate) => Math.round((4 * (rate ?? NaN)) / (traffic?.rate ?? NaN))),
  );
  expect(shares).toEqual([
    [0, 0],
    [3, 2],
    [0, 0],
  ]);
  expect(JSON.stringify(flows)).not.toContain('canary');
  await expect(pipelinePage({ ...allRights, object: ({ kind }) => kind !== 'Pipeline' })).rejects.toThrow(/./);
});

it('names the namespace and path template in spans, and counts no call of a loop as a retry', async () => {
  await world.stopProxy(0);
  const named = sink.spans.filter(({ name }) => name === 'step rights');
  expect(named[0]?.attributes).toMatchObject({ 'url.template': rights.request.path, 'easegress.filter': 'app' });
  expect(sink.spans.find(({ name }) => name === 'step audit')?.attributes['easegress.result']).toBe('skipped');
  const calls = sink.spans.filter(({ parentSpanId }) => named.some(({ spanId }) => spanId === parentSpanId));
  expect(calls.length).toBeGreaterThanOrEqual(named.length);
  expect(sink.spans.filter(({ attributes }) => 'http.request.resend_count' in attributes)).toEqual([]);
});

const site = server('web', 8080, [route('/', 'checks')]);

it('explains what each step sends, and not the target of the client', async () => {
  const argv = ['http://a.test:8080/path', '-f', '-'];
  const { out } = await runCommand((...given) => explainCommand(...given, explain), argv, manifest(site, checks()));
  expect(out).toContain('user: GET /text/1 by app (Proxy) → rights: GET /status/{{ base .req.URL.Path }} for each of');
  expect(out).toContain('POST /audit with a form if eq .req.Method "PUT" (reused for up to 60 s)');
  expect(out).not.toContain('asks for');
});

it.each([
  [{ request: { path: '/other' } }, /Other filters\n.*\n.*Step rights\.request\.path changes/],
  [{ request: { ...rights.request, method: 'DELETE' } }, /Step rights\.request\.method: GET → DELETE/],
  [{ if: 'true' }, /Less protected[^]*possibly lost: step rights has a new `if`/],
  [{ accept: [403] }, /Other protection.*\n.*\n.*Step rights\.accept: none → \[403\]/],
  [
    { request: { ...rights.request, copyHeaders: ['Cookie'] } },
    /Other protection.*\n.*\n.*copyHeaders: none → \[Cookie\]/,
  ],
])('reports the change %j of a step', async (change, expected) => {
  expect((await diff([site, checks()], [site, checks({ ...rights, ...change })])).out).toMatch(expected);
});

it('reports a removed step as a possible loss of protection, but not a renamed or added step', async () => {
  const shorter = pipeline('checks', [proxy], { flow: [user, audit] });
  expect((await diff([site, checks()], [site, shorter])).out).toMatch(/Less protected[^]*step rights is removed/);
  for (const before of [shorter, checks({ ...rights, namespace: 'renamed' })])
    expect((await diff([site, before], [site, checks()])).out).not.toContain('Less protected');
});
