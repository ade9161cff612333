import { createHash, randomBytes } from 'node:crypto';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { functionUnit, startTestRunner, type TestRunner } from '#test/support/gateway/runner.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';

allowLoggedError('function failed', 'cannot load the function');

const code = `import { createHash } from 'node:crypto';
interface Routes { [path: string]: (request: Request, context: any) => unknown }
let seen: string[] = [];
const routes: Routes = {
  '/log': () => { console.warn('order', { id: 7 }); return new Response(null, { status: 204 }); },
  '/throw': () => { throw new RangeError('no such order'); },
  '/nothing': () => {},
  '/text': () => 'hi',
  '/hi': () => new Response('hé'),
  '/json': async (request) => Response.json(await request.json(), { status: 201, headers: { 'x-a': '1' } }),
  '/request': (request, { env, name, namespace, revision, requestId, deadline }) => Response.json({
    url: request.url, method: request.method, headers: Object.fromEntries(request.headers),
    env: { ...env }, name, namespace, revision, requestId, left: deadline - Date.now(),
  }),
  '/classes': async (request) => {
    request.headers.set('x-new', '1');
    const copy = new Request(request);
    const response = new Response('a', { headers: { 'x-a': '1' } });
    const facts = [request instanceof Request, copy instanceof Request, response.clone() instanceof Response,
      copy.headers.get('x-new'), await copy.text(), request.bodyUsed, response.ok, await response.text(), response.bodyUsed];
    const answer = Response.json(facts);
    answer.headers.append('set-cookie', 'a=1');
    answer.headers.append('set-cookie', 'b=2');
    return answer;
  },
  '/form': async (request) => new Response((await request.formData()).get('a')),
  '/redirect': () => Response.redirect('/hi', 303),
  '/echo': (request) => new Response(request.body),
  '/digest': async (request) => new Response(createHash('sha256').update(await request.bytes()).digest('hex')),
  '/endless': () => new Response(new ReadableStream({
    pull(controller) { seen.push('pull'); controller.enqueue(new Uint8Array(65536)); },
    cancel() { seen.push('cancelled'); },
  })),
  '/breaks': () => new Response(new ReadableStream({
    start(controller) { controller.enqueue('a'); },
    pull(controller) { controller.error(new Error('no more')); },
  })),
  '/later': (_, { waitUntil }) => {
    waitUntil(new Promise((resolve) => setTimeout(resolve, 20)).then(() => seen.push('later')));
    return new Response('now');
  },
  '/wait': (request) => new Promise(() => {
    seen.push('waiting');
    request.signal.onabort = () => seen.push(request.signal.reason.name);
  }),
  '/stray': () => { setTimeout(() => { throw new Error('in a timer'); }); return new Response('ok'); },
  '/secret': (_, { env }) => { console.log('token is ' + env.TOKEN, env.PLAIN); return new Response('ok'); },
  '/flood': () => { for (let i = 0; i < 5000; i++) console.log('flood'); return new Response('ok'); },
  '/seen': () => Response.json(seen),
};
export default (request: Request, context: unknown) => routes[new URL(request.url).pathname](request, context);
`;
const env = { TOKEN: 'canary-1234', PLAIN: 'visible-1234' };

let runner: TestRunner;
beforeAll(async () => {
  runner = await startTestRunner();
  await runner.put('app', code, { env, secretEnv: ['TOKEN'] });
});
afterAll(() => runner[Symbol.asyncDispose]());

const seen = async (): Promise<string[]> => JSON.parse(await runner.text('app', '/seen')) as string[];
const logged = (fields: object): Promise<void> =>
  expect.poll(() => runner.logs).toContainEqual(expect.objectContaining({ function: 'shop/app', ...fields }));

