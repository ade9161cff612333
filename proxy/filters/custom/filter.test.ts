import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buildSync } from 'esbuild';
import { afterAll, describe, expect, it } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { custom } from './filter.ts';

const folder = realpathSync(mkdtempSync(path.join(tmpdir(), 'easegress-custom-')));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Loads a filter from the text of its module. `spec` is the filter's spec in the manifest. */
async function load(text: string, spec: object = {}, deps = new TestDeps(custom)): Promise<FilterBench> {
  deps.values['File/own.ts'] = `import { defineFilter } from 'easegress/filter';\n${text}`;
  deps.values['Path/File/own.ts'] = path.join(folder, 'own.ts');
  return FilterBench.prepared(custom, { module: 'own.ts', spec }, deps);
}

const handling = (body: string, more = ''): string =>
  `export default defineFilter({ ${more} create: (spec, scope) => ({ async handle(ctx) {\n${body}\n} }) });`;

async function ended(run: FilterRun): Promise<FilterRun> {
  await expect.poll(() => run.end).not.toBeNull();
  return run;
}

function watchedDeps(): { readonly deps: TestDeps; readonly warnings: string[] } {
  const deps = new TestDeps(custom);
  const warnings: string[] = [];
  deps.warn = (fields) => warnings.push(String(fields['reason']));
  return { deps, warnings };
}

it.each(['', "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);"])(
  'loads a bundle of CommonJS code, with the banner %j',
  async (js) => {
    const contents = `const body = require('path').basename(__dirname);
      module.exports = { create: () => ({ handle: (ctx) => ctx.respond({ body }) }) };`;
    const options = { bundle: true, platform: 'node', format: 'esm', banner: { js }, write: false } as const;
    const bench = await load(buildSync({ ...options, stdin: { contents } }).outputFiles[0]?.text ?? '');
    expect((await ended(bench.send('/'))).text).toBe(path.basename(folder));
  },
);

describe('what a filter sees', () => {
  it('is the request, with header names in any case', async () => {
    const bench = await load(
      handling(`const { request } = ctx;
        return ctx.respond({ status: 201, headers: { 'X-Seen': 'é' }, body: JSON.stringify([
          request.method, request.target, request.host, request.scheme, request.headers.get('X-NAME'),
          [...request.headers].length, ctx.clientAddress, await request.text()]) });`),
    );
    const headers = HeaderList.of(['x-name', Buffer.from('Zoë').toString('latin1')]);
    const run = await ended(bench.send('/a?b', { method: 'POST', headers, body: new BufferBody(Buffer.from('hi')) }));
    expect(JSON.parse(run.text)).toEqual(['POST', '/a?b', 'a.test', 'http', 'Zoë', 2, '192.0.2.1', 'hi']);
    expect(run.response?.status).toBe(201);
    expect(run.response?.headers.get('x-seen')).toBe(Buffer.from('é').toString('latin1'));
    expect([run.result, run.end]).toEqual(['responded', 'ended']);
  });

  it('includes the normalised path, and the target before any change', async () => {
    const bench = await load(
      handling(`ctx.request.target = '/new' + ctx.request.target;
        return ctx.respond({ body: ctx.request.normalizedPath + ' ' + ctx.sentTarget });`),
    );
    expect((await ended(bench.send('/a/..;/%62?c'))).text).toBe('/new/b /a/..;/%62?c');
  });

  it('can be changed before servers get it', async () => {
    const bench = await load(
      handling(`const { request } = ctx;
        request.target = '/new'; request.method = 'PUT'; request.headers.set('A', '1'); request.headers.delete('HOST');
        request.setBody('other');`),
    );
    const { ctx, end } = await ended(bench.send('/old'));
    expect(end).toBe('passed');
    expect(ctx.request).toMatchObject({ target: '/new', method: 'PUT', headers: { names: ['A'], values: ['1'] } });
    expect(ctx.request?.body?.length).toBe(5);
  });

  it('includes the response, before it is sent', async () => {
    const bench = await load(
      handling(`ctx.onResponse((response) => { response.status = 202; response.headers.set('A', 'b'); });
        return ctx.respond({});`),
    );
    const { ctx } = await ended(bench.send());
    const response = { status: 200, reason: 'OK', headers: new HeaderList(), body: null };
    ctx.runResponseHooks(response);
    expect(response).toMatchObject({ status: 202, reason: '', headers: { names: ['A'] } });
  });
});

describe('the spec of a filter', () => {
  const text = handling(
    'return ctx.respond({ body: JSON.stringify(spec) });',
    `spec: {
    name: { type: 'string' }, size: { type: 'number', default: 3 }, tags: { type: 'string[]', default: [] } },`,
  );

  it('has the defaults of the module', async () => {
    const run = await ended((await load(text, { name: 'a' })).send());
    expect(JSON.parse(run.text)).toEqual({ name: 'a', size: 3, tags: [] });
  });

  it.each([
    [{}, '`spec.name` is missing; the module needs a text'],
    [{ name: 1 }, '`spec.name` must be a text'],
    [{ name: 'a', tags: 'b' }, '`spec.tags` must be a list of texts'],
    [{ name: 'a', sise: 1 }, 'the module has no field `sise`; did you mean `size`?'],
  ])('is checked: %j', async (spec, message) => {
    await expect(load(text, spec)).rejects.toThrow(`own.ts: ${message}`);
  });
});

