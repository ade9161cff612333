import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { apiOperationSlot } from '#proxy/pipeline/record-slots.ts';
import { readApi } from '#operator/features/openapi/compile/read-api.ts';
import { keywords } from '#proxy/common/contract/api-rules.ts';
import { DataThread } from '#proxy/pipeline/data-thread.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { withBody } from '#test/support/fixtures/openapi.ts';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { fc } from '#test/support/property.ts';
import { openApiValidator } from './filter.ts';

function benchOf(document: object, fields = {}): FilterBench {
  const api = readApi(JSON.stringify({ openapi: '3.1.0', ...document }), fields);
  if ('fault' in api) throw new Error(api.fault);
  const deps = new TestDeps(openApiValidator);
  const { now, timer, shared, warn } = deps;
  const thread = new DataThread({ index: 0, count: 1, now, timer, shared, warn, report() {} });
  return new FilterBench(
    openApiValidator,
    { document: JSON.stringify(api.rules), ...fields },
    Object.assign(deps, { thread }),
  );
}

const post = (bench: FilterBench, body: string | Buffer, headers: Record<string, string> = {}) =>
  bench.send('/it', {
    method: 'POST',
    headers: HeaderList.of(...Object.entries({ 'content-type': 'application/json; charset=utf-8', ...headers })),
    body: body.length === 0 ? null : new BufferBody(Buffer.from(body)),
  });
const statusOf = ({ result, response }: FilterRun) => (result === '' ? 200 : response?.status);
const ref = (name: string) => ({ $ref: `#/components/schemas/${name}` });
const integer = { type: 'integer' };
const schemas = {
  Saved: { properties: { id: { readOnly: true } } },
  Pet: { required: ['kind'], oneOf: [ref('Cat'), ref('Dog')] },
  Cat: { allOf: [ref('Pet')], properties: { kind: { enum: ['cat'] }, friend: ref('Pet') } },
  Dog: { allOf: [ref('Pet')], properties: { kind: { enum: ['dog'] } } },
  Shape: {
    required: ['type'],
    discriminator: { propertyName: 'type', mapping: { round: '#/components/schemas/Circle' } },
  },
  Circle: { allOf: [ref('Shape'), { properties: { radius: integer } }] },
  Square: { allOf: [ref('Shape'), { properties: { side: integer } }] },
};
const shapes = [ref('Circle'), ref('Square')];

it.each<[object, string, string, string?]>([
  [{ allOf: [ref('Saved'), { required: ['id', 'a'] }] }, '{"a":1}', '{"id":1}'],
  [ref('Pet'), '{"kind":"cat","friend":{"kind":"dog"}}', '{"kind":"cat","friend":{}}'],
  [{ type: 'integer', format: 'int64' }, '9223372036854775807', '9223372036854775808'],
  [{ type: 'string', format: 'int64' }, '"-9223372036854775808"', '"9223372036854775808"'],
  [{ type: 'string', format: 'int32' }, '"7"', '"seven"'],
  [{ type: 'number', format: 'int32' }, '7.0', '7.5'],
  [{ type: 'integer', format: 'byte' }, '255', '256'],
  [{ format: 'time' }, '"09:00:00.5"', '"24:00:00"'],
  [{ format: 'time' }, '"09:00:00+02:00"', '"09:00:00+02"'],
  [{ format: 'date-time' }, '"2024-02-29T09:00"', '"2023-02-29T09:00:00"'],
  [{ format: 'duration' }, '"PT1H1.5S"', '"P1DT"'],
  [{ oneOf: shapes }, '{"type":"Square","side":1}', '{"type":"Square","side":"x"}'],
  [{ anyOf: shapes }, '{"type":"round","side":"x"}', '{"type":"round","radius":"x"}'],
  [{ oneOf: shapes }, '{"type":"unknown","side":"x"}', '{"type":"unknown"}'],
  [
    { oneOf: shapes, discriminator: { propertyName: 'k', mapping: { s: 'Square' } } },
    '{"type":1,"k":"s"}',
    '{"k":"s"}',
  ],
  [{ uniqueItems: true }, '[9007199254740992,9007199254740993]', '[{"a":1,"b":2},{"b":2,"a":1.0}]'],
  [{ multipleOf: 0.01 }, '19.99', '19.991'],
  [{ maxLength: 1 }, '"😀"', '"ab"'],
  [{ pattern: '^a.$' }, '"ab"', '"a\\n"'],
  [{ format: 'date' }, '"2024-02-29"', '"2023-02-29"'],
  [{ format: 'uri' }, `"data:,${'%41'.repeat(2000)}"`, '"http://[x]/"'],
  [{ format: 'email' }, '"a@b.example"', '"a@[tag:x]"'],
  [{ required: ['constructor', '__proto__'] }, '{"constructor":1,"__proto__":1}', '{}'],
  [{ properties: { a: integer } }, '\uFEFF{"a":1,"b":"\\":"}', '{"a":"x","\\u0061":1}'],
  [{ anyOf: [{ properties: { a: integer } }, true], unevaluatedProperties: false }, '{"a":1}', '{"a":"x"}'],
  [{ prefixItems: [integer], contains: { const: 'x' }, unevaluatedItems: false }, '[1,"x"]', '[1,"x",2]'],
  [{ dependentRequired: { a: ['b'] } }, '{"b":1}', '{"a":1}'],
  [{ $defs: { a: { $anchor: 'a', ...integer } }, $ref: '#a' }, '1', '1.5'],
  [{ nullable: true, allOf: [integer] }, 'null', '"x"', '3.0.3'],
  [{ minimum: 1, exclusiveMinimum: true }, '2', '1', '3.0.3'],
  [{}, '[[]]', '['.repeat(200) + ']'.repeat(200)],
  [{}, '0', ''],
])('applies %j to a body', (schema, valid, invalid, openapi = '3.1.0') => {
  const bench = benchOf(withBody(schema, { openapi, components: { schemas } }));
  expect([valid, invalid].map((body) => statusOf(post(bench, body)))).toEqual([200, 400]);
});

