// A folder in Easegress's own YAML, with one pipeline for each kind of adaptor, builder and validator.

import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const show = (action: string): string => `{name: show, kind: ResponseBuilder, template: 'body: "{{ ${action} }}"'}`;
const ok = show('"ok"');
const header = show('.req.Header.Get "X-Out"');

/** Filters by pipeline. */
const pipelines: Readonly<Record<string, readonly string[]>> = {
  'request-adaptor': ['{name: f, kind: RequestAdaptor, header: {set: {X-Out: set}}}', header],
  'response-adaptor': [ok, '{name: f, kind: ResponseAdaptor, body: changed}'],
  'request-builder': ['{name: f, kind: RequestBuilder, protocol: http, template: "method: PUT"}', show('.req.Method')],
  'response-builder': [ok],
  'data-builder': ['{name: f, kind: DataBuilder, dataKey: made, template: "a: 7"}', show('.data.made.a')],
  'result-builder': [
    ok,
    '{name: f, kind: ResultBuilder, template: result1}',
    '{name: g, kind: Fallback, mockCode: 500}',
  ],
  'header-lookup': [
    '{name: f, kind: HeaderLookup, headerKey: X-User, etcdPrefix: users/, headerSetters: [{etcdKey: plan, headerKey: X-Out}]}',
    header,
  ],
  'cert-extractor': [
    '{name: f, kind: CertExtractor, certIndex: 0, target: subject, field: CommonName, headerKey: X-Out}',
    header,
  ],
  'cors-adaptor': ['{name: f, kind: CORSAdaptor, allowedOrigins: ["http://*.test"]}', ok],
  fallback: [ok, '{name: f, kind: Fallback, mockCode: 203, mockBody: spare}'],
  redirector: ['{name: f, kind: Redirector, match: "^/(.*)$", replacement: "/new/$1"}'],
  'redirector-v2': [
    '{name: f, kind: RedirectorV2, statusCode: 302, path: {type: ReplaceFullPath, replaceFullPath: /new}}',
  ],
  validator: ['{name: f, kind: Validator, headers: {X-User: {values: [bob]}}}', ok],
  'rate-limiter': [
    '{name: f, kind: RateLimiter, policies: [{name: p, limitForPeriod: 1, limitRefreshPeriod: 1h}], urls: [{url: {prefix: /}, policyRef: p}]}',
    ok,
  ],
  json: [show('.req.JSONBody.id')],
  yaml: [show('.req.YAMLBody.id')],
  text: [show('.req.Body')],
  built: ['{name: f, kind: RequestBuilder, template: "body: text"}', show('.req.JSONBody.id')],
};

let world: World;
let port = 0;

beforeAll(async () => {
  port = await reservePort();
  const paths = Object.keys(pipelines).map((name) => `{path: /${name}, backend: ${name}}`);
  const manifests: Record<string, string> = {
    'server.yaml': `kind: HTTPServer\nname: web\nport: ${port}\nrules:\n- paths: [${paths.join(', ')}]\n`,
    'data.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: custom-data}\ndata: {users: "ada: {plan: gold}"}\n',
  };
  for (const [name, filters] of Object.entries(pipelines)) {
    manifests[`${name}.yaml`] = `kind: Pipeline\nname: ${name}\nfilters:\n- ${filters.join('\n- ')}\n`;
  }
  world = await startWorld({ manifests, via: 'in-process' });
});

afterAll(() => world[Symbol.asyncDispose]());

function send(name: string, init: RequestInit = {}): Promise<Response> {
  const headers = { 'X-User': 'ada', 'X-Out': 'client', Origin: 'http://shop.test' };
  return fetch(`http://127.0.0.1:${port}/${name}`, { headers, redirect: 'manual', ...init });
}

describe('a folder from Easegress', () => {
  it.each([
    ['request-adaptor', 200, 'set'],
    ['response-adaptor', 200, 'changed'],
    ['request-builder', 200, 'PUT'],
    ['response-builder', 200, 'ok'],
    ['data-builder', 200, '7'],
    ['result-builder', 200, 'ok'],
    ['header-lookup', 200, 'gold'],
    ['cert-extractor', 200, ''],
    ['fallback', 203, 'spare'],
    ['validator', 400, ''],
  ])('runs its %s', async (name, status, body) => {
    const response = await send(name);
    expect([response.status, await response.text()]).toEqual([status, body]);
  });

  it.each([
    ['cors-adaptor', 'access-control-allow-origin', 'http://shop.test'],
    ['redirector', 'location', '/new/redirector'],
    ['redirector-v2', 'location', '/new'],
  ])('runs its %s', async (name, field, value) => {
    expect((await send(name)).headers.get(field)).toContain(value);
  });

  it('runs its rate-limiter', async () => {
    expect([(await send('rate-limiter')).status, (await send('rate-limiter')).status]).toEqual([200, 429]);
  });
});

describe('a template that reads a request body', () => {
  const zipped = gzipSync('{"id":7}');

  it.each([
    ['gzipped JSON', '200 7', 'json', zipped],
    ['gzipped text', '200 {"id":7}', 'text', zipped],
    ['invalid JSON', '400 ', 'json', '{"id":'],
    ['missing JSON', '400 ', 'json', ''],
    ['invalid YAML', '400 ', 'yaml', 'id: ['],
    ['truncated gzip', '400 ', 'text', zipped.subarray(0, 14)],
    ['gzip of more than 4 MiB', '413 ', 'json', gzipSync(Buffer.alloc(5_000_000))],
    ['invalid JSON that the pipeline built', '503 ', 'built', '{"id":7}'],
  ])('answers %s with %s', async (...[, expected, name, body]) => {
    const headers = typeof body === 'string' ? {} : { 'Content-Encoding': 'gzip' };
    const response = await send(name, { method: 'POST', headers, body });
    expect(`${response.status} ${await response.text()}`).toBe(expected);
  });
});
