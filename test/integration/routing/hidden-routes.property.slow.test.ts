// Checks the warnings about path order against the real router, by routing every possible request of a small model.

import { expect, it } from 'vitest';
import type { OwnerContent, RuleContent } from '#proxy/common/contract/units/units.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { compileIpFilter } from '#proxy/router/clients/ip-filter.ts';
import { RouteMatch } from '#proxy/router/route-match.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { fc } from '#test/support/property.ts';
import { owner, request } from '#test/support/fixtures/routes.ts';
import { compile } from '#test/support/extensions.ts';

type Fields = Record<string, unknown>;

const oneOf = (...options: Fields[]): fc.Arbitrary<Fields> => fc.constantFrom(...options);
const merged = (...parts: fc.Arbitrary<Fields>[]): fc.Arbitrary<Fields> =>
  fc.tuple(...parts).map((all) => Object.fromEntries(all.flatMap((part) => Object.entries(part))));
const each = (field: string, ...values: unknown[]): Fields[] => values.map((value) => ({ [field]: value }));

const plainHosts = oneOf({}, ...each('host', 'a.test', 'b.test', '*.test'));
const plainTexts = oneOf({}, ...each('path', '/a', '/a/b'), ...each('pathPrefix', '/', '/a', '/a/', '/b'));
const hosts = fc.oneof(
  plainHosts,
  oneOf(...each('host', 'a.*', '*.a.test'), { hostRegexp: '^a' }, { hosts: each('value', 'a.test', 'b.test') }),
);
const texts = fc.oneof(
  plainTexts,
  oneOf(...each('pathRegexp', '.*', '^/a', '^/a$', '^/a/.*$', '^/a/?', '^/a.+', 'b', '^/a|b', '^/a\\.*'), {
    path: '/b',
    pathPrefix: '/a/',
  }),
);
const patterns = oneOf(...each('path', '/*', '/a', '/a/', '/a*', '/a/*', '/a/b', '/a/{x}', '/{x}', '/{x}/b'));
const methods = oneOf({}, {}, ...each('methods', ['GET'], ['POST'], ['GET', 'POST']));
const lists = oneOf({}, {}, {}, ...each('ipFilter', { allowIPs: ['192.0.2.1'] }, { blockIPs: ['192.0.2.1'] }));
const headers = oneOf({}, {}, {}, ...each('headers', [{ key: 'A', values: ['1'] }], [{ key: 'A', values: ['2'] }]));

function rulesOf(rule: fc.Arbitrary<Fields>, path: fc.Arbitrary<Fields>): fc.Arbitrary<Fields[]> {
  const paths = fc.array(merged(path, oneOf({ backend: 'a' })), { minLength: 1, maxLength: 3 });
  return fc.array(merged(rule, fc.record({ paths })), { minLength: 1, maxLength: 4 });
}

const requests = ['a.test', 'b.test', 'c.test', 'x.a.test', 'a.io', 'c.io'].flatMap((authority) =>
  ['/', '/a', '/a/', '/ab', '/a/b', '/a/c', '/a/c/d', '/b', '/bb', '/c', '/c/b'].flatMap((target) =>
    ['GET', 'POST', 'PUT'].flatMap((method) =>
      ['0', '1', '2'].map((value) => request(target, { authority, method, headers: HeaderList.of(['A', value]) })),
    ),
  ),
);

/**
 * The rule with only the paths that admit the address. A hidden path may still get clients that another path has refused,
 * but it deserves its warning all the same.
 */
function admitting(rule: RuleContent, address: string): RuleContent {
  const allows = (list: RuleContent['ipFilter']): boolean => compileIpFilter('', '', list)?.allows(address) !== false;
  const paths = rule.paths.map((path) => ({
    ...path,
    ipFilter: null,
    methods: allows(rule.ipFilter) && allows(path.ipFilter) ? path.methods : ['NONE'],
  }));
  return { ...rule, ipFilter: null, paths };
}

/** The paths that are reported as hidden, and those that no request reaches. */
function compare(rules: Fields[], routerKind: string): { reported: string[]; unreached: string[] } {
  const { upserts, diagnostics } = compile(
    objectsFromYaml(JSON.stringify({ kind: 'HTTPServer', name: 'web', port: 80, routerKind, rules })),
  );
  const contents: RuleContent[] = upserts.flatMap(({ unit }) => (unit.kind === 'rule' ? [unit.content] : []));
  const semantics: OwnerContent['semantics'] = routerKind === 'RadixTree' ? 'radix' : 'ordered';
  const places = new Set(contents.flatMap(({ paths }, r) => paths.map((_, p) => `spec.rules[${r}].paths[${p}]`)));
  const hidden = [...diagnostics.values()].flat().filter(({ code }) => code === 'RouteNeverMatches');
  const reported = [...places.values()].filter((place) => hidden.some(({ path }) => place.startsWith(path)));
  const match = new RouteMatch<string>();
  for (const address of ['192.0.2.1', '192.0.2.2']) {
    const router = owner(
      contents.map((rule) => admitting(rule, address)),
      { semantics },
    );
    for (const head of requests) {
      router.route(head, address, match);
      if (match.rule !== null)
        places.delete(`spec.rules[${router.rules.indexOf(match.rule)}].paths[${match.path?.index}]`);
    }
  }
  return { reported, unreached: [...places.values()] };
}

it.each([
  ['Ordered', texts],
  ['RadixTree', patterns],
])('no request reaches a path that is reported as hidden, with %s', async (routerKind, text) => {
  await fc.assert(
    fc.property(rulesOf(merged(hosts, lists), merged(text, methods, lists, headers)), (rules) => {
      const { reported, unreached } = compare(rules, routerKind);
      expect(unreached).toEqual(expect.arrayContaining(reported));
    }),
    { numRuns: 200 },
  );
});

it('every unreachable path is reported, if only hosts, literal paths and methods decide', async () => {
  await fc.assert(
    fc.property(rulesOf(plainHosts, merged(plainTexts, methods)), (rules) => {
      const { reported, unreached } = compare(rules, 'Ordered');
      expect(reported).toEqual(unreached);
    }),
    { numRuns: 200 },
  );
});
