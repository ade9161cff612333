import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { convertCommand } from '#operator/commands/convert/convert.ts';
import { readApi } from '#operator/features/openapi/compile/read-api.ts';
import { readYaml } from '#operator/resources/yaml/yaml.ts';
import { memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { withBody } from '#test/support/fixtures/openapi.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { folderWith } from '#test/support/fixtures/folder.ts';

async function convert(document: object | string, ...flags: string[]) {
  const [file, stdin] = typeof document === 'string' ? [document, ''] : ['-', JSON.stringify(document)];
  const { out, err } = await runCommand(convertCommand, ['openapi', file, '--to', '3000', ...flags], stdin);
  const objects = readYaml(out).documents.map(({ value }) => value);
  const specs = (kind: string) =>
    objects.filter((one) => memberOf(one, 'kind') === kind).map((one) => memberOf(one, 'spec'));
  return { err, specs, api: readApi(textOf(memberOf(memberOf(objects.at(-1), 'data'), 'openapi')), {}) };
}

it('reads Swagger 2 that is split into files, and ignores the references of responses', async () => {
  const post =
    "{ parameters: [{ name: pet, in: body, schema: { $ref: 'parts/the pet.yaml' } }, { $ref: 'parts/common.json#/ids' }], responses: { 200: { $ref: 'https://schemas.invalid/ok' } } }";
  const folder = folderWith({
    'my #1 API/api.yaml': `swagger: 2.0\nbasePath: /v1\npaths:\n  /cats: { post: ${post} }\n  /dogs: { post: ${post} }`,
    'my #1 API/parts/the pet.yaml': "properties: { tags: { $ref: 'common.json#/tag' }, friend: { $ref: '#' } }",
    'my #1 API/parts/common.json': JSON.stringify({
      ids: { name: 'ids', in: 'query', type: 'array', items: { type: 'integer' } },
      tag: { maxLength: 7, 'x-nullable': true },
    }),
  });
  const operation = (name: string) => ({
    paths: [`/v1/${name}`],
    parameters: [{ name: 'ids', explode: false }],
    body: { content: [['application/json', expect.any(Number)]] },
  });
  expect((await convert(path.join(folder, 'my #1 API/api.yaml'))).api).toMatchObject({
    rules: {
      operations: [operation('cats'), operation('dogs')],
      schemas: expect.arrayContaining([{ maxLength: 7, nullable: true }]),
    },
  });
});

it.each([
  ['../outside.json', /outside of the document's folder/],
  ['%2e%2e/outside.json', /outside of the document's folder/],
  ['link.json', /outside of the document's folder/],
  ['https://schemas.invalid/pet.json', /never fetched/],
  ['missing.json', /"missing.json": there is no such file/],
  ['broken.yaml', /"broken.yaml": line \d/],
])('does not follow the reference %s', async ($ref, message) => {
  const folder = folderWith({
    'api/api.json': JSON.stringify(withBody({ $ref })),
    'api/broken.yaml': 'a: [',
    'outside.json': '{"type":"string"}',
  });
  symlinkSync('../outside.json', path.join(folder, 'api/link.json'));
  await expect(convert(path.join(folder, 'api/api.json'))).rejects.toThrow(message);
});

const securitySchemes = {
  session: { type: 'apiKey', in: 'cookie', name: 'sessionid' },
  cookie: { type: 'apiKey', in: 'cookie', name: 'api_key' },
  token: {
    type: 'apiKey',
    in: 'header',
    name: 'Authorization',
    description: 'Token-based authentication with required prefix "Token"',
  },
};
const secured = (...schemes: string[]) =>
  withBody({}, { components: { securitySchemes }, security: schemes.map((name) => ({ [name]: [] })) });

it.each<[string[], string[], object[], RegExp]>([
  [['session'], [], [{ verifiedSchemes: [] }], /session cookie.*--server-schemes session/],
  [['session'], ['--server-schemes=session'], [{ verifiedSchemes: [], serverSchemes: ['session'] }], /^Paths/],
  [
    ['cookie'],
    [],
    [{ keyFrom: [{ cookie: 'api_key' }] }, { verifiedSchemes: ['cookie'] }],
    /--forward-key.*scheme: Token/s,
  ],
  [
    ['session', 'token'],
    ['--forward-key'],
    [{ keyFrom: [{ header: 'Authorization', scheme: 'Token' }], forwardKey: true }, { verifiedSchemes: ['token'] }],
    /session cookie/,
  ],
])('for the schemes %j with %j, writes the filters %j', async (schemes, flags, filters, note) => {
  const { specs, err } = await convert(secured(...schemes), ...flags);
  expect(specs('Pipeline')).toMatchObject([{ filters: [...filters, { kind: 'Proxy' }] }]);
  expect(err).toMatch(note);
});

it('joins regular expressions that are too many, and fails if the manifests still exceed a limit', async () => {
  const withPaths = (word: string) => ({
    openapi: '3.1.0',
    components: { securitySchemes },
    paths: Object.fromEntries(
      Array.from({ length: 1001 }, (_, n) => [`/${word}${n}/{id}`, { get: {}, put: { security: [{ cookie: [] }] } }]),
    ),
  });
  expect(JSON.stringify((await convert(withPaths('r'))).specs('HTTPServer'))).toContain('$|^/r1000/');
  await expect(convert(withPaths('r'.repeat(50)))).rejects.toThrow(/split it.*regular expressions/s);
});

const swagger = (post: object, more: object = {}) => ({ swagger: '2.0', paths: { '/a': { post } }, ...more });
const field = { name: 'user', in: 'formData', type: 'string' };
const [form, multipart, json] = ['application/x-www-form-urlencoded', 'multipart/form-data', 'application/json'];

it.each([
  ['no types', swagger({ parameters: [field] }), [form, multipart]],
  [
    'a shared field',
    swagger({ parameters: [{ $ref: '#/parameters/user' }] }, { parameters: { user: field } }),
    [form, multipart],
  ],
  ['JSON', swagger({ parameters: [field] }, { consumes: [json] }), [json, form, multipart]],
  ['JSON and one form', swagger({ parameters: [field], consumes: [json, `${form}; charset=utf-8`] }), [json, form]],
  [
    'a binary body',
    swagger({ parameters: [{ name: 'a', in: 'body', schema: { type: 'string', format: 'binary' } }] }),
    ['*/*'],
  ],
  ['cleared types', swagger({ parameters: [{ name: 'a', in: 'body', schema: {} }], consumes: [] }), [json]],
])('accepts the right bodies for Swagger 2 with %s', async (_, document, types) => {
  const content = types.map((type) => [type, expect.any(Number)]);
  expect((await convert(document)).api).toHaveProperty('rules.operations.0.body.content', content);
});

it('keeps the formats of lists and the nullable members of Swagger 2', async () => {
  const list = (place: string, collectionFormat: string) => ({
    name: collectionFormat,
    in: place,
    type: 'array',
    items: { type: 'integer' },
    collectionFormat,
  });
  const body = { name: 'a', in: 'body', schema: { properties: { a: { maxLength: 7, 'x-isnullable': true } } } };
  const { api } = await convert(swagger({ parameters: [list('query', 'tsv'), list('header', 'pipes'), body] }));
  expect(api).toMatchObject({
    rules: {
      operations: [{ parameters: ['tabDelimited', 'pipeDelimited'].map((style) => ({ style, explode: false })) }],
      schemas: expect.arrayContaining([{ maxLength: 7, nullable: true }]),
    },
  });
});
