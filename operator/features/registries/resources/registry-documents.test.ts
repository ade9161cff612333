import { expect, it } from 'vitest';
import { parseObject, redactedObject, readDocument } from '#test/support/extensions.ts';

function read(kind: string, fields: object) {
  const [object] = readDocument({ kind, name: 'r', ...fields }, 'r.yaml:1').objects;
  if (object === undefined) throw new Error('the document is no object');
  return { object, ...parseObject(object) };
}

it.each([
  [
    'Consul',
    { scheme: 'https', token: 't', datacenter: 'dc1', namespace: '' },
    { endpoints: ['https://127.0.0.1:8500'], auth: { token: 't' }, consul: { datacenter: 'dc1' } },
  ],
  ['Etcd', { endpoints: ['a:2379'], prefix: '/s/', cacheTimeout: '10s' }, { etcd: { prefix: '/s/' } }],
  [
    'Eureka',
    { endpoints: ['http://me:p%40+s@a:8761/eureka'], syncInterval: '5s' },
    { endpoints: ['http://a:8761/eureka'], auth: { username: 'me', password: 'p@+s' }, syncInterval: '5s' },
  ],
  [
    'Nacos',
    { servers: [{ ipAddr: '::1', port: 8848 }], namespace: 'shop', username: '', password: '' },
    { endpoints: ['http://[::1]:8848/nacos'], nacos: { namespace: 'shop' } },
  ],
  ['Zookeeper', {}, { endpoints: ['127.0.0.1:2181'], timeout: '6s', zookeeper: { prefix: '/' } }],
  ['Zookeeper', { connTimeout: '2s', Prefix: '/s' }, { timeout: '2s', zookeeper: { prefix: '/s' } }],
  [
    'Consul',
    { apiVersion: 'mesh.megaease.com/v1alpha1', metadata: { name: 'r' }, name: null, address: 'a:8500', token: '' },
    { endpoints: ['http://a:8500'] },
  ],
])("reads Easegress's %sServiceRegistry", (product, fields, spec) => {
  const { value, diagnostics } = read(`${product}ServiceRegistry`, fields);
  expect(diagnostics).toEqual([]);
  expect(value).toMatchObject({ kind: 'ServiceRegistry', spec: { type: product.toLowerCase(), ...spec } });
});

it.each([
  [{ endpoints: ['etcd'] }, 'spec.endpoints[0]'],
  [{ endpoints: ['etcd:0'] }, 'spec.endpoints[0]'],
  [{ endpoints: ['http://a:1/eureka/,http://b:1/eureka/'] }, 'spec.endpoints[0]'],
  [{ endpoints: ['http://a:1'], tls: {} }, 'spec.endpoints[0]'],
  [{ syncInterval: '0s' }, 'spec.syncInterval'],
  [{ consul: {} }, 'spec.consul'],
  [{ auth: { token: 't' } }, 'spec.auth.token'],
  [{ auth: { username: 'me' } }, 'spec.auth'],
  [{ tls: { certificate: 'c' } }, 'spec.tls'],
  [{ endpoints: ['http://a:1/?dc=1'] }, 'spec.endpoints[0]'],
  [{ http: {} }, 'spec.http'],
  [{ type: 'http', auth: { token: 't', username: 'me', password: 'p' } }, 'spec.auth'],
  [{ type: 'http', announce: [{ namespace: 'a', names: ['*'] }] }, 'spec.announce'],
  [{ type: 'dns', endpoints: ['https://a:1'] }, 'spec.endpoints[0]'],
  [{ type: 'dns', tls: {} }, 'spec.tls'],
  [{ type: 'dns', auth: { token: 't' } }, 'spec.auth'],
])('refuses %j', (fields, path) => {
  const { value, diagnostics } = read('ServiceRegistry', { type: 'etcd', endpoints: ['a:1'], ...fields });
  expect([value, diagnostics]).toMatchObject([null, [{ code: 'InvalidField', path }]]);
});

it.each([
  'http://me:canary@a/eureka',
  'http://me:canary&(*!#3$@a:8848',
  'http://me:xQ+/canary+q@a:80',
  'http://me:p@canary?@a',
  'me:canary@a:8848/nacos',
])('shows no password, not even the one in the endpoint %s', (endpoint) => {
  const fields = { type: 'eureka', endpoints: [endpoint], auth: { password: 'canary' } };
  const { object, diagnostics } = read('ServiceRegistry', fields);
  expect(diagnostics[0]?.message).toContain('put user and password into `auth`');
  expect(JSON.stringify([diagnostics, redactedObject(object)])).not.toContain('canary');
});

it('treats an empty Nacos namespace and group as the defaults', () => {
  const { value } = read('ServiceRegistry', { type: 'nacos', endpoints: ['a:1'], nacos: { namespace: '', group: '' } });
  expect(value).toMatchObject({ spec: { nacos: { namespace: 'public', group: 'DEFAULT_GROUP' } } });
});
