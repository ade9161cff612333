// Inline functions from a folder, through a proxy and the runner that the operator starts as its child.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { reportMeasurement } from '#test/support/full-run.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';

allowLoggedError(
  'Error: no database',
  'has blocked its worker',
  'runner exceeds its memory bound',
  /function failed.*"default\/events"/,
);

let world: World;
let port: number;

function manifest(name: string, inline: string, more: object = {}): string {
  const spec = { runtime: 'inline', source: { inline }, ...more };
  return JSON.stringify({
    apiVersion: 'easegress.megaease.com/v1alpha1',
    kind: 'FunctionSpec',
    metadata: { name },
    spec,
  });
}

const answering = (text: string): string => `export default () => new Response('${text}')`;
const call = (name: string, path = '', init?: RequestInit): Promise<Response> =>
  fetch(`http://127.0.0.1:${port}/fn/default/${name}${path}`, init);
const text = async (name: string, path = ''): Promise<string> => (await call(name, path)).text();

async function deploy(name: string, inline: string, more: object = {}, status = 'True'): Promise<void> {
  await world.write(`${name}.yaml`, manifest(name, inline, more));
  await world.until(
    `${name} is Ready=${status}`,
    () => world.condition(`FunctionSpec ${name}`, 'Ready').status === status,
  );
}

beforeAll(async () => {
  port = await reservePort();
  world = await startWorld({ manifests: {}, operatorFlags: { 'ingress-ports': `${port},${await reservePort()}` } });
  await deploy('other', answering('other'));
});
afterAll(() => world[Symbol.asyncDispose]());

