import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { guardedHosts, type PathWorld, startPathWorld } from '#test/support/gateway/path-world.ts';

let gateway: PathWorld;

beforeAll(async () => {
  gateway = await startPathWorld();
});

afterAll(() => gateway[Symbol.asyncDispose]());

async function outcomes(host: string, targets: readonly string[]): Promise<Record<string, string>> {
  const all: Record<string, string> = {};
  for (const target of targets) all[target] = await gateway.outcome(host, target);
  return all;
}

describe.each(guardedHosts)('the paths of %s', (host) => {
  it('are normalised if their spelling changes the decision', async () => {
    const expected = {
      '//admin?a=//..': 'admin /admin?a=//..',
      '/./admin': 'admin /admin',
      '/shop/../admin/a%2Fb': 'admin /admin/a%2Fb',
      '/shop/%2e%2E/admin': 'admin /admin',
      '/shop/..%2fadmin': 'admin /admin',
      '/shop\\..\\admin': 'admin /admin',
      '/shop/..;/admin': 'admin /admin',
      '/admin;id=1/a': 'admin /admin/a',
      '/admin;.png': 'app /admin%3B.png',
      '/admin/../shop': 'app /shop',
      '//shop/admin': 'app /shop/admin',
      '/../admin': '400',
    };
    expect(await outcomes(host, Object.keys(expected))).toEqual(expected);
  });

  it.each([
    'app /bucket/a//b/./c',
    'app /api/queues/%2F/q',
    // Like nginx, the class `nginx` refuses an invalid escape.
    `app /a%2fb%7E${host === 'nginx' ? '' : '%zz'};v=1\\?X-Amz-Signature=a%2Fb`,
    'admin /admin/a//b%2Fc;d',
    'admin /%61dmin',
  ])('stay as they are if it does not: %s', async (expected) => {
    expect(await gateway.outcome(host, expected.replace(/^\w+ /, ''))).toBe(expected);
  });
});

it('answers, limits and redirects all spellings of a path', async () => {
  const spellings = ['//admin', '/a/../admin', '/%61dmin', '/a/..;/%61dmin'];
  const kinds = async (host: string) => [...new Set(Object.values(await outcomes(host, spellings)))];
  expect(await kinds('mock')).toEqual(['403']);
  expect(await kinds('redirector')).toEqual(['302 /login']);
  expect(await gateway.outcome('limiter', '/admin')).toBe('app /admin');
  expect(await kinds('limiter')).toEqual(['429']);
  for (const host of ['mock', 'redirector', 'limiter'])
    expect(await gateway.outcome(host, '/a//%62')).toBe('app /a//%62');
});

it('lets no filter normalise a path into another route', async () => {
  expect(await gateway.outcome('layered', '/admin/..%2Fprivate/a')).toBe('admin /private/a');
});

it("shows templates the normalised path beside the client's", async () => {
  expect(await gateway.outcome('printer', '/in//a')).toBe('app /out/a/in//a');
});

it.each(['/in//a/admin', '/in/\\a/admin', '/cut//a/admin'])(
  'does not let a rewrite turn %s into a host',
  async (target) => {
    expect(await gateway.outcome('stripped', target)).toBe('app /a/admin');
  },
);

it('keeps a route that is written with a doubled slash', async () => {
  expect(await gateway.outcome('written', '/fetch/https://a.test/b')).toBe('admin /fetch/https://a.test/b');
  expect(await gateway.outcome('written', '/fetch/https://../../b')).toBe('app /b');
});

it('matches the path as sent if an HTTPServer asks for that, but still confines rewrites', async () => {
  expect(await gateway.outcome('sent', '//admin')).toBe('app //admin');
  expect(await gateway.outcome('sent', '/admin/../a')).toBe('admin /admin/../a');
  expect(await gateway.outcome('sent-pool', '//admin')).toBe('app //admin');
  expect(await gateway.outcome('sent-prefix', '/in../a')).toBe('400');
  expect(await gateway.outcome('sent-stripped', '/in//admin')).toBe('app //admin');
  expect(await gateway.outcome('sent-stripped', '/cut//admin')).toBe('app //admin');
});

it.each([
  ['/t/x/a/../b%2Fc', 'app /a/../b%2Fc'],
  ['/t/x//a', 'app /a'],
  ['/other/../t/x/a', 'app /a'],
  ['/t/x//admin/../open', '400'],
  ['/t/x/admin/..\\open', '400'],
  ['/t/x\\open/admin', '400'],
  ['/t/x%5Copen/admin', '400'],
  ['/t/./admin/open/a', '400'],
  ['/t/./admin/open/./a', '400'],
])('a login behind a rewrite only lets %s through if it can describe the path: %s', async (target, outcome) => {
  expect(await gateway.outcome('login', target)).toBe(outcome);
});

it.each([
  ['prefix', '/in../secret', '400'],
  ['prefix', '/in/../secret', '404'],
  ['prefix', '/in/../in/a', 'app /public//a'],
  ['regexp', '/in..%2Fsecret', '400'],
  ['regexp', '/in..;/secret', '400'],
  ['regexp', '/in/a%2Fb/../c?d', 'app /public/a%2Fb/../c?d'],
  ['pattern', '/in..%5Csecret', '400'],
  ['pattern', '/ina%2Fb', 'app /public/a%2Fb'],
  ['adaptor', '/%2e%2e/secret', '400'],
  ['adaptor', '/a/../b', 'app /public/a/../b'],
  ['replacer', '/in/..%2Fsecret', 'app /public/secret'],
  ['replacer', '/in../secret', '400'],
  ['replacer', '/in/a%2Fb', 'app /public/a%2Fb'],
  ['target', '/in/../secret', '400'],
  ['target', '/in/a%2Fb?c=/..', 'app /public/a%2Fb?c=/..'],
  ['template', '/..%2Fsecret', '400'],
  ['template', '/a..', 'app /public/a..'],
  ['base', '/../secret', '400'],
  ['base', '/a/../b', 'app /public/a/../b'],
])('keeps the rewrite of %s inside its prefix: %s', async (host, target, expected) => {
  expect(await gateway.outcome(host, target)).toBe(expected);
});
