// Tests the data behind the console's "why" view: explanations from the operator, and failures and samples from the
// threads of two proxies.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { explainWhy } from '#operator/admin/explain/explain.ts';
import { readFailures, readSample } from '#operator/admin/explain/requests.ts';
import type { Sample, SampleQuestion, Why, WhyQuestion } from '#operator/admin/explain/types.ts';
import { get } from '#test/support/clients/answers.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { manifest, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { loadRouter } from '#test/support/harness/router.ts';
import { until } from '#test/support/until.ts';

const parts = new AsyncDisposableStack();
let world: World;
let port = 0;

const web = { kind: 'HTTPServer', namespace: 'default', name: 'web' };
const other = { kind: 'HTTPServer', namespace: 'team', name: 'other' };

beforeAll(async () => {
  port = await reservePort(2);
  const echo = parts.use(await startEchoUpstream('echo')).port;
  const broken = { name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 502 }] };
  const paths = [route('/shop', 'shop'), route('/down', 'down'), route('/gone', 'gone')];
  const team = [
    server('other', port, [], { rules: [{ host: 'b.test', paths: [route('/', 'broken')] }] }),
    pipeline('broken', [broken]),
  ].map((one, index) => ({ ...one, metadata: { name: index === 0 ? 'other' : 'broken', namespace: 'team' } }));
  const text = manifest(
    server('web', port, [], { rules: [{ host: 'a.test', paths }] }),
    proxying('shop', echo),
    proxying('down', await reservePort()),
    ...team,
  );
  world = parts.use(await startWorld({ manifests: { 'web.yaml': text }, proxies: 2 }));
});

afterAll(() => parts.disposeAsync());

async function sample(question: SampleQuestion): Promise<Sample> {
  const result = await readSample(world.control, question);
  if ('bad' in result) throw new Error(result.bad.message);
  return result;
}

async function why(question: WhyQuestion): Promise<Why> {
  const result = await explainWhy({ ...world.control, loadRouter }, question);
  if ('bad' in result) throw new Error(result.bad.message);
  return result;
}

describe('failures and samples', () => {
  it('come from all proxies, with their layer and objects, and without secrets', async () => {
    const questions = [{ filter: 'path == /shop* and status == 2xx' }, { filter: '', scope: { namespace: 'team' } }];
    for (const question of questions) expect(await sample(question)).toMatchObject({ requests: [], missing: [] });
    const secrets = ['Cookie: id=canary', 'Authorization: Bearer canary', 'X-Key: canary', 'User-Agent: <b>me</b>'];
    await world.ask(port, get('/shop;sid=canary?key=canary', 'a.test', ...secrets));
    await world.ask(port + portStep, get('/down?canary', 'a.test', ...secrets));
    await world.get(port, '/', 'b.test');
    await world.get(port + portStep, '/', 'unknown.test');

    const failures = await readFailures(world.control);
    expect(failures.requests.toSorted((a, b) => a.status - b.status)).toMatchObject([
      { host: 'unknown.test', status: 404, failure: { kind: 'refusal', layer: 'router' }, objects: [] },
      { status: 502, failure: { kind: 'error', layer: 'pipeline', code: '' }, objects: [other] },
      {
        target: '/down?***',
        failure: { layer: 'upstream', code: 'ConnectFailed' },
        objects: [web],
        pipelineObjects: [{ kind: 'Pipeline', name: 'down' }],
      },
    ]);
    expect((await readFailures(world.control, { kind: 'refusal' })).requests).toHaveLength(1);

    let samples: Sample[] = [];
    await until('the samples have requests', async () => {
      samples = await Promise.all(questions.map(sample));
      return samples.every(({ requests }) => requests.length > 0);
    });
    expect(samples).toMatchObject([
      {
        requests: [{ target: '/shop;***?key=***', requestHeaders: [['user-agent', '<b>me</b>']], objects: [web] }],
        counts: { seen: 4, matched: 1 },
      },
      { requests: [{ host: 'b.test', objects: [other] }], counts: { seen: 1, matched: 1 } },
    ]);
    expect(JSON.stringify([failures, samples])).not.toContain('canary');
    expect(await world.metrics()).toContain('easegress_proxy_sample_refused_total 0');
  });

  it('reject an invalid filter in the operator, and in a proxy that gets it anyway', async () => {
    expect(await readSample(world.control, { filter: 'status > 5 and stats > 1' })).toEqual({
      bad: { field: 'filter', position: 15, message: '"stats" is not a field; try `status == 5xx`' },
    });
    const { answers, missing } = await world.control.askFleet('sample', { filter: '(', units: null });
    expect([answers.length, missing.length]).toEqual([0, 2]);
    expect((await world.get(port, '/shop')).status).toBe(200);
  });
});

