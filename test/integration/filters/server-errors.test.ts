// A server's error response, and the filters that follow the Proxy.

import { createServer } from 'node:http';
import { afterAll, expect, it } from 'vitest';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { listen, reservePort } from '#test/support/ports.ts';

/** `/NAME/STATUS`, or `/NAME/STATUS/CACHE-CONTROL`. */
const app = createServer(({ url = '' }, response) => {
  const [, , status, cacheControl] = url.split('/');
  response.writeHead(Number(status), { 'X-Debug': 'sql', ...(cacheControl && { 'Cache-Control': cacheControl }) });
  response.end('the secret');
});
const [appPort, deadPort, port] = [await listen(app), await reservePort(), await reservePort()];
const proxyTo = (at: number) => ({ kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${at}` }] }] });
const modules = {
  mask: 'response.setBody((await response.text()).replace("secret", "***"));',
  json: 'JSON.parse(await response.text());',
  succeed: 'return ctx.respond({ body: "fine" });',
  rename: 'response.status = 404;',
  hook: 'ctx.onResponse((final) => { final.status = 200; final.headers.set("Cache-Control", "max-age=60"); });',
};
const setting = (value: string) => ({ set: { 'Cache-Control': value, Expires: 'Fri, 01 Jan 2100 00:00:00 GMT' } });
const filters: Record<string, object> = {
  app: proxyTo(appPort),
  dead: proxyTo(deadPort),
  hide: { kind: 'ResponseAdaptor', header: { del: ['X-Debug'] } },
  stamp: { kind: 'ResponseAdaptor', header: { set: { 'X-Debug': 'stamped' } } },
  keep: { kind: 'ResponseAdaptor', header: setting('public, max-age=60') },
  final: { kind: 'ResponseAdaptor', finalHeader: setting('public, max-age=60') },
  forbid: { kind: 'ResponseAdaptor', header: setting('private, max-age=60') },
  build: { kind: 'ResponseBuilder', template: 'body: built' },
  ...Object.fromEntries(Object.keys(modules).map((name) => [name, { kind: 'Custom', module: `${name}.js` }])),
};

const cases = [
  ['app-mask-build-hide', '500', { status: 500, body: 'the ***', debug: undefined }],
  ['app-mask-build-hide', '200', { status: 200, body: 'built' }],
  ['app-succeed', '503', { status: 503, body: 'fine' }],
  ['app-rename', '500', { status: 404 }],
  ['app-json', '503', { status: 503, body: '' }],
  ['app-hook', '500', { status: 500, cacheControl: undefined }],
  ['app-keep', '500', { cacheControl: undefined, expires: undefined }],
  ['app-keep', '500/no-store', { cacheControl: 'no-store' }],
  ['app-keep', '500/max-age=5', { cacheControl: 'max-age=5' }],
  ['app-keep', '404', { cacheControl: 'public, max-age=60' }],
  ['app-final', '500', { cacheControl: undefined, expires: undefined }],
  ['app-final', '200', { cacheControl: 'public, max-age=60' }],
  ['app-forbid', '500/public', { cacheControl: 'no-store' }],
  ['dead-stamp', '200', { status: 503, debug: undefined }],
] as const;

const filtersOf = (names: string) => names.split('-').map((name) => ({ name, ...filters[name] }));
const names = [...new Set(cases.map(([name]) => name))];
const world = await startWorld({
  manifests: {
    ...Object.fromEntries(
      Object.entries(modules).map(([name, code]) => [
        `${name}.js`,
        `export default { create: () => ({ async handle(ctx) { const { response } = ctx; ${code} } }) };`,
      ]),
    ),
    'web.yaml': manifest(
      server(
        'web',
        port,
        [...names, 'written'].map((name) => route(`/${name}/`, name)),
      ),
      ...names.map((name) => pipeline(name, filtersOf(name))),
      pipeline('written', filtersOf('app-hide'), { flow: [{ filter: 'app' }, { filter: 'hide' }] }),
    ),
  },
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  app.close();
});

async function get(target: string) {
  const response = await fetch(`http://127.0.0.1:${port}${target}`);
  const [debug, cacheControl, expires] = ['x-debug', 'cache-control', 'expires'].map(
    (name) => response.headers.get(name) ?? undefined,
  );
  return { status: response.status, body: await response.text(), debug, cacheControl, expires };
}

it.each(cases)('the filters %s turn the response %s into %j', async (name, sent, expected) => {
  if (name === 'app-json') allowLoggedError(/JSON/);
  expect(await get(`/${name}/${sent}`)).toMatchObject(expected);
});

it("logs the Proxy's result, and why a filter has failed", async () => {
  allowLoggedError(/JSON/);
  await get('/app-json/502');
  expect(await world.logged('/app-json/502')).toMatchObject({
    'easegress.trace': [expect.stringMatching(/app\(failureCode,.*json\(failed/)],
    'easegress.tags': [expect.stringContaining('filter json')],
  });
});

it('runs a written flow as it is', async () => {
  expect(await get('/written/500')).toMatchObject({ status: 500, debug: 'sql' });
});