it.each<[Record<string, string>, string | Buffer, number]>([
  [{ 'content-type': 'Application/JSON' }, '"x"', 400],
  [{ 'content-type': 'text/plain' }, '1', 415],
  [{ 'content-type': 'application/json;charset=utf-7' }, '1', 415],
  [{ 'content-encoding': 'br' }, '1', 415],
  [{ 'content-encoding': 'gzip' }, gzipSync('1'), 200],
  [{ 'content-encoding': 'gzip' }, gzipSync('"x"'), 400],
  [{ 'content-encoding': 'gzip' }, 'not gzip', 400],
  [{ 'content-encoding': 'gzip' }, gzipSync('1'.padEnd(5_000_000)), 413],
])('reads a body with %j', (headers, body, status) => {
  expect(statusOf(post(benchOf(withBody(integer)), body, headers))).toBe(status);
});

it.each([
  [{}, [200, 400]],
  [{ strictTimes: true }, [400, 400]],
  [{ strictTimes: true, skipFormats: ['time'] }, [200, 400]],
  [{ skipFormats: true }, [200, 200]],
])('with %j, answers a local time and an invalid address with %j', (fields, expected) => {
  const bench = benchOf(withBody({ properties: { at: { format: 'time' }, to: { format: 'email' } } }), fields);
  expect(['{"at":"09:00:00"}', '{"to":"x"}'].map((body) => statusOf(post(bench, body)))).toEqual(expected);
});

it('names the place of each error, and never its value', () => {
  const document = withBody({ required: ['name'], properties: { 'a/b': { items: integer } } });
  expect(JSON.parse(post(benchOf(document), '{"a/b":[1,"canary"]}').text)).toEqual({
    title: 'Bad Request',
    status: 400,
    detail: 'body /a~1b/1 must be of type integer',
    errors: [
      { in: 'body', pointer: '/a~1b/1', detail: 'must be of type integer' },
      { in: 'body', pointer: '/name', detail: 'is required' },
    ],
  });
  const { result, ctx } = post(benchOf(document, { mode: 'log' }), '{}');
  expect([result, ctx.shared.tags]).toEqual(['', ['it would answer 400: body /name is required']]);
});

it('answers 413 if nested references make the work grow exponentially', () => {
  const doubling = Array.from({ length: 60 }, (_, n) => [
    `s${n}`,
    n === 59 ? {} : { allOf: [ref(`s${n + 1}`), ref(`s${n + 1}`)] },
  ]);
  expect(
    statusOf(post(benchOf(withBody(ref('s0'), { components: { schemas: Object.fromEntries(doubling) } })), '1')),
  ).toBe(413);
});

const pair = { type: 'array', items: integer, minItems: 2 };
const point = { type: 'object', required: ['x'], properties: { x: integer } };

