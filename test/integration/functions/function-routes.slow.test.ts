// Functions from the object to the response, with a real runner: their routes, and what the manual shows.

import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const root = path.join(import.meta.dirname, '../../..');
const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');

/** The YAML blocks of a page that are complete objects. */
const objectsIn = (page: string): string[] =>
  [...read(page).matchAll(/^```yaml\n(?:#.*\n)?(apiVersion[^]*?)^```$/gm)].map(([, text = '']) => text);

const echo = 'export default (request) => Response.json({ url: request.url, mark: request.headers.get("x-mark") })';
const answering = (text: string): string => `export default () => new Response('${text}')`;
const fn = (name: string, inline: string, more: object = {}) =>
  object('FunctionSpec', name, { runtime: 'inline', source: { inline }, ...more });

let world: World;
let port = 0;
let privatePort = 0;

beforeAll(async () => {
  [port, privatePort] = [await reservePort(), await reservePort()];
  const operatorFlags = { 'ingress-ports': `${port},${await reservePort()}`, 'private-port': String(privatePort) };
  world = await startWorld({ manifests: {}, operatorFlags });
});

afterAll(() => world[Symbol.asyncDispose]());

function has(name: string, type: string, status: string): Promise<void> {
  return world.until(`${name} has ${type}=${status}`, () => {
    const { conditions = [] } = world.control.statuses.all.get(`FunctionSpec/default/${name}`) ?? {};
    return conditions.some((condition) => condition.type === type && condition.status === status);
  });
}

/** Also waits for the first revision, whose changes would end the next `write` too early. */
async function create(name: string, text: string, file = `${name}.yaml`): Promise<void> {
  await world.write(file, text);
  await has(name, 'Ready', 'True');
}

