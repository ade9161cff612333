import { describe, expect, test } from 'vitest';
import { fc } from '#test/support/property.ts';
import { RegistryError } from './registry-error.ts';
import { instancesOf, markedId, markedName } from './stored-instances.ts';

const read = (...values: readonly unknown[]) =>
  instancesOf(
    values.map((value, i) => ({ name: `i${i}`, value: typeof value === 'string' ? value : JSON.stringify(value) })),
  );
const plain = { address: '192.0.2.1', port: 80, scheme: 'http' };
const secure = { address: '192.0.2.1', port: 443, scheme: 'https' };

describe('the reader of entries in etcd and ZooKeeper', () => {
  test.each([
    ['Easegress', { ...secure, tags: ['v2'], weight: 3 }, { ...secure, tags: ['v2'], weight: 3 }],
    ['Easegress without tags', { ...plain, scheme: '', tags: null }, plain],
    ['Curator', { address: '192.0.2.1', port: 80, sslPort: null, payload: null }, plain],
    ['Curator with TLS', { address: '192.0.2.1', port: null, sslPort: 443 }, secure],
    ['Spring', { ...plain, payload: { metadata: { tags: 'a, b', weight: '2' } } }, { tags: ['a', 'b'], weight: 2 }],
    ['gRPC for Go', { Op: 0, Addr: '192.0.2.1:80', Metadata: null }, plain],
    ['Kratos', { endpoints: ['grpc://192.0.2.1:9000', 'http://192.0.2.1:80?isSecure=false'] }, plain],
    ['go-micro', { name: 'a', endpoints: [{ name: 'A.Get' }], nodes: [{ id: 'a', address: '192.0.2.1:80' }] }, plain],
    ['APISIX', { host: '192.0.2.1', port: 80, weight: 100 }, { ...plain, weight: 100 }],
    ['a script that quotes the port', { address: '192.0.2.1', port: '80' }, plain],
    ['a script with a line break', '192.0.2.1:80\n', plain],
    ['a URL', 'HTTPS://192.0.2.1/', secure],
    ['IPv6', '[2001:db8::1]:80', { address: '2001:db8::1', port: 80 }],
  ])('reads the format of %s', (_, value, expected) => {
    expect(read(value)).toMatchObject([expected]);
  });

  test('leaves out folders and disabled instances', () => {
    const status = { payload: { metadata: { instance_status: 'OUT_OF_SERVICE' } } };
    expect(read('', { ...plain, enabled: false }, { ...plain, ...status })).toEqual([]);
  });

  test('fails instead of emptying a service whose entries are all unreadable', () => {
    expect(read('<html>', '{"address":', {})).toBeInstanceOf(RegistryError);
    expect(read('<html>', plain)).toMatchObject([{ port: 0 }, plain]);
  });

  test('never throws', async () => {
    const keys = ['address', 'port', 'sslPort', 'scheme', 'tags', 'weight', 'payload', 'metadata', 'Addr', 'endpoints'];
    const value = fc.oneof(fc.string(), fc.dictionary(fc.constantFrom(...keys), fc.jsonValue({ maxDepth: 2 })));
    await fc.assert(
      fc.property(value, (each) => {
        expect(() => read(each)).not.toThrow();
      }),
    );
  });

  test('recognizes only the mark of its owner', () => {
    const names = [markedName('a/b', 'me'), markedName('a', 'not@me'), '%@me', 'a'];
    expect(names.map((name) => markedId(name, 'me'))).toEqual(['a/b', null, null, null]);
  });
});