describe('a function in TypeScript', () => {
  it('answers with text, JSON and a redirect', async () => {
    const text = await runner.call('app', '/hi');
    expect([...text.headers]).toContainEqual(['content-type', 'text/plain;charset=UTF-8']);
    expect([text.headers.get('content-length'), await text.text()]).toEqual(['3', 'hé']);
    const json = await runner.call('app', '/json', { method: 'POST', body: '{"a":1}' });
    expect([json.status, json.headers.get('content-type'), json.headers.get('x-a')]).toEqual([
      201,
      'application/json',
      '1',
    ]);
    expect(await json.json()).toEqual({ a: 1 });
    const moved = await runner.call('app', '/redirect');
    expect([moved.status, moved.headers.get('location')]).toEqual([303, '/hi']);
  });

  it('sees its request and context, but not the header that selected it', async () => {
    const headers = { 'x-forwarded-proto': 'https', 'x-request-id': 'r1' };
    const reported = JSON.parse(await runner.text('app', '/request?a=1', { headers })) as {
      headers: object;
      left: number;
    };
    expect(reported).toMatchObject({ url: `https://127.0.0.1:${runner.port}/request?a=1`, method: 'GET', headers });
    expect(reported).toMatchObject({ name: 'app', namespace: 'shop', revision: 'app', requestId: 'r1' });
    expect(reported).toHaveProperty('env', env);
    expect(reported.headers).not.toHaveProperty('easegress-revision');
    expect(reported.left).toBeGreaterThan(0);
  });

  it('has all members of Request and Response', async () => {
    const response = await runner.call('app', '/classes', { method: 'PUT', body: 'b' });
    expect(await response.json()).toEqual([true, true, true, '1', 'b', true, true, 'a', true]);
    expect(response.headers.getSetCookie()).toEqual(['a=1', 'b=2']);
    expect(await runner.text('app', '/form', { method: 'POST', body: new URLSearchParams({ a: 'é' }) })).toBe('é');
  });

  it('streams bodies in both directions', async () => {
    const body = randomBytes(3 * 1024 * 1024);
    const digest = createHash('sha256').update(body).digest('hex');
    expect(await runner.text('app', '/digest', { method: 'POST', body })).toBe(digest);
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    const writer = writable.getWriter();
    void writer.write(Buffer.from('one'));
    const echo = (
      await runner.call('app', '/echo', { method: 'POST', body: readable, duplex: 'half' })
    ).body?.getReader();
    expect(Buffer.from((await echo?.read())?.value as Uint8Array).toString()).toBe('one');
    await writer.close();
    expect(await echo?.read()).toMatchObject({ done: true });
  });

  it('gets backpressure from a client that does not read, and is notified when the client leaves', async () => {
    const response = await runner.call('app', '/endless');
    let pulls = -1;
    await expect.poll(async () => pulls === (pulls = (await seen()).length), { interval: 200 }).toBe(true);
    expect(pulls).toBeLessThan(500);
    await response.body?.cancel();
    await expect.poll(seen).toContain('cancelled');

    const leave = new AbortController();
    const waiting = runner.call('app', '/wait', { signal: leave.signal }).catch(() => 'left');
    await expect.poll(seen).toContain('waiting');
    leave.abort();
    expect(await waiting).toBe('left');
    await expect.poll(seen).toContain('AbortError');
  });

  it('aborts a response whose stream fails', async () => {
    await expect(runner.text('app', '/breaks')).rejects.toThrow(/terminated|fetch failed/);
    await logged({ message: 'function failed', text: 'Error: no more' });
  });

  it('continues with `waitUntil` after its response', async () => {
    expect(await runner.text('app', '/later')).toBe('now');
    await expect.poll(seen).toContain('later');
  });

  it.each([
    ['/throw', 'Threw', { line: 6, text: 'RangeError: no such order', requestId: 'r2' }],
    ['/nothing', 'NoResponse', { text: expect.stringContaining('the function returned nothing') as string }],
    ['/text', 'NoResponse', { text: expect.stringContaining('a value of type string') as string }],
  ])('answers 500 for %s, and only the log says why', async (path, failure, fields) => {
    const response = await runner.call('app', path, { headers: { 'x-request-id': 'r2' } });
    expect([response.status, response.headers.get('easegress-function-error')]).toEqual([500, failure]);
    expect(await response.text()).toBe('');
    await logged({ level: 'error', ...fields });
  });

  it('keeps its worker after an error in a timer', async () => {
    await runner.text('app', '/stray');
    await logged({ text: 'Error: in a timer' });
    expect(await runner.metric('workers_started_total', 'app')).toBe(1);
  });

  it('logs console output with its line, without values of Secrets, and at a bounded rate', async () => {
    await runner.call('app', '/log');
    await logged({ level: 'warn', message: 'function output', line: 5, text: 'order { id: 7 }' });
    await runner.call('app', '/secret');
    await logged({ text: 'token is <redacted> visible-1234' });
    await runner.call('app', '/flood');
    expect(runner.logs.filter(({ text }) => text === 'flood').length).toBeLessThan(3000);
  });
});