describe('an inline function', () => {
  it('becomes ready and answers at the URL in its status', async () => {
    await create('hello', objectsIn('docs/guides/functions.md')[0] ?? '');
    const { fields } = world.status('FunctionSpec hello');
    expect(fields).toMatchObject({ state: 'active', latestReadyRevision: 'hello-00001' });
    expect(await (await fetch(String(fields?.['url']))).text()).toBe('hi\n');
  });

  it('is selected by X-FaaS-Func-Name, and an unknown name gets 404', async () => {
    const named = (name: string) => world.ask(port, get('/any', 'a.test', `X-FaaS-Func-Name: ${name}`));
    expect(await named('hello')).toMatchObject({ status: 200, body: 'hi\n' });
    expect(await named('default/hello')).toMatchObject({ status: 200, body: 'hi\n' });
    expect(await named('nobody')).toMatchObject({ status: 404 });
    expect(await world.get(port, '/any')).toMatchObject({ status: 404 });
  });

  it('answers preflights through its CORSAdaptor if it has `methods`, and is not called for OPTIONS', async () => {
    const own = { methods: ['POST'], pipelineRef: { name: 'cors' } };
    const cors = pipeline('cors', [{ name: 'cors', kind: 'CORSAdaptor' }]);
    await create('form', manifest(cors, fn('form', answering('called'), { route: own })));
    const options = (...fields: string[]) =>
      world.ask(port, get('/fn/default/form', 'a.test', 'Origin: https://b.test', ...fields).replace('GET', 'OPTIONS'));
    const { status, headers } = await options('Access-Control-Request-Method: POST');
    expect([status, headers.get('access-control-allow-methods')]).toEqual([204, ['POST']]);
    expect((await options()).status).toBe(405);
  });

  it('is rejected with line and column for a syntax error, while other functions keep serving', async () => {
    await world.write('broken.yaml', manifest(fn('broken', 'export default () => {\n  return 1 +;\n}')));
    expect(world.condition('FunctionSpec broken', 'Accepted')).toMatchObject({
      status: 'False',
      reason: 'InvalidSource',
      message: 'spec.source.inline: line 2, column 13: Unexpected token',
    });
    expect(await world.get(port, '/fn/default/broken')).toMatchObject({ status: 503 });
    expect(await world.get(port, '/fn/default/hello')).toMatchObject({ status: 200 });
  });

  it('returns 503 while it is stopped, and 200 again once it runs', async () => {
    const inState = (state: string) => manifest(fn('switched', answering('on'), { state }));
    await create('switched', inState('running'));
    await world.write('switched.yaml', inState('stopped'));
    const { status, headers } = await world.get(port, '/fn/default/switched');
    expect([status, headers.has('retry-after')]).toEqual([503, true]);
    expect(world.status('FunctionSpec switched').fields).toMatchObject({ state: 'inactive' });
    await world.write('switched.yaml', inState('running'));
    expect(await world.get(port, '/fn/default/switched')).toMatchObject({ status: 200, body: 'on' });
    await world.remove('switched.yaml');
    expect(await world.get(port, '/fn/default/switched')).toMatchObject({ status: 404 });
  });

  it('sees the request without its prefix, or as `requestAdaptor` changes it', async () => {
    const seen = async (target: string): Promise<unknown> => JSON.parse((await world.get(port, target)).body);
    await create('echo', manifest(fn('echo', echo)));
    expect(await seen('/fn/default/echo/a%2Fb?c=1')).toEqual({ url: 'http://a.test/a%2Fb?c=1', mark: null });
    const requestAdaptor = { path: { replace: '/x' }, header: { set: { 'X-Mark': 'set' } } };
    await world.write('echo.yaml', manifest(fn('echo', echo, { route: { requestAdaptor } })));
    expect(await seen('/fn/default/echo/a')).toEqual({ url: 'http://a.test/x', mark: 'set' });
  });

  it('is given the stripped prefix, whatever the client claims', async () => {
    const code = 'export default (request) => new Response(request.headers.get("x-forwarded-prefix"))';
    await create('prefixed', manifest(fn('prefixed', code, { route: { path: '/$host/é/' } })));
    const answer = await world.ask(port, get('/$host/%C3%A9/a', 'a.test', 'X-Forwarded-Prefix: /other'));
    expect(answer).toMatchObject({ body: '/%24host/%C3%A9' });
  });

  it('is only called if its `pipelineRef` lets the request through, even when it is selected by name', async () => {
    await create('report', objectsIn('docs/guides/functions.md')[1] ?? '');
    expect(await world.get(port, '/report')).toMatchObject({ status: 400 });
    expect(await world.ask(port, get('/', 'a.test', 'X-FaaS-Func-Name: report'))).toMatchObject({ status: 400 });
    expect(await world.ask(port, get('/report', 'a.test', 'X-Api-Key: change-me'))).toMatchObject({
      body: '{"members":3}',
    });
  });

  it('can be private, and still be called by an HTTPServer through a Pipeline', async () => {
    const own = await reservePort();
    const call = pipeline('call', [{ name: 'call', kind: 'Function', function: 'inner' }]);
    const inner = fn('inner', answering('inside'), { route: { visibility: 'cluster' } });
    await create('inner', manifest(inner, call, server('web', own, [route('/', 'call')])));
    expect(await world.get(own, '/')).toMatchObject({ status: 200, body: 'inside' });
    expect(await world.get(privatePort, '/fn/default/inner')).toMatchObject({ status: 200, body: 'inside' });
    expect(await world.get(port, '/fn/default/inner')).toMatchObject({ status: 404 });
    expect(await world.ask(port, get('/', 'a.test', 'X-FaaS-Func-Name: inner'))).toMatchObject({ status: 404 });
    const unrouted = fn('inner', answering('inside'), { route: { visibility: 'none' } });
    await world.write('inner.yaml', manifest(unrouted, call, server('web', own, [route('/', 'call')])));
    await has('inner', 'Ready', 'True');
    expect(await world.get(own, '/')).toMatchObject({ status: 200, body: 'inside' });
    expect(await world.get(privatePort, '/fn/default/inner')).toMatchObject({ status: 404 });
  });
});
