import { describe, expect, it } from 'vitest';
import { findingsOf, itFinds, rawObject } from '#test/support/harness/object-findings.ts';
import { parseObject } from '#test/support/extensions.ts';

const rule = (path: Record<string, unknown>) => ({ port: 80, rules: [{ paths: [{ backend: 'p', ...path }] }] });
const inRule = (fields: Record<string, unknown>) => ({ port: 80, rules: [{ paths: [], ...fields }] });
const here = 'spec.rules[0].paths[0]';

describe('HTTPServer says what is wrong:', () => {
  itFinds('HTTPServer', [
    ['a port that is missing', {}, 'InvalidField spec.port', '`port` is missing', 'from 0 to 65535'],
    ['a port as text', { port: '80' }, 'InvalidField spec.port', 'is "80"', 'a whole number'],
    ['a port beyond the last', { port: 65_536 }, 'InvalidField spec.port', '65536', 'to 65535'],
    ['a port with a fraction', { port: 80.5 }, 'InvalidField spec.port', '80.5', 'a whole number'],
    ['no connections at all', { port: 1, maxConnections: 0 }, 'InvalidField spec.maxConnections', 'is 0', 'from 1'],
    [
      'a time-out without unit',
      { port: 1, keepAliveTimeout: '60' },
      'InvalidField spec.keepAliveTimeout',
      '"60"',
      '`30s`',
    ],
    ['a time-out as number', { port: 1, keepAliveTimeout: 60 }, 'InvalidField spec.keepAliveTimeout', 'is 60', '`30s`'],
    ['a port in quotes', { port: '80' }, 'InvalidField spec.port', 'is "80"', 'remove the quotes'],
    ['a flag in quotes', { port: 1, https: 'true' }, 'InvalidField spec.https', 'is "true"', 'remove the quotes'],
    ['a name without quotes', rule({ backend: 5 }), `InvalidField ${here}.backend`, 'is 5', 'put it in quotes'],
    ['a flag as text', { port: 1, keepAlive: 'yes' }, 'InvalidField spec.keepAlive', '"yes"', '`true` or `false`'],
    [
      'a router that does not exist',
      { port: 1, routerKind: 'Radix' },
      'InvalidField spec.routerKind',
      '"Radix"',
      '`RadixTree`',
    ],
    ['a host as text in the list', inRule({ hosts: ['a.io'] }), 'InvalidField spec.rules[0].hosts[0]', '`{value: …}`'],
    [
      'a word of a longer name',
      rule({ prefix: '/' }),
      `UnknownProtectingField ${here}.prefix`,
      'did you mean `pathPrefix`?',
    ],
    ['rules that are no list', { port: 1, rules: { a: 1 } }, 'InvalidField spec.rules', 'is a mapping', 'a list'],
    [
      'too many rules',
      { port: 1, rules: Array.from({ length: 1001 }, () => ({})) },
      'InvalidField spec.rules',
      '1001',
      'at most 1000',
    ],
    [
      'too many paths',
      inRule({ paths: Array.from({ length: 2001 }, () => ({ backend: 'p' })) }),
      'InvalidField spec.rules[0].paths',
      '2001',
      'at most 2000',
    ],
    [
      'too many headers that are set',
      rule({ setHeaders: Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`X-${i}`, 'a'])) }),
      `InvalidField ${here}.setHeaders`,
      'has 65 entries',
      'at most 64',
    ],
    [
      'a host with a wildcard inside',
      inRule({ host: 'a.*.io' }),
      'InvalidField spec.rules[0].host',
      '"a.*.io"',
      'at most one `*`',
    ],
    ['a host that no name can be', inRule({ host: '*ücher.io' }), 'InvalidField spec.rules[0].host', 'a host name'],
    [
      'a host of two wildcards',
      inRule({ hosts: [{ value: '*.a.*' }] }),
      'InvalidField spec.rules[0].hosts[0].value',
      '"*.a.*"',
    ],
    [
      'a host expression that does not compile',
      inRule({ hostRegexp: 'a(' }),
      'InvalidField spec.rules[0].hostRegexp',
      '"a("',
      'RE2',
    ],
    [
      'a host expression in the list',
      inRule({ hosts: [{ isRegexp: true, value: '(?=a)' }] }),
      'InvalidField spec.rules[0].hosts[0].value',
      'RE2',
    ],
    ['a path without a slash', rule({ path: 'a' }), `InvalidField ${here}.path`, '"a"', 'starts with `/`'],
    ['a path expression with look-behind', rule({ pathRegexp: '(?<=a)b' }), `InvalidField ${here}.pathRegexp`, 'RE2'],
    [
      'a method that does not exist',
      rule({ methods: ['GTE'] }),
      `InvalidField ${here}.methods[0]`,
      '"GTE"',
      'did you mean `GET`?',
    ],
    [
      'a header condition without key',
      rule({ headers: [{ values: ['a'] }] }),
      `InvalidField ${here}.headers[0].key`,
      'missing',
    ],
    [
      'a value that is no text',
      rule({ setHeaders: { 'X-A': 1 } }),
      `InvalidField ${here}.setHeaders.X-A`,
      'is 1',
      'a string',
    ],
    ['a star for any path', rule({ path: '/api/*' }), `LiteralStar ${here}.path`, 'use `pathPrefix: /api/`'],
    [
      'a pattern for a path',
      rule({ path: '/v[0-9]+/users/{id}' }),
      `LiteralPattern ${here}.path`,
      'use `pathRegexp: ^/v[0-9]+/users/(?P<id>[^/]+)$`',
    ],
    [
      'a pattern for a prefix',
      rule({ pathPrefix: '/api(/|$)(.*)' }),
      `LiteralPattern ${here}.pathPrefix`,
      'use `pathRegexp: ^/api(/|$)(.*)`',
    ],
    [
      'a pattern for a host',
      { port: 1, rules: [{ host: String.raw`^(a|b)\.test$` }] },
      'LiteralPattern spec.rules[0].host',
      String.raw`^(a|b)\.test$`,
    ],
    ['a rewrite of nothing', rule({ rewriteTarget: '/a' }), `InvalidField ${here}.rewriteTarget`, '`pathPrefix`'],
    ['no backend', rule({ backend: '' }), `BackendMissing ${here}`, '`backendPool`'],
    [
      'two backends',
      rule({ backendPool: { servers: [{ url: 'http://a' }] } }),
      `BackendMissing ${here}`,
      '"p"',
      'remove one',
    ],
    ['a pool without servers', rule({ backend: '', backendPool: {} }), `InvalidPool ${here}.backendPool`, '`servers`'],
    [
      'a pool with a filter',
      rule({
        backend: '',
        backendPool: { servers: [{ url: 'http://a' }], filter: { urls: [{ url: { prefix: '/' } }] } },
      }),
      `InvalidPool ${here}.backendPool.filter`,
      'remove it',
    ],
    [
      'a pool whose server is no URL',
      rule({ backend: '', backendPool: { servers: [{ url: 'a:80' }] } }),
      `InvalidField ${here}.backendPool.servers[0].url`,
      '"a:80"',
      'http://',
    ],
    [
      'an address that is none',
      { port: 1, ipFilter: { allowIPs: ['10.0.0.0/33'] } },
      'InvalidField spec.ipFilter.allowIPs[0]',
      '10.0.0.0/33',
      'network',
    ],
    [
      'an address filter without value',
      { port: 1, ipFilter: null },
      'InvalidField spec.ipFilter',
      'has no value',
      'restricts access',
    ],
    ['a field that does not exist', { port: 1, colour: 'red' }, 'UnknownField spec.colour', '`colour`', 'remove it'],
    ['a slip', rule({ pathprefix: '/a' }), `UnknownProtectingField ${here}.pathprefix`, 'did you mean `pathPrefix`?'],
    [
      'a field one level too high',
      inRule({ pathPrefix: '/' }),
      'UnknownProtectingField spec.rules[0].pathPrefix',
      '`rules[].paths[]`',
    ],
    ['a slip in a protecting field', { port: 1, ipFliter: {} }, 'UnknownProtectingField spec.ipFliter', '`ipFilter`'],
    [
      'a protecting field in other letters',
      { port: 1, caCERTbase64: 'YQ==' },
      'UnknownProtectingField spec.caCERTbase64',
      '`caCertBase64`',
    ],
    [
      'a slip below a protecting field',
      { port: 1, ipFilter: { allowIps: [] } },
      'UnknownProtectingField spec.ipFilter.allowIps',
      '`allowIPs`',
    ],
    [
      'a protecting field at the wrong level',
      rule({ globalFilter: 'g' }),
      `UnknownProtectingField ${here}.globalFilter`,
      'the top level',
    ],
    ['a protection of the next release', { port: 1, http3: true }, 'InvalidField spec.http3', 'set `https: true`'],
    [
      'client certificates without TLS',
      { port: 1, caCertBase64: 'YQ==' },
      'InvalidField spec.caCertBase64',
      '`https: true`',
    ],
    ['misspelt rules', { port: 1, ruels: [{ host: 'a' }] }, 'UnknownProtectingField spec.ruels', '`rules`'],
    [
      'certificates by reference',
      { port: 1, certificateRefs: [{ name: 'a' }] },
      'InvalidField spec.certificateRefs',
      '`https: true`',
    ],
  ]);

  it('but not about fields that enable nothing', () => {
    const off = {
      https: false,
      http3: false,
      autoCert: false,
      caCertBase64: '',
      certs: {},
      certificateRefs: [],
      cacheSize: 100,
    };
    expect(findingsOf('HTTPServer', { port: 1, ...off })).toEqual([]);
  });

  it('without ever quoting a secret', () => {
    const canary = '%CANARY%';
    expect(findingsOf('HTTPServer', { port: 1, keyBase64: canary, keys: { a: 5 } }).join('\n')).not.toContain('CANARY');
  });

  it('in at most 65 findings, without ever dropping an error', () => {
    const many = Object.fromEntries(Array.from({ length: 500 }, (_, n) => [`zzz${n}`, 1]));
    const { diagnostics } = parseObject(rawObject('HTTPServer', { port: 1, ...many, ipFliter: {} }));
    expect(diagnostics).toHaveLength(65);
    expect(diagnostics.at(-1)).toMatchObject({ code: 'UnknownProtectingField', severity: 'error' });
  });
});
