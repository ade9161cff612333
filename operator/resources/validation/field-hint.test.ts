import { expect, it } from 'vitest';
import { findingsOf, rawObject } from '#test/support/harness/object-findings.ts';
import { parseObject } from '#test/support/extensions.ts';
import { isMisspelt } from './inspect.ts';
import { newFindings } from './new-findings.ts';

const servers = [{ url: 'http://a' }];
const server = (fields: object) => rawObject('HTTPServer', { port: 80, ...fields });
const rule = (fields: object) => server({ rules: [fields] });
const path = (fields: object) => rule({ paths: [{ backendPool: { servers }, ...fields }] });
const pool = (fields: object) => path({ backendPool: { servers, ...fields } });
const filter = (kind: string, fields: object) => rawObject('Filter', { kind, ...fields });

// The codes, and whether a warning refuses an edit, must not change, or stored objects could become invalid.
it.each([
  ['`methods`? It takes a list', path({ method: 'POST' }), 'UnknownProtectingField', false],
  ['`retryPolicy`? It takes the name of a `Retry` policy', pool({ retry: {} }), 'UnknownField', false],
  ['`serverURL`?', server({ tracing: { zipkin: { url: 'http://a' } } }), 'UnknownField', false],
  ['`mockCode`? It is already set', filter('Fallback', { mockCode: 200, statusCode: 503 }), 'UnknownField', false],
  ['`path` belongs in `rules[].paths[]`', rule({ path: '/a' }), 'UnknownProtectingField', false],
  ['`ipFilter` belongs in `rules[].paths[]`', pool({ ipFilter: {} }), 'UnknownProtectingField', false],
  ['`blockIPs`?', path({ ipFilter: { denyIPs: [] } }), 'UnknownProtectingField', false],
  ['do its job with a supported field', path({ auth: {} }), 'UnknownField', false],
  ['possible fields are', filter('RemoteFilter', { url: 'https://a', verify: true }), 'UnknownField', true],
])('advises %s', (hint, object, code, refusesEdit) => {
  const found = parseObject(object).diagnostics;
  expect(found).toMatchObject([{ code, message: expect.stringContaining(hint) }]);
  expect(found.some(isMisspelt)).toBe(refusesEdit);
});

const login = { clientId: 'a', clientSecret: 'b', discovery: 'https://id.example', redirectURI: '/in' };

it.each([
  ['OIDCAdaptor', { ...login, paths: ['/admin'] }, 'warning'],
  ['OIDCAdaptor', { ...login, hosts: ['a.example'] }, 'warning'],
  ['OIDCAdaptor', { ...login, pathPrefix: '/admin' }, 'warning'],
  ['WAF', { path: '/admin' }, 'error'],
])('does not advise a %s with %j to exempt those requests', (kind, fields, severity) => {
  const message = expect.not.stringMatching(/belongs in|`publicPaths`\?/);
  expect(parseObject(filter(kind, fields)).diagnostics).toMatchObject([{ severity, message }]);
});

it('does not count a misspelt field as new when only its hint changes', () => {
  const [before = [], after = []] = ['GET', ['GET']].map((method) => parseObject(path({ method })).diagnostics);
  expect(after).not.toEqual(before);
  expect(newFindings(after, before)).toEqual([]);
});

it.each([
  ['/home/{id}', '^/home/(?P<id>[^/]+)$'],
  ['/home/:id/a.png', '^/home/(?P<id>[^/]+)/a\\.png$'],
  ['/a/{id:[0-9]+}', '^/a/(?P<id>[0-9]+)$'],
  ['/a/*/b/**', '^/a/[^/]*/b/.*$'],
])('translates the path %s to a valid expression', (text, pathRegexp) => {
  expect(findingsOf('HTTPServer', path({ path: text }).spec)).toEqual([
    expect.stringContaining(`\`pathRegexp: ${pathRegexp}\``),
  ]);
  expect(findingsOf('HTTPServer', path({ pathRegexp }).spec)).toEqual([]);
});

it.each([
  ['TypeScript', 'Custom'],
  ['Wasm', 'WasmHost'],
  ['Compress', '`compression`'],
])('leads from the kind %s to %s', (kind, meant) => {
  expect(findingsOf('Filter', { kind })).toEqual([expect.stringContaining(meant)]);
});