describe('a faulty filter', () => {
  it.each([
    ['nothing.there;', 'own.ts:2: nothing is not defined'],
    ['const a = ;', 'own.ts:2: Expression expected'],
    ['enum A { B }', 'own.ts:2: TypeScript enum is not supported in strip-only mode'],
    [`import { b } from 'easegress/filter';`, 'own.ts:2: The requested module'],
    [`import 'no-such-package';`, `own.ts: Cannot find package 'no-such-package' imported from own.ts`],
    ['export default 1;', 'own.ts: the module has no filter as its default export'],
    ['export default { create: () => ({}) };', 'own.ts: `create` returned no object with a function `handle`'],
    ['export default { create() {\nthrow new Error("no"); } };', 'own.ts:3: no'],
    [
      'export default { spec: { a: { type: "text" } }, create() {} };',
      'own.ts: field `a` has the type "text"; known are',
    ],
  ])('is refused with the location of the error: %s', async (text, message) => {
    await expect(load(text)).rejects.toThrow(message);
  });

  it.each([
    ['throw new Error("no");', 'own.ts:3: no'],
    ['throw "no";', 'own.ts: no'],
    ['return "other";', 'own.ts: `handle` returned "other", which is not among `results`'],
    ['ctx.respond({ status: 99 });', 'own.ts:3: `status` must be an integer from 200 to 599, not 99'],
    ['ctx.request.method = "get it";', 'own.ts:3: `method` must be a word such as GET, not "get it"'],
    ['ctx.respond({}); ctx.response.status = 42;', 'own.ts:3: `status` must be an integer from 200 to 599, not 42'],
    ['return ctx.respond({ body: { a: 1 } });', 'own.ts:3: a body must be a string or a Uint8Array'],
    ['return new Response("hi");', 'own.ts: `handle` returned an object; to respond, write `return ctx.respond('],
    ['ctx.request.target = "a b";', 'own.ts:3: `target` must start with /'],
  ])('fails its own request: %s', async (body, message) => {
    const bench = await load(handling(body));
    const { end, ctx, response } = await ended(bench.send());
    expect([end, response?.status]).toEqual(['failed', 500]);
    expect(ctx.failure?.message).toContain(`filter it: ${message}`);
  });

  it.each([
    ['ctx.respond({ status: 403 });', 'ended'],
    ['return Promise.resolve().then(() => { ctx.respond({ status: 403 }); });', 'ended'],
    ['ctx.respond({ status: 403 }); return "";', 'passed'],
    ['ctx.onResponse(() => { ctx.respond({ status: 403 }); });', 'passed'],
  ])('after `%s` the flow has %s', async (body, end) => {
    expect((await ended((await load(handling(body))).send())).end).toBe(end);
  });

  it.each([
    ['imported.ts', 'export function check() {\nthrow new Error("no"); }', 'own.ts: imported.ts:2: no'],
    ['unparsed.ts', '\n\nexport const check = ;', 'own.ts: unparsed.ts:3: Expression expected'],
  ])('is reported with the line in %s, which it imports', async (name, text, message) => {
    writeFileSync(path.join(folder, name), text);
    await expect(load(`import { check } from './${name}'; export default { create: check };`)).rejects.toThrow(message);
  });

  it('fails its own request if it never responds', async () => {
    const deps = new TestDeps(custom);
    const run = (await load(handling('await new Promise(() => {});'), {}, deps)).send();
    deps.clock.advance(29_999);
    expect(run.end).toBeNull();
    deps.clock.advance(1);
    expect((await ended(run)).ctx.failure?.message).toBe('filter it: own.ts: `handle` has not finished within 30 s');
  });
});

it('reloads the imports of a module when the module changes', async () => {
  mkdirSync(path.join(folder, 'lib'), { recursive: true });
  const seen: string[] = [];
  for (const word of ['one', 'two']) {
    writeFileSync(path.join(folder, 'lib', 'word.ts'), `export const word: string = '${word}';`);
    const text = `import { word } from './lib/word.ts'; // ${word}\n${handling('return ctx.respond({ body: word });')}`;
    seen.push((await ended((await load(text)).send())).text);
  }
  expect(seen).toEqual(['one', 'two']);
});

it('converts header values of other types to strings, like `Headers` of fetch', async () => {
  const run = await ended((await load(handling('return ctx.respond({ headers: { "Retry-After": 5 } });'))).send());
  expect(run.response?.headers.get('retry-after')).toBe('5');
});

it('loads a filter from a package', async () => {
  const place = path.join(folder, 'node_modules', 'own-filter');
  mkdirSync(place, { recursive: true });
  writeFileSync(path.join(place, 'package.json'), '{ "type": "module", "exports": { "import": "./index.js" } }');
  writeFileSync(
    path.join(place, 'index.js'),
    `import { defineFilter } from 'easegress/filter';\n${handling('return ctx.respond({ body: "packed" });')}`,
  );
  const bench = await load(`export { default } from 'own-filter';`);
  expect((await ended(bench.send())).text).toBe('packed');
});

it('keeps the secret of one filter out of the rejection that is logged for all filters of its module', async () => {
  const { deps, warnings } = watchedDeps();
  const text = handling(
    `process.listeners('unhandledRejection').find(({ name }) => name === 'onRejection')(new Error('bad URL ' + spec.url));`,
    `spec: { url: { type: 'string', secret: true } },`,
  );
  await load(text, { url: 'another-hook' }, deps);
  await ended((await load(text, { url: 'zq7-xk42-vw9' })).send('/'));
  expect(warnings).toEqual([expect.stringContaining('bad URL <redacted>')]);
});
