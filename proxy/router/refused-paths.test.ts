import { expect, it } from 'vitest';
import type { OwnerContent, PathContent, RuleContent } from '#proxy/common/contract/units/units.ts';
import { hosts, owner, path, request, rule } from '#test/support/fixtures/routes.ts';
import { RouteMatch } from './route-match.ts';

type Path = Partial<PathContent>;

const ipFilter = { blockByDefault: false, allowIPs: ['10.0.0.0/8'], blockIPs: [] };
const prefix = (pathPrefix: string, more: Path = {}): Path => ({ pathPrefix, ...more });
const listed = (one: Path): Path => ({ ...one, ipFilter });
const header = { headers: [{ key: 'k', values: [''], regexp: '' }] };

/** What a client inside the list gets for `GET /admin/users`, and what one outside gets. */
function outcomes(rules: RuleContent[], semantics: OwnerContent['semantics'] = 'ordered'): string {
  const router = owner(rules, { semantics });
  const match = new RouteMatch<string>();
  const ask = (ip: string): string =>
    router.route({ ...request('/admin/users'), authority: 'a.io' }, ip, match) ??
    `${match.rule?.name.split('/').at(-1)}/${match.path?.index}`;
  return `${ask('10.0.0.1')} ${ask('192.0.2.1')}`;
}

const inOneRule = (paths: Path[]): RuleContent[] => [rule({ paths: paths.map(path) })];

it.each<[Path, Path]>([
  [prefix('/admin'), prefix('/')],
  [prefix('/admin'), {}],
  [prefix('/admin'), prefix('/', { methods: ['GET'] })],
  [prefix('/admin'), { pathRegexp: 'users$' }],
  [{ path: '/admin/users' }, prefix('/admin/users')],
  [{ pathRegexp: '^/admin(/|$)' }, prefix('/')],
  [{ pathRegexp: '^/admin/users$' }, prefix('/admin/users')],
  [{ pathRegexp: 'users' }, { pathRegexp: '.*' }],
  [prefix('/admin', { methods: ['GET'] }), prefix('/admin')],
  [prefix('/admin', header), prefix('/admin')],
])('a client that the list of %j refuses does not get the wider %j', (first, second) => {
  expect(outcomes(inOneRule([listed(first), second]))).toBe('0/0 IpDenied');
  expect(outcomes([rule({ ipFilter, paths: [path(first)] }), rule({ paths: [path(second)] })])).toBe('0/0 IpDenied');
});

it.each<[Path, Path]>([
  [prefix('/admin'), prefix('/admin')],
  [prefix('/'), {}],
  [{}, { pathRegexp: 'users$' }],
  [prefix('/admin'), prefix('/admin/u')],
  [prefix('/admin'), { path: '/admin/users' }],
  [prefix('/admin'), { pathRegexp: '^/admin/[a-z]+$' }],
  [prefix('/admin'), prefix('/admin', header)],
  [prefix('/admin', { methods: ['GET'] }), prefix('/admin/users')],
  [{ pathRegexp: '^/admin(/|$)' }, prefix('/admin')],
  [{ pathRegexp: 'users' }, { pathRegexp: 'users' }],
])('a client that the list of %j refuses gets the equal or narrower %j', (first, second) => {
  expect(outcomes(inOneRule([listed(first), second]))).toBe('0/0 0/1');
});

it.each<[string, Path[], string]>([
  ['another path', [listed(prefix('/cart')), prefix('/')], '0/1 0/1'],
  ['another method', [listed(prefix('/admin', { methods: ['POST'] })), prefix('/')], '0/1 0/1'],
  ['an equal path after the wider one', [listed(prefix('/admin')), prefix('/'), prefix('/admin')], '0/0 0/2'],
  ['an earlier path that hides it', [prefix('/'), listed(prefix('/admin'))], '0/0 IpDenied'],
  ['an earlier path for reading', [prefix('/', { methods: ['GET'] }), listed(prefix('/admin'))], '0/0 0/0'],
  ['an earlier exception', [prefix('/admin/users'), listed(prefix('/admin'))], '0/0 0/0'],
])('a list with %s', (_, paths, expected) => {
  expect(outcomes(inOneRule(paths))).toBe(expected);
});

it.each([
  ['/admin/*', '/*', 'IpDenied'],
  ['/admin/users', '/admin/{page}', 'IpDenied'],
  ['/admin/{page}', '/admin/*', 'IpDenied'],
  ['/{area}/users', '/{area}/{page}', 'IpDenied'],
  ['/admin/{page:[a-z]+}', '/admin/{page}', 'IpDenied'],
  ['/admin/{page}', '/admin/{name}', '1/0'],
  ['/admin/*', '/admin/{page}', '1/0'],
  ['/admin/*', '/admin/users', '1/0'],
])('with RadixTree, a client that the list of %s refuses meets %s with %s', (first, second, expected) => {
  const rules = [rule({ paths: [path(listed({ path: first }))] }), rule({ paths: [path({ path: second })] })];
  expect(outcomes(rules, 'radix')).toBe(`0/0 ${expected}`);
});

it.each([
  [['a.io'], [], 'IpDenied'],
  [['a.io'], ['*.io'], 'IpDenied'],
  [['a.io'], ['a.io', 'b.io'], '1/0'],
  [[], ['a.io'], '1/0'],
])('a client that the list of the hosts %j refuses meets the hosts %j with %s', (first, second, expected) => {
  const paths = [path({})];
  const rules = [rule({ hosts: hosts(...first), ipFilter, paths }), rule({ hosts: hosts(...second), paths })];
  expect(outcomes(rules)).toBe(`0/0 ${expected}`);
});