it.each<[string, object, string, string]>([
  ['query', { schema: integer }, '?p=-1&other', '?p=1&%70=2'],
  ['query', { schema: integer }, '?p=0', '?p='],
  ['query', { schema: { type: 'string', maxLength: 3 } }, '?p=007', '?q=1'],
  ['query', { schema: { enum: ['é b'] } }, '?p=%C3%A9+b', '?p=b'],
  ['query', { schema: { type: 'boolean' }, allowEmptyValue: true }, '?p', '?p=1'],
  ['query', { schema: { const: true } }, '?p=True', '?p=False'],
  ['query', { schema: { enum: ['True'] } }, '?p=True', '?p=true'],
  ['query', { schema: pair }, '?p=1&p=2', '?p=1,2'],
  ['query', { schema: pair, explode: false }, '?p=1%2C2', '?p=1,x'],
  ['query', { schema: pair, style: 'pipeDelimited' }, '?p=1%7C2', '?p=1'],
  ['query', { schema: point }, '?x=1', '?x=a'],
  ['query', { schema: point }, '?x=1', '?y=1'],
  ['query', { schema: { properties: { x: integer } } }, '?', '?x=a'],
  ['query', { schema: point, style: 'deepObject' }, '?p%5Bx%5D=1', '?p[x]=a&p[x]=1'],
  ['query', { content: { 'application/json': { schema: point } } }, '?p=%7B%22x%22:1%7D', '?p=x'],
  ['path', { schema: point }, '/x,1', '/x'],
  ['path', { schema: pair, style: 'label', explode: true }, '/.1.2', '/1.2'],
  ['path', { schema: pair, style: 'matrix', explode: true }, '/;p=1;p=2', '/;q=1;q=2'],
  ['header', { schema: pair }, '1, 2', '1, x'],
  ['cookie', { schema: integer }, 'a=b; p=1', 'p=x'],
])('reads a %s parameter with %j', (place, fields, valid, invalid) => {
  const parameters = [{ name: 'p', in: place, required: true, ...fields }];
  const bench = benchOf({ paths: { [place === 'path' ? '/it/{p}' : '/it']: { parameters, get: {} } } });
  const send = (text: string) =>
    /^[/?]/.test(text)
      ? bench.send(`/it${text}`)
      : bench.send('/it', { headers: HeaderList.of([place === 'header' ? 'P' : place, text]) });
  expect([valid, invalid].map((text) => statusOf(send(text)))).toEqual([200, 400]);
});

it('does not miss a required parameter whose form it does not check', () => {
  const parameters = [
    { name: 'p', in: 'query', required: true, schema: { required: ['sort'], properties: { sort: pair } } },
  ];
  expect(statusOf(benchOf({ paths: { '/it': { get: { parameters } } } }).send('/it?sort=a&sort=b'))).toBe(200);
});

const inPath = (name: string, fields: object) => ({ get: { parameters: [{ name, in: 'path', ...fields }] } });
const closed = { get: { security: [{ key: [] }] } };
const wide = benchOf(
  {
    paths: {
      '/v1/{name}': inPath('name', { schema: { pattern: 'shelves/[^/]+' } }),
      '/v1/{name_1}': inPath('name_1', { schema: { pattern: 'shelves/[^/]+/books/[^/]+' } }),
      '/v1/{parent=shelves/*}/books': inPath('parent', {}),
      '/ids/{id}': inPath('id', { schema: { pattern: '^[a-z/]+$' } }),
      '/git/{owner}/{ref}': inPath('ref', { 'x-multi-segment': true }),
      '/files/{file}': { get: {} },
      '/files/{id}/secret': closed,
      '/{proxy+}/acl': closed,
      '/static/admin': closed,
    },
  },
  { multiSegmentParameters: ['file'], passPaths: ['/docs', '/static/*'], verifiedSchemes: [] },
);

it.each([
  ['GET /v1/shelves/1', 'GET /v1/{name}'],
  ['HEAD /v1/shelves/1/books/2', 'GET /v1/{name_1}'],
  ['GET /v1/shelves/1/books', 'GET /v1/{parent=shelves/*}/books'],
  ['GET /v1/shelves%2F1', 'GET /v1/{name}'],
  ['GET /v1/rooms/1', 404],
  ['PUT /v1/shelves/1', 405],
  ['GET /ids/a/b', 404],
  ['GET /git/ada/heads/main', 'GET /git/{owner}/{ref}'],
  ['GET /files/a/b%20c/', 'GET /files/{file}'],
  ['GET /files/1/secret', 401],
  ['GET /files/1/Secret/', 400],
  ['GET /files/a/b/acl', 400],
  ['GET /a/b/acl', 401],
  ['POST /docs', ''],
  ['GET /static/css/site.css', ''],
  ['GET /docs/more', 404],
  ['GET /static/../internal', 404],
  ['GET /static/admin', 401],
  ['PUT /static/admin', 405],
  ['PUT /static/ADMIN/', 404],
])('with slashes in parameters and `passPaths`, takes %s for "%s"', (line, expected) => {
  const [method = '', target] = line.split(' ');
  const run = wide.send(target, { method });
  expect(run.response?.status ?? run.ctx.get(apiOperationSlot)?.id ?? '').toBe(expected);
});

