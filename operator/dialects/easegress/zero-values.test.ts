import { expect, it } from 'vitest';
import { parseObject, readDocument } from '#test/support/extensions.ts';

const parse = (document: object) => readDocument(document, 'a.yaml').objects.map((one) => parseObject(one));
const errors = (document: object) =>
  parse(document).flatMap(({ diagnostics }) => diagnostics.filter(({ severity }) => severity === 'error'));
const pipeline = (filter: object) => ({ kind: 'Pipeline', name: 'p', filters: [{ name: 'f', ...filter }] });
const servers = [{ url: 'http://a.test' }];
const pool = { servers, timeout: '', loadBalance: { policy: '' } };
const client = { clientId: 'a', clientSecret: 'b', redirectURI: 'https://a.test/back', discovery: 'https://b.test/c' };
const opa = { kind: 'OPAFilter', policy: 'package http', defaultStatus: 0 };

it.each([
  pipeline(opa),
  pipeline({ kind: 'Redirector', match: 'a', replacement: 'b', matchPart: '', statusCode: 0 }),
  pipeline({ kind: 'OIDCAdaptor', ...client, cookieName: '', authorizationEndpoint: '', tokenEndpoint: '' }),
  pipeline({ kind: 'Validator', jwt: { algorithm: 'HS256', secret: 'ab'.repeat(32), publicKey: '', cookieName: '' } }),
  pipeline({ kind: 'FileServer', root: '/srv', rewrite: '', compress: '', cache: { bufferPoolTTL: 0 } }),
  { ...pipeline({ kind: 'Proxy', pools: [pool] }), resilience: [{ name: 'r', kind: 'Retry', waitDuration: '' }] },
  { kind: 'GlobalFilter', name: 'g', beforePipeline: { filters: pipeline(opa).filters } },
  { kind: 'HTTPServer', name: 's', port: 80, keepAliveTimeout: '', rules: [{ paths: [{ backendPool: pool }] }] },
])('accepts the zero values of Go in %j', (document) => {
  expect([parse(document).length, errors(document)]).toEqual([1, []]);
});

it('uses the default, but keeps a zero that has a meaning', () => {
  expect(parse(pipeline(opa))[0]?.value?.spec).toMatchObject({ filters: [{ spec: { defaultStatus: 403 } }] });
  const filter = { kind: 'Proxy', pools: [{ servers: [{ url: 'http://a.test', weight: 0 }] }] };
  expect(readDocument(pipeline(filter), '').objects[0]?.spec).toMatchObject({ filters: [filter] });
});

it.each([
  ['a Kubernetes manifest', { kind: 'Filter', metadata: { name: 'f' }, spec: opa }],
  ['a restriction', pipeline({ kind: 'Validator', jwt: { algorithm: '', secret: 'ab'.repeat(32) } })],
  ['a field of another type', pipeline({ kind: 'Mock', rules: [{ code: 200, body: 0 }] })],
])('refuses zero values in %s', (_where, document) => {
  expect(errors(document)).toMatchObject([{ code: 'InvalidField' }]);
});
