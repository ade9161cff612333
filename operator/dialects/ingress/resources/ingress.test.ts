import { describe, expect, it } from 'vitest';
import { findingsOf, itFinds } from '#test/support/harness/object-findings.ts';
import { readIngress } from './read-ingress.ts';

const service = { service: { name: 'a', port: { number: 80 } } };
const ingress = (path: string, pathType: string): Record<string, unknown> => ({
  rules: [{ host: 'a.test', http: { paths: [{ path, pathType, backend: service }] } }],
});

describe('Ingress says what is wrong:', () => {
  const where = 'LiteralStar spec.rules[0].http.paths[0].path';
  itFinds('Ingress', [
    ['a star for any path', ingress('/api/*', 'ImplementationSpecific'), where, 'use `path: /api` with'],
    ['a star for all paths', ingress('/*', 'Prefix'), where, 'use `path: /` with'],
  ]);

  it('but not about a star within a path', () => {
    expect(findingsOf('Ingress', ingress('/a*b', 'Prefix'))).toEqual([]);
  });

  const pattern = where.replace('LiteralStar', 'LiteralPattern');
  const each = 'list the paths one by one, or use `pathRegexp` in an HTTPServer';
  itFinds(
    'Ingress',
    [
      ['/api(/|$)(.*)', 'use `path: /api` with `pathType: Prefix`'],
      ['/api/?(.*)', 'use `path: /api` with `pathType: Prefix`'],
      ['/api/(.*)', 'use `path: /api` with `pathType: Prefix`'],
      ['/api(/.*)?', 'use `path: /api` with `pathType: Prefix`'],
      ['/api/.*', 'use `path: /api` with `pathType: Prefix`'],
      ['/(.*)', 'use `path: /` with `pathType: Prefix`'],
      ['/api/?$', 'use `path: /api` with `pathType: Exact`'],
      ['/api$', 'use `path: /api` with `pathType: Exact`'],
      ['/(a|b)/c', each],
      ['/v[0-9]+/c', each],
      ['/.+\\.php', each],
      ['/users/{id}', each],
      [`/${'a'.repeat(100)}(/.*)?`, each],
    ].map(([path = '', message = '']) => [path, ingress(path, 'ImplementationSpecific'), pattern, message]),
  );

  it.each(['/Items(1)', "/Items('a')/Name", '/$metadata', '/a+b', '/a,b;c=d', '/~a/b.c', '/a:b@c', '/a!', '/%5Ba%5D'])(
    'but not about the plain path %s',
    (path) => {
      expect(findingsOf('Ingress', ingress(path, 'Prefix'))).toEqual([]);
      const rules = [{ host: '[::1]', paths: [{ path, backend: 'a' }] }];
      expect(findingsOf('HTTPServer', { port: 1, rules })).toEqual([]);
    },
  );
});

it('closes only the paths that a misspelt condition would widen', () => {
  const paths = [{ path: '/', pathType: 'Prefix', backend: service }];
  const rules = [
    { hots: 'admin.test', http: { paths } },
    { host: 'a.test', http: { paths: [{ ...paths[0], path: undefined, pth: '/public' }, ...paths] } },
    { host: 'b.test', newer: 1, http: { paths } },
  ];
  const kinds = readIngress({ rules }, {}).value?.rules.flatMap((rule) =>
    rule.paths.map(({ backend }) => backend.kind),
  );
  expect(kinds).toEqual(['unreadable', 'unreadable', 'service', 'service']);
});