it('passes no spelling of a closed path as an open or an unlisted one', async () => {
  const slash = fc.constantFrom('/', '//', '%2F', '\\', '/./', '/x/../', ';a=b/', '/%2e/');
  const spelling = (word: string) =>
    fc.constantFrom(word, word.toUpperCase(), `%${word.charCodeAt(0).toString(16)}${word.slice(1)}`);
  const path = fc
    .constantFrom('files/1/secret', 'static/admin', 'files/a/b/acl', 'static/a/acl')
    .chain((plain) =>
      fc.tuple(...plain.split('/').flatMap((word) => [slash, spelling(word)]), fc.oneof(fc.constant(''), slash)),
    );
  await fc.assert(
    fc.property(path, (parts) => {
      expect(statusOf(wide.send(`/${parts.slice(1).join('')}`))).not.toBe(200);
    }),
    { numRuns: 2000 },
  );
});

it('leaves the schemes in `serverSchemes` and their scopes to the server', () => {
  const paths = {
    '/a': { get: { security: [{ oauth: ['read'] }] } },
    '/b': { get: { security: [{ oauth: [], key: [] }] } },
  };
  const bench = benchOf({ paths }, { verifiedSchemes: [], serverSchemes: ['oauth'] });
  expect(['/a', '/b'].map((target) => statusOf(bench.send(target)))).toEqual([200, 401]);
});

it.each([
  ['GET /pets/mine', 'GET /pets/mine'],
  ['HEAD /pets/%6dine', 'GET /pets/mine'],
  ['GET /pets/a%2Fb', 'GET /pets/{id}'],
  ['GET /pets/a.b.json', 'GET /pets/{id}.json'],
  ['GET /pets/mine/toys', 'GET /pets/{pet-id}/toys'],
  ['GET /pets/1%2Ftoys', 400],
  ['GET /pets/..%2Fadmin', 400],
  ['GET /pets/', 404],
  ['PUT /pets/1', 405],
])('takes %s for %s, in either order of the paths', (line, expected) => {
  const [method = '', target] = line.split(' ');
  const paths = ['/pets/{id}', '/pets/{id}.json', '/pets/mine', '/pets/{pet-id}/toys'].map((path) => [
    path,
    { get: {} },
  ]);
  for (const ordered of [paths, paths.toReversed()]) {
    const run = benchOf({ paths: Object.fromEntries(ordered) }).send(target, { method });
    expect(run.response?.status ?? run.ctx.get(apiOperationSlot)?.id ?? '').toBe(expected);
  }
});

it.each([
  [[], 'read', '/a', 401],
  [['oauth'], 'write', '/a', 403],
  [['oauth'], 'write read', '/a', 200],
  [[], '', '/a/', 404],
])(
  'with the schemes %j and the scopes "%s", answers %s with %d even if it only logs',
  (verifiedSchemes, scope, target, status) => {
    const bench = benchOf(
      { security: [{ oauth: ['read'] }], paths: { '/a': { get: {} } } },
      { verifiedSchemes, mode: 'log' },
    );
    expect(statusOf(bench.send(target, { verifiedToken: `a.${btoa(JSON.stringify({ scope }))}.c` }))).toBe(status);
  },
);

it('answers 200 or 400 for random requests and random schemas', async () => {
  const name = fc.constantFrom(...Object.values(keywords).flat(), 'type', 'enum', 'const', 'required', 'format');
  const schema = fc.object({
    key: name,
    maxDepth: 3,
    values: [fc.integer({ min: -1, max: 3 }), fc.boolean(), fc.constantFrom('array', 'object', 'date', null)],
  });
  const property = fc.property(schema, fc.json({ maxDepth: 2 }), fc.webQueryParameters(), (configured, body, query) => {
    const { paths } = withBody(configured);
    const document = {
      openapi: '3.0.0',
      paths: { ...paths, '/q': { get: { parameters: [{ name: 'p', in: 'query', schema: configured }] } } },
    };
    fc.pre(!('fault' in readApi(JSON.stringify(document), {})));
    const bench = benchOf(document);
    for (const run of [post(bench, body), bench.send(`/q?p=${query}`)]) expect([200, 400]).toContain(statusOf(run));
  });
  await fc.assert(property);
});
