// The router skips an expression if a path does not start with its literal prefix. A wrong prefix would skip a route that
// protects, so the router is compared with RE2 alone, which has no such shortcut.

import { describe, expect, it } from 'vitest';
import { compileRe2 } from '#proxy/common/primitives/text/regexp.ts';
import { owner, path, request, rule } from '#test/support/fixtures/routes.ts';
import { fc } from '#test/support/property.ts';
import { HostTable } from './hosts/host-table.ts';
import { RouteMatch } from './route-match.ts';

const routers = {
  HTTPServer: { semantics: 'ordered' },
  Ingress: { semantics: 'longest' },
  HTTPRoute: { semantics: 'longest', merged: true },
} as const;

/** Returns a function that gives the pipeline or the refusal for a path: `guarded` for the expressions, or else `open`. */
function routerOf(kind: keyof typeof routers, patterns: readonly string[]) {
  const guarded = patterns.map((pathRegexp) => path({ pathRegexp, pathLength: 100, pipeline: 'guarded' }));
  const table = new HostTable<string>();
  table.set(owner([rule({ paths: [...guarded, path({ pathPrefix: '/', pipeline: 'open' })] })], routers[kind]));
  return (text: string) => {
    const match = new RouteMatch<string>();
    return table.route(table.choose('a.test'), request(encodeURI(text)), '10.0.0.1', match) ?? match.slot?.name;
  };
}

// Under the flag `i`, the Kelvin sign equals `k`, and the long s equals `s`.
const characters = ['a', 'A', 'k', 'K', '\u212A', 's', '\u017F', 'é', '-', '😀', '\n'];
const escapes = [
  String.raw`\x61`,
  String.raw`\141`,
  String.raw`\x{212A}`,
  String.raw`\-`,
  String.raw`\Qa-\E`,
  String.raw`\Q\E`,
];
const classes = ['.', '[a]', '[aA]', '[Kk]', '[^a]', String.raw`\w`, String.raw`\pL`];
const assertions = ['^', '$', String.raw`\A`, String.raw`\b`, '(?i)', '(?-i)', '(?m)'];
const { expression } = fc.letrec<{ expression: string; item: string }>((tie) => ({
  item: fc.oneof(
    { maxDepth: 2 },
    { arbitrary: fc.constantFrom(...characters), weight: 5 },
    { arbitrary: fc.constantFrom(...escapes, ...classes, ...assertions), weight: 2 },
    fc.tuple(fc.constantFrom('(', '(?:', '(?i:'), tie('expression')).map(([open, inner]) => `${open}${inner})`),
  ),
  expression: fc
    .array(
      fc.tuple(
        tie('item'),
        fc.constantFrom('', '', '', '', '', '?', '*', '+', '{0}', '{0,2}', '{2}', '|', '|^/', '|/'),
      ),
      { maxLength: 3 },
    )
    .map((pieces) => pieces.flat().join('')),
}));
const patterns = fc
  .tuple(
    fc.constantFrom(
      '^/%',
      '(?i)^/%',
      '^(?:/%)$',
      '^(?:^/%)$',
      '(?m)^/%',
      '^?/%',
      '(^/)*%',
      '(?m)^%',
      String.raw`\b%`,
      '/%',
    ),
    expression,
  )
  .map(([form, inner]) => form.replace('%', () => inner));
const short = ['', ...characters];
const paths = short.flatMap((first) => short.flatMap((second) => [`/${first}${second}`, `/${first}${second}a`]));

function engineOf(pattern: string) {
  try {
    return compileRe2(pattern);
  } catch {
    return null;
  }
}

describe.each(Object.keys(routers) as (keyof typeof routers)[])('the expressions of an %s', (kind) => {
  it('take exactly the paths that RE2 matches, with any flags, alternatives and escapes', async () => {
    const property = fc.property(patterns, (pattern) => {
      const engine = engineOf(pattern);
      if (engine === null) return;
      const route = routerOf(kind, [pattern]);
      expect(paths.filter((text) => route(text) === 'guarded')).toEqual(paths.filter((text) => engine.test(text)));
    });
    await fc.assert(property, { numRuns: 200 });
  });

  it.each(['^(?:/blog/%)$', '(?i)^/blog/%', '^/(en|de)/blog/%', '^/blog/%|^/news/'])(
    'cost a long path of another team nothing if they have the form %s',
    (form) => {
      const many = Array.from({ length: 30 }, (_, n) => form.replace('%', `(v1|v2)/[a-z]{1,200}/kind${n}`));
      expect(routerOf(kind, many)(`/shop/${'x'.repeat(4000)}`)).toBe('open');
    },
  );
});