describe('code from another platform', () => {
  it('gets the arguments of Cloudflare Workers in the method `fetch`, and has `self`', async () => {
    const worker = `export default { name: 'own', fetch(request, env, ctx) {
      ctx.waitUntil(Promise.resolve());
      return Response.json([this.name, request.method, env.PLAIN, ctx.revision, self === globalThis]);
    } }`;
    await runner.put('worker', worker, { env });
    expect(JSON.parse(await runner.text('worker'))).toEqual(['own', 'GET', env.PLAIN, 'worker', true]);
  });

  it('can use CommonJS, bundled by its author', async () => {
    const external = ['node:*', 'buffer', 'crypto'];
    const contents = `const digest = require('crypto').hash('md5', require('buffer/').Buffer.from('a'));
      module.exports = () => new Response(require('node:util').format('%s', digest));`;
    const { outputFiles } = buildSync({ stdin: { contents }, external, bundle: true, format: 'esm', write: false });
    expect(await runner.put('bundle', outputFiles[0]?.text ?? '')).toBe('');
    expect(await runner.text('bundle')).toBe(createHash('md5').update('a').digest('hex'));
  });

  it('does not fail if it writes a body that is never read', async () => {
    const writes = `export default () => {
      const { readable, writable } = new TransformStream();
      const writer = writable.getWriter();
      (async () => { try { for (;;) await writer.write('a'); } finally { setTimeout(() => console.log('ended')); } })();
      return new Response(readable);
    }`;
    await runner.put('writes', writes);
    await runner.call('writes', '/', { method: 'HEAD' });
    await logged({ function: 'shop/writes', text: 'ended' });
    expect(runner.logs.filter((line) => line['function'] === 'shop/writes' && line['level'] === 'error')).toEqual([]);
  });
});

describe('a change', () => {
  it.each([
    ['\nthrow new Error("no database");', 'line 2, column 7: Error: no database'],
    ['Deno.env.get("A")', 'Deno is not defined; use the standard web APIs, and `process.env`'],
    ['import "node:vm"', 'may not use this module; use `runtime: container`'],
    ['export default 1', 'TypeError: the default export is not a function'],
    ['\n\nlet a = (;', 'line 3: SyntaxError: Expression expected'],
  ])('is rejected for %j, with the location', async (broken, message) => {
    expect(await runner.put('broken', broken)).toContain(message);
    const response = await runner.call('broken');
    expect([response.status, response.headers.get('easegress-function-error')]).toEqual([503, 'LoadFailed']);
  });

  it('keeps the previous environment if the new one does not load', async () => {
    const reads = 'const { a } = JSON.parse(process.env.A); export default { fetch: () => new Response(a) }';
    expect(await runner.put('env', reads, { env: { A: '{"a":"one"}' } })).toBe('');
    expect(await runner.put('env', reads, { env: { A: 'canary-5' }, secretEnv: ['A'] })).toContain('"<redacted>"');
    expect(await runner.text('env')).toBe('one');
    expect(await runner.put('env', reads, { env: { A: '{"a":"two"}' } })).toBe('');
    expect(await runner.text('env')).toBe('two');
  });

  it('serves proxies that are ahead of the runner, and those that are behind it', async () => {
    const early = runner.text('next');
    await runner.text('app', '/hi');
    await runner.put('next', 'export default () => new Response("next")');
    expect(await early).toBe('next');
    await runner.sink.apply({ version: 'v', upserts: [], removes: [functionUnit('next', '').name] });
    expect(await runner.text('next')).toBe('next');
  });
});