describe('explanations', () => {
  it('lead from the listener to the servers, and name the objects of each part', async () => {
    const [answer] = (await why({ url: `http://a.test:${port}/shop/cart` })).answers;
    expect(answer).toMatchObject({ isServed: true, status: null, routesOmitted: 0 });
    expect(answer?.steps.map(({ layer, objects }) => [layer, objects.map(({ name }) => name).join()])).toEqual([
      ['listener', ''],
      ['host', 'web'],
      ['route', 'web'],
      ['pipeline', 'shop'],
      ['path', 'shop,web'],
      ['upstream', 'shop'],
    ]);
    expect(answer?.routes).toMatchObject([
      { verdict: 'selected', objects: [web] },
      { verdict: 'path', objects: [web] },
      { verdict: 'path', objects: [web] },
    ]);
  });

  it.each([
    ['a.test', '/gone', 'pipeline', 503],
    ['a.test', '/else', 'route', 404],
    ['c.test', '/', 'host', 404],
  ])('end where the request for %s%s ends', async (host, target, layer, status) => {
    const [answer] = (await why({ url: `${host}${target}` })).answers;
    expect(answer).toMatchObject({ isServed: false, status });
    expect(answer?.steps.at(-1)).toMatchObject({ layer, isOk: false });
    expect((await world.get(port, target, host)).status).toBe(status);
  });

  it('include the findings of the objects along the way, and no others', async () => {
    const findingsOf = async (url: string) => (await why({ url })).answers[0]?.findings;
    expect(await findingsOf('a.test/gone')).toMatchObject([{ code: 'PipelineNotFound', object: web }]);
    expect(await findingsOf('b.test')).toEqual([]);
  });

  it('say where a host is served if it was requested on another port', async () => {
    expect(await why({ url: 'b.test:1/' })).toMatchObject({
      answers: [],
      claims: [{ object: other, reasons: [`served on port ${port} (http)`] }],
    });
  });

  it("take the host from a Host header, and accept a port with the proxy's offset", async () => {
    const question = { url: `localhost:${port + 7}/`, method: 'post', headers: ['', 'host: b.test'] };
    expect(await explainWhy({ ...world.control, loadRouter, portOffset: 7 }, question)).toMatchObject({
      method: 'POST',
      answers: [{ url: 'http://b.test/', isServed: true }],
    });
  });

  it.each([
    ['url', { url: '/path' }],
    ['url', { url: `a.test/${'x'.repeat(9000)}` }],
    ['method', { url: 'a.test', method: 'G T' }],
    ['ip', { url: 'a.test', ip: 'me' }],
    ['headers', { url: 'a.test', headers: ['Bearer canary'] }],
    ['headers', { url: 'a.test', headers: Array.from({ length: 101 }, () => 'A: 1') }],
  ])('name the field %s if it is invalid', async (field, question) => {
    const result = await explainWhy({ ...world.control, loadRouter }, question);
    expect(result).toMatchObject({ bad: { field } });
    expect(JSON.stringify(result)).not.toContain('canary');
  });
});
