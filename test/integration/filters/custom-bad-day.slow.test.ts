// Custom filters on data threads, when a server that they need is down, when they fail, and when the proxy stops.

import { createServer, type ServerResponse } from 'node:http';
import { describe, expect, it } from 'vitest';
import { KeptConnection, get } from '#test/support/clients/answers.ts';
import { manifest, mock, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { listen, reservePort } from '#test/support/ports.ts';

/** A server that filters call. It keeps calls open while it `hangs`. */
async function startDependency() {
  const state = { mode: 'up' as 'up' | 'down' | 'hangs', calls: [] as string[], open: [] as ServerResponse[] };
  const http = createServer(({ url = '' }, response) => {
    state.calls.push(url);
    if (state.mode === 'hangs') state.open.push(response);
    else response.writeHead(state.mode === 'up' ? 200 : 503).end();
  });
  const url = `http://127.0.0.1:${await listen(http)}`;
  return Object.assign(state, { url, [Symbol.dispose]: () => http.close().closeAllConnections() });
}

const custom = (name: string, more: object = {}) =>
  pipeline(name, [{ name, kind: 'Custom', module: `${name}.js`, ...more }]);
const web = (port: number, ...names: string[]) =>
  server(
    'web',
    port,
    names.map((name) => route(`/${name}`, name)),
  );
const reasonsOf = ({ logs }: World, text: string) =>
  logs.filter(({ message }) => message.includes(text)).map(({ fields }) => fields);

describe('a `create` that fails', () => {
  const needing = (url: string, body: string): string => `export default { async create() {
    if (!(await fetch('${url}/${body}')).ok) throw new Error('the list is missing');
    return { handle: (ctx) => ctx.respond({ body: '${body}' }) };
  } };`;

  it('is tried again while the previous version serves, and delays no other change', async () => {
    using list = await startDependency();
    const port = await reservePort();
    const manifests = {
      'web.yaml': manifest(web(port, 'own', 'other'), custom('own')),
      'other.yaml': manifest(mock('other', 'one')),
      'own.js': needing(list.url, 'old'),
    };
    await using world = await startWorld({ manifests, threads: 2, retryMs: 20 });
    list.mode = 'down';
    await world.write('own.js', needing(list.url, 'new'));
    expect(world.condition('Pipeline own', 'Programmed').message).toContain('own.js:2: the list is missing');
    list.mode = 'hangs';
    await expect.poll(() => list.open.length, { timeout: 20_000 }).toBeGreaterThan(0);
    const [first] = list.open;
    await world.write('other.yaml', manifest(mock('other', 'two')));
    expect([(await world.get(port, '/other')).body, (await world.get(port, '/own')).body]).toEqual(['two', 'old']);
    expect(first?.closed).toBe(false);

    list.mode = 'up';
    const calls = list.calls.length;
    for (const response of list.open) response.end();
    await world.until('it is programmed', () => world.condition('Pipeline own', 'Programmed').status === 'True');
    expect((await world.get(port, '/own')).body).toBe('new');
    // The change has used the instances of the retry.
    expect(list.calls.length - calls).toBeLessThanOrEqual(1);
  });

  it('is tried again in a thread that has restarted', async () => {
    allowLoggedError('data thread ended', 'data thread started without some units');
    using list = await startDependency();
    const port = await reservePort();
    const manifests = { 'web.yaml': manifest(web(port, 'own'), custom('own')), 'own.js': needing(list.url, 'ok') };
    await using world = await startWorld({ manifests, threads: 1, retryMs: 20 });
    list.mode = 'down';
    world.proxy().runtime.threads.crash(0);
    await world.until('the thread is back', () => reasonsOf(world, 'serving again').length > 0);
    expect((await world.get(port, '/own')).status).toBe(503);
    list.mode = 'up';
    await world.untilAnswer(
      'the route serves',
      () => world.get(port, '/own'),
      ({ body }) => body === 'ok',
    );
  });
});

describe('an asynchronous `dispose`', () => {
  const shipping = (url: string, version: string): string => `export default { create: () => ({
    handle(ctx) { if (ctx.request.target === '/own/wait') return fetch('${url}/request').then(() => ''); },
    async dispose() { await fetch('${url}/${version}-first'); await fetch('${url}/${version}-last'); },
  }) };`;

  it('is awaited at shutdown, for a replaced filter and for a live one', async () => {
    using logs = await startDependency();
    const port = await reservePort();
    const manifests = { 'web.yaml': manifest(web(port, 'own'), custom('own')), 'own.js': shipping(logs.url, 'old') };
    await using world = await startWorld({ manifests, threads: 1 });
    logs.mode = 'hangs';
    await world.write('own.js', shipping(logs.url, 'new'));
    const drained = world.proxy().runtime.drain(0, 30_000);
    await expect.poll(() => logs.open.length, { timeout: 20_000 }).toBe(2);
    logs.mode = 'up';
    for (const response of logs.open) response.end();
    await drained;
    expect(logs.calls.toSorted()).toEqual(['/new-first', '/new-last', '/old-first', '/old-last']);
    expect(reasonsOf(world, 'the deadline has passed')).toEqual([]);
  });

  it('is called although a request has used up the deadline, and is not awaited for ever', async () => {
    using logs = await startDependency();
    const port = await reservePort();
    const manifests = { 'web.yaml': manifest(web(port, 'own'), custom('own')), 'own.js': shipping(logs.url, 'own') };
    await using world = await startWorld({ manifests, threads: 1 });
    logs.mode = 'hangs';
    await using connection = new KeptConnection(port);
    connection.raw.send(get('/own/wait'));
    await expect.poll(() => logs.calls, { timeout: 20_000 }).toEqual(['/request']);
    await world.proxy().runtime.drain(0, 10);
    await expect.poll(() => logs.calls).toEqual(['/request', '/own-first']);
    expect(reasonsOf(world, 'the deadline has passed')).toHaveLength(1);
  });
});

it('logs errors with their line and cause, without secrets, and for no other filter', async () => {
  allowLoggedError('own.js', 'lib.js');
  const [port, closed] = [await reservePort(), await reservePort()];
  const secret = 'zq7-xk42-vw9';
  const code = `import { fail } from './lib.js';
    export default { spec: { key: { type: 'string', secret: true } }, create: ({ key }) => ({ async handle(ctx) {
      const { target } = ctx.request;
      if (target === '/own/fetch') await fetch('http://127.0.0.1:${closed}/');
      if (target === '/own/lib') fail(key);
      if (target === '/own/stray') void fetch('http://127.0.0.1:${closed}/');
      if (target === '/own/nameless') void Promise.reject('rejected ' + key);
      if (target === '/own/timer') setTimeout(() => fail(key));
      return ctx.respond({});
    } }) };`;
  const manifests = {
    'web.yaml': manifest(web(port, 'own', 'other'), custom('own', { spec: { key: secret } }), custom('other')),
    'own.js': code,
    'lib.js': `${'\n'.repeat(30)}export function fail(key) { throw new Error('no', { cause: new Error('key ' + key) }); }`,
    'other.js': 'export default { create: () => ({ handle() {} }) };',
  };
  await using world = await startWorld({ manifests, threads: 1 });
  const refused = `fetch failed: connect ECONNREFUSED 127.0.0.1:${closed}`;
  for (const target of ['fetch', 'lib', 'stray', 'nameless']) await world.get(port, `/own/${target}`);
  await world.until('both rejections are logged', () => reasonsOf(world, 'nothing handled it').length === 2);
  expect(reasonsOf(world, 'unexpected error')).toMatchObject([
    { filter: 'own', err: `Error: own.js:4: ${refused}`, stack: [expect.stringContaining('(./own.js:4)')] },
    {
      filter: 'own',
      err: 'Error: lib.js:31: no: key <redacted>',
      stack: ['fail (./lib.js:31)', expect.stringContaining('(./own.js:5)')],
    },
  ]);
  expect(reasonsOf(world, 'nothing handled it').map(({ filter, reason }) => [filter, reason])).toEqual(
    expect.arrayContaining([
      ['own', `own.js:6: ${refused}`],
      [undefined, 'rejected <redacted>'],
    ]),
  );

  await world.get(port, '/own/timer').catch(() => null);
  await world.until('the thread has ended', () => reasonsOf(world, 'data thread ended').length > 0);
  expect(reasonsOf(world, 'data thread ended')[0]?.['err']).toMatchObject({ message: 'lib.js:31: no: key <redacted>' });
  expect(JSON.stringify(world.logs)).not.toContain(secret);
});

it('names no module for a crash whose error has no frame in any', async () => {
  allowLoggedError('data thread ended');
  const [port, closed] = [await reservePort(), await reservePort()];
  const manifests = {
    'web.yaml': manifest(web(port, 'innocent', 'own'), custom('innocent'), custom('own')),
    'innocent.js': 'export default { create: () => ({ handle() {} }) };',
    'own.js': `import { connect } from 'node:net';
      export default { create: () => ({ handle: () => void connect(${closed}, '127.0.0.1') }) };`,
  };
  await using world = await startWorld({ manifests, threads: 1 });
  await world.get(port, '/own').catch(() => null);
  await world.until('the thread has ended', () => reasonsOf(world, 'data thread ended').length > 0);
  expect(reasonsOf(world, 'data thread ended')[0]?.['err']).toMatchObject({
    stack: `Error: connect ECONNREFUSED 127.0.0.1:${closed}\n    at an unknown module`,
  });
});
