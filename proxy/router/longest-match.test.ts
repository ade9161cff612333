import { fc } from '#test/support/property.ts';
import { describe, expect, it } from 'vitest';
import type { PathContent } from '#proxy/common/contract/units/units.ts';
import { compiled, owner, path, request, rule } from '#test/support/fixtures/routes.ts';
import { applyRoute } from './apply.ts';
import { HostTable } from './hosts/host-table.ts';
import type { OwnerRouter } from './owner.ts';
import { RouteMatch } from './route-match.ts';

/** `/a` is a prefix, `=/a` an exact path, and `` the catch-all. */
function pathOf(text: string): PathContent {
  if (text.startsWith('=')) return path({ path: text.slice(1), pipeline: text });
  return path({ pathPrefix: text, pipeline: text });
}

function longest(...texts: string[]): OwnerRouter<string> {
  return owner([rule({ paths: texts.map(pathOf) })], { semantics: 'longest' });
}

function taken(router: OwnerRouter<string>, target: string): string | null {
  const match = new RouteMatch<string>();
  return router.route(request(target), '', match) === null ? (match.slot?.current ?? null) : null;
}

describe('the longest path', () => {
  // The table from the Kubernetes documentation of Ingress, plus the cases of its conformance suite.
  it.each([
    [['/'], '/', '/'],
    [['/'], '/any/path', '/'],
    [['=/foo'], '/foo', '=/foo'],
    [['=/foo'], '/bar', null],
    [['=/foo'], '/foo/', null],
    [['=/foo'], '/FOO', null],
    [['=/foo/'], '/foo', null],
    [['/foo'], '/foo', '/foo'],
    [['/foo'], '/foo/', '/foo'],
    [['/foo'], '/FOO', null],
    [['/foo/'], '/foo', '/foo/'],
    [['/foo/'], '/foo/', '/foo/'],
    [['/aaa/bb'], '/aaa/bbb', null],
    [['/aaa/bbb'], '/aaa/bbb', '/aaa/bbb'],
    [['/aaa/bbb/'], '/aaa/bbb', '/aaa/bbb/'],
    [['/aaa/bbb/'], '/aaa/bbb/', '/aaa/bbb/'],
    [['/aaa/bbb'], '/aaa/bbb/', '/aaa/bbb'],
    [['/aaa/bbb'], '/aaa/bbb/ccc', '/aaa/bbb'],
    [['/aaa/bbb'], '/aaa/bbbxyz', null],
    [['/', '/aaa'], '/aaa/ccc', '/aaa'],
    [['/', '/aaa', '/aaa/bbb'], '/aaa/bbb', '/aaa/bbb'],
    [['/', '/aaa', '/aaa/bbb'], '/ccc', '/'],
    [['/aaa'], '/ccc', null],
    [['/aaa', ''], '/ccc', ''],
    [['/foo', '=/foo'], '/foo', '=/foo'],
    [['/aaa/bbb', '/aaa'], '/aaaccc', null],
    // A trailing slash counts only towards the length.
    [['/foo', '/foo/'], '/foo', '/foo'],
    [['/foo', '/foo/'], '/foo/', '/foo/'],
    [['/foo', '/foo/'], '/foo/x', '/foo/'],
    [['/', ''], '/x', '/'],
    [['/a%20b'], '/a%2520b/c', '/a%20b'],
    [['/ä'], '/%C3%A4/x', '/ä'],
    [['/foo'], '/foo?a=/bar', '/foo'],
  ])('is chosen among %j for %s as %j', (paths, target, expected) => {
    expect(taken(longest(...paths), target)).toBe(expected);
    expect(taken(longest(...paths.toReversed()), target)).toBe(expected);
  });

  it('does not match at all if its headers differ, so the request gets 404 rather than 400 or 405', () => {
    const headers = [{ key: 'x-name', values: ['a'], regexp: '' }];
    const paths = [path({ headers, methods: ['POST'] }), path({ headers }), path({ path: '/post', methods: ['POST'] })];
    const router = owner([rule({ paths })], { semantics: 'longest' });
    expect(router.route(request('/other'), '', new RouteMatch())).toBe('NoRoute');
    expect(router.route(request('/post'), '', new RouteMatch())).toBe('MethodNotAllowed');
  });

  it('is found in any rule, as a naive implementation finds it, even after rules were replaced', async () => {
    const element = fc.constantFrom('a', 'b', 'ab');
    const text = fc
      .tuple(fc.array(element, { maxLength: 3 }), fc.boolean())
      .map(([parts, slash]) => `/${parts.join('/')}${slash && parts.length > 0 ? '/' : ''}`);
    const configured = fc.tuple(fc.constantFrom('', '='), text).map(([kind, value]) => kind + value);
    const rules = fc.uniqueArray(configured, { maxLength: 8 });
    await fc.assert(
      fc.property(rules, rules, text, (before, after, target) => {
        const contents = (paths: readonly string[]) => [0, 1].map((half) => paths.filter((_, i) => i % 2 === half));
        const router = owner(
          contents(before).map((paths) => rule({ paths: paths.map(pathOf) })),
          { semantics: 'longest' },
        );
        expect(taken(router, target)).toBe(plainly(before, target));
        contents(after).forEach((paths, index) =>
          router.replaceRule(index, compiled(rule({ paths: paths.map(pathOf) })))(),
        );
        expect(taken(router, target)).toBe(plainly(after, target));
      }),
      { numRuns: 500 },
    );
  });

  it.each([
    ['/foo', '/bar', '/foo', '/bar'],
    ['/foo', '/bar', '/foo/x?q=1', '/bar/x?q=1'],
    ['/foo', '/bar/', '/foo/x', '/bar/x'],
    ['/foo/', '/bar', '/foo/x', '/bar/x'],
    ['/foo/', '/bar', '/foo', '/bar'],
    ['/foo', '/', '/foo/x%2Fy', '/x%2Fy'],
    ['/foo', '/', '/foo', '/'],
    ['/foo', '/', '/foo/', '/'],
    ['/', '/v1', '/a/b', '/v1/a/b'],
    ['=/foo', '/bar', '/foo', '/bar'],
  ])('%s is rewritten to %s by elements: %s becomes %s', (configured, rewriteTarget, target, expected) => {
    const router = owner([rule({ paths: [{ ...pathOf(configured), rewriteTarget }] })], { semantics: 'longest' });
    const match = new RouteMatch<string>();
    const head = request(target);
    expect(router.route(head, '', match)).toBe(null);
    applyRoute(match, head, '', { version: '1.1', peer: {} });
    expect(head.target).toBe(expected);
  });
});

