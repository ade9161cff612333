import { expect, it } from 'vitest';
import { parseObject, readDocument } from '#test/support/extensions.ts';

const pipeline = (filter: object) => ({ kind: 'Pipeline', name: 'p', filters: [{ name: 'f', ...filter }] });
const specOf = (document: object) => readDocument(document, 'a.yaml').objects[0]?.spec;
const codes = (document: object) =>
  readDocument(document, 'a.yaml').objects.flatMap((one) => parseObject(one).diagnostics.map(({ code }) => code));

it('reads the field names of Easegress in any letter case, but not the keys of maps', () => {
  const written = pipeline({
    Kind: 'Validator',
    Headers: { VALUES: { Regexp: 'a' } },
    oAuth2: { tokenintrospect: { endpoint: 'https://a.test', insecureTLS: true } },
  });
  const meant = pipeline({
    kind: 'Validator',
    headers: { VALUES: { regexp: 'a' } },
    oauth2: { tokenIntrospect: { endPoint: 'https://a.test', insecureTls: true } },
  });
  expect([specOf(written), codes(written)]).toEqual([{ filters: meant.filters }, []]);
});

it('ignores letter case in servers and policies too, and leaves data alone', () => {
  const server = { kind: 'HTTPServer', name: 's', Port: 80, rules: [{ paths: [{ pathprefix: '/', Backend: 'p' }] }] };
  expect(specOf(server)).toEqual({ port: 80, rules: [{ paths: [{ pathPrefix: '/', backend: 'p' }] }] });
  const data = { Flow: { Name: 1 } };
  expect(specOf({ ...pipeline({}), Data: data, resilience: [{ kind: 'Retry', maxattempts: 2 }] })).toMatchObject({
    data,
    resilience: [{ maxAttempts: 2 }],
  });
});

it('reports a second spelling of a field, and any other spelling in a Kubernetes manifest', () => {
  expect(codes(pipeline({ kind: 'RequestAdaptor', Host: 'a', host: 'b' }))).toEqual(['UnknownField']);
  const spec = { kind: 'RequestAdaptor', Host: 'a' };
  expect(codes({ kind: 'Filter', metadata: { name: 'f' }, spec })).toEqual(['UnknownField']);
});

it('accepts the metadata that Easegress writes into filters', () => {
  expect(codes(pipeline({ kind: 'RequestAdaptor', version: 'easegress.megaease.com/v2', labels: {} }))).toEqual([]);
});

it.each([
  [{ mode: 'ETCD' }, { etcdPrefix: 'credentials/' }],
  [{ mode: 'FILE', userFile: '' }, { userFile: '/etc/apache2/.htpasswd' }],
  [{ mode: 'ETCD', etcdPrefix: 'staff/' }, {}],
  [{ mode: 'FILE', users: '' }, {}],
  [{}, {}],
])('looks for the users of %j where Easegress does', (basicAuth, added) => {
  const { filters } = pipeline({ kind: 'Validator', basicAuth: { ...basicAuth, ...added } });
  expect(specOf(pipeline({ kind: 'Validator', basicAuth }))).toEqual({ filters });
});
