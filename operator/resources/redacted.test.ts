import { describe, expect, it } from 'vitest';
import { pipelineUnit, upstreamUnit } from '#test/support/fixtures/units.ts';
import { showValue } from './validation/finding.ts';
import type { RawObject } from './object.ts';
import { redactedUnit } from './redacted.ts';
import { parseObject, redactedObject } from '#test/support/extensions.ts';

const canary = 'canary-of-a-secret';

function object(kind: string, spec: Record<string, unknown>): RawObject {
  const rest = { createdAt: '', generation: 1, labels: {}, annotations: {}, location: '', imported: false };
  return { kind, namespace: 'default', name: 'x', spec, ...rest };
}

const validator = { name: 'v', kind: 'Validator', jwt: { algorithm: 'HS256', secret: canary } };
const proxy = { name: 'p', kind: 'Proxy', mtls: { certBase64: 'c', keyBase64: canary }, pools: [{ servers: [] }] };

/** Fields of Validator with a valid secret, and with a malformed one. */
const credentials: readonly (readonly [field: string, fields: Record<string, unknown>])[] = [
  ['jwt.secret', { jwt: { algorithm: 'HS256', secret: canary } }],
  ['oauth2.jwt.secret', { oauth2: { jwt: { algorithm: 'HS256', secret: canary } } }],
  ['clientSecret', { oauth2: { tokenIntrospect: { endPoint: 'https://a.test', clientSecret: canary } } }],
  ['basicAuth', { oauth2: { tokenIntrospect: { endPoint: 'https://a.test', basicAuth: canary } } }],
  ['accessKeys', { signature: { accessKeys: { id: canary } } }],
  ['users', { basicAuth: { users: `ada:${canary}` } }],
  ['users of an unknown form', { basicAuth: { users: canary } }],
  ['a hash of an unknown kind', { basicAuth: { users: `ada:$x$${canary}` } }],
  [
    'bindPassword',
    {
      basicAuth: {
        mode: 'LDAP',
        ldap: { host: 'a', port: 1, baseDN: 'a', search: { bindDN: 'a', bindPassword: canary } },
      },
    },
  ],
  ['keyBase64', { basicAuth: { mode: 'LDAP', ldap: { host: 'a', port: 1, baseDN: 'a', keyBase64: canary } } }],
  ['a secret that is a list', { jwt: { algorithm: 'HS256', secret: [canary] } }],
];

describe('credentials in a Validator', () => {
  it.each(credentials)('are neither shown nor quoted in findings: %s', (_, fields) => {
    const value = object('Pipeline', { filters: [{ name: 'v', kind: 'Validator', ...fields }] });
    expect(JSON.stringify(redactedObject(value))).not.toContain(canary);
    expect(JSON.stringify(parseObject(value).diagnostics)).not.toContain(canary);
  });
});

describe('the output for users', () => {
  it.each([
    ['a server', object('HTTPServer', { port: 1, keyBase64: canary, keys: { a: canary } })],
    ['a pipeline', object('Pipeline', { filters: [validator, proxy] })],
    ['a filter', object('Filter', { ...validator })],
    ['a misspelt field', object('Pipeline', { filters: [{ ...validator, jwt: { secrt: canary } }] })],
    ['a field in the wrong place', object('HTTPServer', { port: 1, rules: [{ secret: canary }] })],
    ['a misspelt kind', object('Pipeline', { filters: [{ ...validator, kind: 'Validtor' }] })],
    ['a misspelt kind in a filter', object('Filter', { ...validator, kind: 'Validtor' })],
    ['a misspelt kind in a global filter', object('GlobalFilter', { beforePipeline: { filters: [{ x: canary }] } })],
    ['a mapping in the place of a list', object('HTTPServer', { port: 1, rules: { secret: canary } })],
    ['an annotation', { ...object('Service', {}), annotations: { 'last-applied-configuration': canary } }],
    ['a URL', object('Pipeline', { filters: [{ ...proxy, pools: [{ servers: [{ url: `http://u:${canary}@h` }] }] }] })],
    ['an object of an unknown kind', object('Secret', { data: canary })],
  ])('contains no secret of %s', (_, value) => {
    expect(JSON.stringify(value)).toContain(canary);
    expect(JSON.stringify(redactedObject(value))).not.toContain(canary);
    expect(JSON.stringify(redactedObject(value))).toContain('<redacted>');
  });

  it('contains no password from a URL in a message', () => {
    expect(showValue(`http://u:${canary}@h/a`, false)).toBe('is "http://<redacted>@h/a"');
    // Users do not escape the slashes in a password.
    expect(showValue(`http://u:a@b/${canary}@h`, false)).toBe('is "http://<redacted>@h"');
  });

  it('contains everything from units except their secrets', () => {
    const tls = { verify: true, ca: '', certificate: 'c', key: canary };
    const upstream = redactedUnit(upstreamUnit('upstream/a', null, { tls }));
    const { name, kind, ...spec } = validator;
    const values = { 'Secret//a/b': canary };
    const filter = { name, kind, spec, upstreams: {}, values };
    const pipeline = redactedUnit(pipelineUnit('pipeline/a', [], { filters: [filter] }));
    expect(JSON.stringify([upstream, pipeline])).not.toContain(canary);
    expect(upstream).toMatchObject({ content: { balancer: 'roundRobin', tls: { verify: true } } });
    expect(pipeline).toMatchObject({
      hash: '<redacted>',
      content: { filters: [{ spec: { jwt: { algorithm: 'HS256' } } }] },
    });
  });
});