/**
 * Compares elements one by one. Among the matches the longest text wins, then an exact path, then one without an added
 * slash.
 */
function plainly(paths: readonly string[], target: string): string | null {
  const matching = paths.filter((configured) => {
    if (configured.startsWith('=')) return configured.slice(1) === target;
    const elements = configured.split('/').filter((each) => each !== '');
    const rest = target.split('/').slice(1);
    return elements.every((each, i) => each === rest[i]);
  });
  const rank = (configured: string): [number, number] => {
    const text = configured.replace('=', '');
    const alias = !configured.startsWith('=') && text.endsWith('/') && text !== '/' && !target.startsWith(text);
    return [alias ? text.length - 1 : text.length, configured.startsWith('=') ? 2 : alias ? 0 : 1];
  };
  const [best] = matching.toSorted((a, b) => rank(b)[0] - rank(a)[0] || rank(b)[1] - rank(a)[1]);
  return best ?? null;
}

describe('a single-label wildcard', () => {
  const table = new HostTable<string>();
  const at = (kind: 'exact' | 'suffix' | 'label', value: string, rank: number): void =>
    table.set(
      owner(
        [rule({ hosts: [{ kind, value }], paths: [path()] })],
        { semantics: 'longest', precedence: { rank, createdAt: '', key: value } },
        `${kind} ${value}`,
      ),
    );
  at('label', '.foo.com', 1);
  at('suffix', '.several.io', 0);
  at('label', '.several.io', 1);
  at('suffix', '.deep.foo.com', 0);
  at('exact', 'own.foo.com', 1);
  at('suffix', '.bar.io', 0);
  at('label', '.x.bar.io', 1);

  it.each([
    ['bar.foo.com', 'label .foo.com'],
    ['BAR.foo.com:8080', 'label .foo.com'],
    ['baz.bar.foo.com', undefined],
    ['foo.com', undefined],
    ['.foo.com', undefined],
    ['own.foo.com', 'exact own.foo.com'],
    ['a.several.io', 'suffix .several.io'],
    ['a.b.several.io', 'suffix .several.io'],
    ['a.deep.foo.com', 'suffix .deep.foo.com'],
    ['a.x.bar.io', 'label .x.bar.io'],
    ['a.b.x.bar.io', 'suffix .bar.io'],
  ])('%s belongs to %s', (host, expected) => {
    expect(table.choose(host)?.name).toBe(expected);
  });

  it('is no longer found once its owner is removed', () => {
    table.remove('label .foo.com');
    expect(table.choose('bar.foo.com')).toBe(null);
  });
});
