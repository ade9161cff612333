import { expect, it } from 'vitest';
import { beginEffort, compile } from '#proxy/common/primitives/text/regexp.ts';
import { withBody } from '#test/support/fixtures/openapi.ts';
import { fc } from '#test/support/property.ts';
import { toRe2 } from './patterns.ts';
import { type ApiOptions, readApi } from './read-api.ts';

function findingsOf(document: unknown, options: ApiOptions = {}): string {
  const api = readApi(typeof document === 'string' ? document : JSON.stringify(document), options);
  return 'fault' in api ? `refused: ${api.fault}` : api.document.warnings().join('\n');
}

it.each<[RegExp, unknown, ApiOptions?]>([
  [/^refused.*Swagger 2/, { swagger: '2.0' }],
  [/^refused.*`valueFrom`/, 'openapi.yaml'],
  [/^refused: line 2/, 'openapi: 3.1.0\n\tpaths: ['],
  [/^refused.*no operation/, 'openapi: 3.0'],
  [/^refused.*leaves the document/, withBody({ $ref: 'https://schemas.invalid/pet.json' })],
  [/^refused.*leaves the document/, withBody({ $ref: 'pet.yaml#/Pet' })],
  [/^refused.*schema\/\$ref.*leads nowhere/, withBody({ $ref: '#/constructor' })],
  [/^refused.*loop/, { openapi: '3.1.0', paths: { '/a': { $ref: '#/paths/~1a' } } }],
  [/^refused.*`security`/, withBody({}, { security: { key: [] } })],
  [/^refused.*skipUnsupportedPatterns/, withBody({ pattern: '(?=a)' })],
  [/^the pattern.*is skipped/, withBody({ pattern: '(?=a)' }), { skipUnsupportedPatterns: true }],
  [/^the keyword "maxlength"/, withBody({ maxlength: 3 })],
  [/^the format "phone"/, withBody({ format: 'phone' })],
  [/^$/, withBody({ format: 'phone' }), { skipFormats: ['phone'] }],
  [/^the subtypes/, withBody({ discriminator: { propertyName: 'type' } })],
  [/^$/, withBody({ oneOf: [{ $ref: '#/Cat' }] }, { Cat: { allOf: [{ discriminator: { propertyName: 'type' } }] } })],
  [/^several parameters/, { openapi: '3.1.0', paths: { '/{a+}/of/{b+}': { get: {} } } }],
  [/^OpenAPI 3.1 has no `nullable`/, withBody({ nullable: true })],
  [/^$/, withBody({ description: 'x', 'x-own': 1 }, { components: { schemas: { Unused: { pattern: '(' } } } })],
])('reports a fault of the document as: %s', (expected, document, options) => {
  expect(findingsOf(document, options)).toMatch(expected);
});

it.each([
  [{ url: 'https://api.test' }, ['/it']],
  [{ url: 'https://api.test/v1/' }, ['/v1/it']],
  [{ url: 'api.test/v1' }, ['/v1/it']],
  [{ url: 'v1' }, ['/v1/it']],
  [
    { url: '{host}/{v}', variables: { host: { default: 'https://a.test' }, v: { default: 'v1', enum: ['v1', 'v2'] } } },
    ['/v1/it', '/v2/it'],
  ],
])('takes the base paths from %j', (server, paths) => {
  expect(readApi(JSON.stringify(withBody({}, { servers: [server] })), {})).toMatchObject({
    rules: { operations: [{ paths }] },
  });
});

it('matches patterns as JavaScript does', async () => {
  const atom = fc.constantFrom(
    ...String.raw`a . \s \S \d \w [^\s] [\Sa] [a[] [^] [] \u0061 \ud83d\ude00 \cJ \p{Letter} [\u00e0-\u00ff] \. (?:a|\/)`.split(
      ' ',
    ),
  );
  const pattern = fc
    .array(fc.tuple(atom, fc.constantFrom('', '*', '?')), { maxLength: 3 })
    .map((parts) => `^${parts.flat().join('')}$`);
  const text = fc.string({
    unit: fc.constantFrom('a', '1', '[', '.', ' ', '\u00a0', '\n', '\r', 'é', '😀'),
    maxLength: 2,
  });
  await fc.assert(
    fc.property(pattern, text, (configured, one) => {
      beginEffort();
      expect(compile(toRe2(configured)).test(one)).toBe(new RegExp(configured, 'u').test(one));
    }),
  );
});

it('warns of restrictions that are misspelt or misplaced, and of no other field', () => {
  const post = { requestbody: {}, 'x-security': [], summary: '', servers: [], responses: {} };
  const api = readApi(JSON.stringify({ openapi: '3.1.0', securty: [], paths: { '/a': { security: [], post } } }), {});
  expect('fault' in api ? api.fault : api.document.warnings()).toEqual([
    'the field "securty" is ignored; did you mean `security`? (at #)',
    'OpenAPI ignores `security` on a path; move it into each operation (at #/paths/~1a)',
    'the field "requestbody" is ignored; did you mean `requestBody`? (at #/paths/~1a/post)',
  ]);
});
