import { describe, expect, it } from 'vitest';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { redirector } from './filter.ts';

function run(spec: Record<string, unknown>, target: string): FilterRun {
  return new FilterBench(redirector, spec).send(target, { authority: 'old.test:8080', scheme: 'http' });
}

function location(spec: Record<string, unknown>, target: string): string | undefined {
  return run(spec, target).response?.headers.get('location');
}

describe('Redirector', () => {
  it.each([
    [{}, 301, 'Moved Permanently'],
    [{ statusCode: 308 }, 308, 'Permanent Redirect'],
    [{ statusCode: 304 }, 304, ''],
  ])('with %j answers %i', (spec, status, text) => {
    const answer = run({ match: '^/a', replacement: '/b', ...spec }, '/a?x=1');
    expect([answer.result, answer.end, answer.response?.status, answer.text]).toEqual([
      'redirected',
      'ended',
      status,
      text,
    ]);
    expect(answer.response?.headers.get('location')).toBe('/b?x=1');
  });

  it.each([
    ['^/old(.*)', '/old', '/'],
    ['^/old(.*)', '/old?a', '/?a'],
    ['^(.*)/$', '/', undefined],
  ])('does not loop when %s leaves no path of %s', (match, target, expected) => {
    expect(location({ match, replacement: '$1' }, target)).toBe(expected);
  });

  it('lets a URL pass if it would stay unchanged', () => {
    const { result, end, response } = run({ match: '^/a', replacement: '/b' }, '/c');
    expect([result, end, response]).toEqual(['', 'passed', null]);
  });

  it.each([
    ['uri', ['^/s\\?q=(.*)', '/find/$1'], '/s?q=a%20b', '/find/a%20b'],
    ['path', ['^/two words/(.*)', '/$1'], '/two%20words/caf%C3%A9?q', '/caf%C3%A9'],
    ['path', ['^/a/(.*)', '/b?c=$1'], '/a/1%26d%3F%23%0A', '/b?c=1%26d%3F%23%0A'],
    ['full', ['^http://old\\.test:8080/(.*)', 'https://new.test/$1'], '/a?b', 'https://new.test/a?b'],
    ['full', ['^http:', 'https:'], '/a', 'https://old.test:8080/a'],
    ['full', ['^http://([a-z]+)\\.test:8080(.*)', 'https://$1.example$2'], '/a', 'https://old.example/a'],
    ['full', ['^/old', '/new'], '/old/1', '/new/1'],
    ['uri', ['^/([a-z]+)$', 'https://$1.example/'], '/shop', 'https://shop.example/'],
    ['uri', ['^(.*)$', 'https://new.test:8443$1'], '/a', 'https://new.test:8443/a'],
  ])('compares the %s with %j', (matchPart, [match, replacement], target, expected) => {
    expect(location({ match, matchPart, replacement }, target)).toBe(expected);
  });

  describe('never leads to a host that the request names:', () => {
    it.each([
      ['^/old/(.*)', '/$1', '/old//evil.test/x', '/evil.test/x'],
      ['^/old/(.*)', '/$1', '/old/\\evil.test', '/%5Cevil.test'],
      ['^/old/(.*)', '$1', '/old/https://evil.test', './https://evil.test'],
      ['^/old/(.*)', '$1', '/old///evil.test', '/evil.test'],
      ['^/old(.*)', 'https://new.test$1', '/old.evil.test/', 'https://new.test/.evil.test/'],
      ['^/old(.*)', 'https://new.test$1', '/old@evil.test/', 'https://new.test/@evil.test/'],
      ['^/old/(.*)', 'https://$1.new.test/', '/old/evil.test/x', undefined],
      ['^/old/(.*)', 'https://$1.new.test/', '/old/evil.test?', undefined],
    ])('%s to %s for %s', (match, replacement, target, expected) => {
      expect(location({ match, replacement }, target)).toBe(expected);
    });
  });

  it('refuses a path that is too long for its expression', () => {
    const { response, ctx } = run({ match: '(a|b|c|_)x?', replacement: '-' }, `/${'_'.repeat(8000)}`);
    expect([response?.status, ctx.failure?.code]).toEqual([414, 'UriTooLong']);
  });

  it.each([{ match: '(' }, { match: 'a', statusCode: 305 }])('refuses %j', (spec) => {
    expect(redirector.schema.spec.safeParse({ replacement: 'b', ...spec }).success).toBe(false);
  });
});