describe('an update', () => {
  it('fails no request, and only the new code responds once it is ready', async () => {
    await deploy('hello', answering('one'));
    const answers: string[] = [];
    const stop = new AbortController();
    const load = Array.from({ length: 4 }, async () => {
      while (!stop.signal.aborted) {
        const response = await call('hello');
        answers.push(`${response.status} ${await response.text()}`);
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
    });
    await expect.poll(() => answers.length).toBeGreaterThan(0);
    for (const version of ['two', 'three', 'four']) {
      await deploy('hello', answering(version));
      expect(await text('hello')).toBe(version);
    }
    stop.abort();
    await Promise.all(load);
    expect(answers.filter((answer) => !/^200 (one|two|three|four)$/.test(answer))).toEqual([]);
  });

  it('leaves the old code serving if it throws at load, and the condition names the line', async () => {
    await deploy('fragile', answering('good'));
    await deploy(
      'fragile',
      `const port: number = 1;\nthrow new Error('no database');\n${answering('bad')}`,
      {},
      'False',
    );
    expect(world.condition('FunctionSpec fragile', 'Ready')).toMatchObject({
      reason: 'FunctionLoadFailed',
      message: expect.stringContaining('line 2, column 7: Error: no database') as string,
    });
    expect(await text('fragile')).toBe('good');
  });
});

it('returns 504 at the time limit, and replaces a looping worker while others respond', async () => {
  const code = `export default async ({ url }) => {
    if (url.endsWith('/sleep')) await new Promise((resolve) => setTimeout(resolve, 5000));
    if (url.endsWith('/loop')) for (;;);
    return new Response('up');
  }`;
  await deploy('slow', code, { timeout: '1s' });
  for (const path of ['/sleep', '/loop']) {
    const began = performance.now();
    const late = call('slow', path);
    expect(await text('other')).toBe('other');
    expect((await late).status).toBe(504);
    expect(performance.now() - began).toBeGreaterThan(800);
    expect(performance.now() - began).toBeLessThan(20_000);
    reportMeasurement('time to 504 in ms', performance.now() - began, 1200);
    await expect.poll(() => text('slow')).toBe('up');
  }
  const ended = (): unknown[] => world.logs.filter(({ message }) => message === 'ended a worker of the function');
  await expect.poll(ended).toMatchObject([{ fields: { function: 'default/slow' } }]);
});

describe('CloudEvents', () => {
  const event = { specversion: '1.0', id: '1', source: '/shop', type: 'order.paid', subject: 'café au lait' };
  const structured = { ...event, datacontenttype: 'application/json', data: { total: 3 } };
  const binary = {
    'ce-specversion': '1.0',
    'ce-id': '1',
    'ce-source': '/shop',
    'ce-type': 'order.paid',
    'ce-subject': 'caf%C3%A9%20au%20lait',
    'content-type': 'application/json',
  };
  const post = (headers: Record<string, string>, body: unknown): Promise<Response> =>
    call('events', '', { method: 'POST', headers, body: JSON.stringify(body) });

  beforeAll(async () => {
    const code = `export default (event) => event.type === 'order.paid' ? { type: 'seen', subject: event.subject, data: event } : event.type === 'order.lost' ? undefined : 1`;
    await deploy('events', code, {
      invoke: 'cloudevent',
      triggers: [{ cloudEvents: { filters: [{ type: 'order.*' }] } }],
    });
  });

  it('look the same in binary and structured mode, and the result is a binary event', async () => {
    const responses = [
      await post({ ...binary, 'ce-datacontenttype': 'text/plain' }, structured.data),
      await post({ 'content-type': 'Application/CloudEvents+JSON; charset=utf-8' }, structured),
    ];
    for (const response of responses) {
      expect(await response.json()).toEqual(structured);
      expect(Object.fromEntries(response.headers)).toMatchObject({
        'ce-specversion': '1.0',
        'ce-type': 'seen',
        'ce-source': '/functions/default/events',
        'ce-subject': binary['ce-subject'],
        'ce-id': expect.stringMatching(/^[\da-f-]{36}$/) as string,
      });
    }
    const warnings = (): unknown[] =>
      world.logs.filter(({ level }) => level === 'warn').map(({ fields }) => fields['text']);
    await expect.poll(warnings).toContainEqual(expect.stringContaining('ce-datacontenttype is ignored'));
  });

  it('are handled one by one in a batch', async () => {
    const batch = [structured, { ...structured, id: '2' }];
    const response = await post({ 'content-type': 'application/cloudevents-batch+json' }, batch);
    expect(await response.json()).toMatchObject(batch.map((data) => ({ type: 'seen', data })));
  });

  it.each([
    ['no result', { ...binary, 'ce-type': 'order.lost' }, 202, ''],
    ['an event that no filter wants', { ...binary, 'ce-type': 'user.created' }, 202, ''],
    ['a result that is no event', { ...binary, 'ce-type': 'order.odd' }, 500, ''],
    ['an event without id', { ...binary, 'ce-id': '' }, 400, 'the event needs the header ce-id'],
    ['a request that is no event', { 'content-type': 'application/json' }, 415, 'the request is not a CloudEvent'],
  ])('%s', async (_, headers, status, message) => {
    const response = await post(headers, {});
    expect([response.status, await response.text()]).toEqual([status, expect.stringContaining(message)]);
  });
});

it('restarts the runner when it exceeds its memory limit, and requests wait for it', async () => {
  const own = await reservePort();
  process.env['EASEGRESS_RUNNER_MEMORY'] = '350';
  const code = `const kept = [];
    export default ({ url }) => new Response(String(url.endsWith('/fill') ? kept.push(Buffer.alloc(350e6, 1)) : kept.length))`;
  await using small = await startWorld({
    manifests: { 'a.yaml': manifest('a', code, { resources: { limits: { memory: '1Gi' } } }) },
    operatorFlags: { 'ingress-ports': `${own},${await reservePort()}` },
  });
  await small.until('it is ready', () => small.condition('FunctionSpec a', 'Ready').status === 'True');
  expect(await small.get(own, '/fn/default/a/fill')).toMatchObject({ body: '1' });
  await small.until('the runner has ended', () => small.logs.some(({ fields }) => fields['code'] === 75));
  expect(await small.get(own, '/fn/default/a')).toMatchObject({ status: 200, body: '0' });
  delete process.env['EASEGRESS_RUNNER_MEMORY'];
});
