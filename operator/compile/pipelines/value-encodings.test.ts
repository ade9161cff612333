// Wherever a Secret's value is used as text, bytes that are not UTF-8 cause a finding, and never another password.

import { expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { createCompiler } from '#test/support/extensions.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';

const value = { valueFrom: { secretKeyRef: { name: 'keys', key: 'a' } } };
const pool = { servers: [{ url: 'http://a.test' }] };
const pipeline = (filter: object) => rawObject('Pipeline', 'a', { filters: [{ name: 'a', ...filter }] });

function messagesFor(object: RawObject, bytes: Buffer): string {
  const compiler = createCompiler({ portMode: 'files' });
  const secret = rawObject('Secret', 'keys', { data: { a: bytes.toString('base64') } });
  const configMap = rawObject('ConfigMap', 'keys', { binaryData: { a: bytes.toString('base64') } });
  compiler.update([object, secret, configMap].map((one) => ({ type: 'upsert', object: one })));
  return [...compiler.diagnostics().values()].flatMap((all) => all.map(({ message }) => message)).join('\n');
}

it.each([
  ['a header', pipeline({ kind: 'RequestAdaptor', header: { set: { 'X-Key': value } } })],
  ['a list of users', pipeline({ kind: 'Validator', basicAuth: { users: value } })],
  [
    'an OpenAPI document',
    pipeline({ kind: 'OpenAPIValidator', document: { valueFrom: { configMapKeyRef: { name: 'keys', key: 'a' } } } }),
  ],
  [
    'a health check',
    pipeline({ kind: 'Proxy', pools: [{ ...pool, healthCheck: { username: 'a', password: value } }] }),
  ],
  ["a Consumer's key", rawObject('Consumer', 'a', { keys: [value] })],
  ['an ACL', rawObject('MQTTProxy', 'a', { port: 1883, anonymous: true, aclFile: value })],
  [
    'the password of a registry',
    rawObject('ServiceRegistry', 'a', {
      type: 'etcd',
      endpoints: ['a.test:2379'],
      auth: { username: 'a', password: value },
    }),
  ],
])('names the line of %s that is in Windows-1252', (_, object) => {
  const messages = messagesFor(object, Buffer.from('sésame', 'latin1'));
  expect(messages).toMatch(/is not UTF-8 on line 1|line 1 is not UTF-8/);
  expect(messages).not.toContain('same');
  expect(messagesFor(object, Buffer.from('sésame'))).not.toContain('UTF-8');
});

it('says nothing about the bytes of a signing key', () => {
  const object = pipeline({ kind: 'Validator', jwt: { algorithm: 'HS256', secret: value } });
  expect(messagesFor(object, Buffer.alloc(32, 0xe9))).not.toContain('UTF-8');
});
