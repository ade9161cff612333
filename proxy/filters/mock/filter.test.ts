import { describe, expect, it } from 'vitest';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { mock } from './filter.ts';

const bench = (...rules: object[]): FilterBench => new FilterBench(mock, { rules });

describe('Mock', () => {
  it('answers with code, headers and body, and the result is `mocked`, which ends the flow', () => {
    const run = bench({ match: {}, code: 203, headers: { 'X-A': '1', 'x-b': 'ü' }, body: 'héllo' }).send();
    expect([run.result, run.end, run.response?.status]).toEqual(['mocked', 'ended', 203]);
    expect(run.response?.headers.get('x-a')).toBe('1');
    expect(run.response?.headers.get('x-b')).toBe('Ã¼');
    expect(run.response?.body?.length).toBe(6);
    expect(run.text).toBe('héllo');
  });

  it('matches every request with a rule that has no `match`, as in Easegress', () => {
    expect(bench({ code: 204 }).send('/any').response?.status).toBe(204);
  });

  it('takes its body from the current content of a ConfigMap', () => {
    const deps = new TestDeps(mock);
    const body = { valueFrom: { configMapKeyRef: { name: 'pages', key: 'closed' } } };
    const spec = { rules: [{ match: {}, code: 503, body }] };
    deps.values['ConfigMap//pages/closed'] = 'Back soon';
    const it = new FilterBench(mock, spec, deps);
    expect(it.send().text).toBe('Back soon');
    deps.values['ConfigMap//pages/closed'] = 'Back at noon';
    it.update(mock, spec);
    expect(it.send().text).toBe('Back at noon');
  });

  it('sends no body if the rule has none', () => {
    expect(bench({ match: {}, code: 204 }).send().response?.body).toBeNull();
  });

  it('creates a separate response for each request, so that changes do not leak into the next', () => {
    const it = bench({ match: {}, code: 200, headers: { a: '1' }, body: 'x' });
    it.send().response?.headers.set('a', '2');
    const second = it.send();
    expect(second.response?.headers.get('a')).toBe('1');
    expect(second.text).toBe('x');
  });

  it.each<[string, object, string, boolean]>([
    ['an empty match takes all', {}, '/x', true],
    ['the exact path', { path: '/a' }, '/a', true],
    ['the exact path without its query', { path: '/a' }, '/a?b', true],
    ['another path', { path: '/a' }, '/ab', false],
    ['a prefix', { pathPrefix: '/a' }, '/ab', true],
    ['another prefix', { pathPrefix: '/a' }, '/b', false],
    ['either of path and prefix', { path: '/a', pathPrefix: '/b' }, '/a', true],
    ['either of path and prefix', { path: '/a', pathPrefix: '/b' }, '/bc', true],
    ['the path as the router reads it', { path: '/a' }, '/%61', true],
  ])('%s: %j on %s', (_, match, target, fits) => {
    expect(bench({ match, code: 200 }).send(target).result).toBe(fits ? 'mocked' : '');
  });

  const both = { 'X-A': { exact: '1' }, 'x-b': { prefix: '2' } };
  it.each<[object, [string, string][], boolean]>([
    [{ headers: both }, [['x-a', '1']], true],
    [{ headers: both }, [['X-B', '23']], true],
    [{ headers: both }, [['x-a', '2']], false],
    [{ headers: both, matchAllHeaders: true }, [['x-a', '1']], false],
    [
      { headers: both, matchAllHeaders: true },
      [
        ['x-a', '1'],
        ['x-b', '2'],
      ],
      true,
    ],
    [{ headers: { 'x-c': { empty: true } } }, [], true],
    [{ headers: { 'x-c': { empty: true } } }, [['x-c', '1']], false],
    [
      { headers: { 'x-a': { exact: '2' } } },
      [
        ['x-a', '1'],
        ['x-a', '2'],
      ],
      false,
    ],
    [{ path: '/a', headers: both }, [['x-a', '1']], false],
  ])('%j with %j: %s', (match, headers, fits) => {
    const run = bench({ match, code: 200 }).send('/', { headers: HeaderList.of(...headers) });
    expect(run.result).toBe(fits ? 'mocked' : '');
  });

  it('uses the first matching rule', () => {
    const it = bench({ match: { path: '/a' }, code: 201 }, { match: {}, code: 202 }, { match: {}, code: 203 });
    expect(it.send('/a').response?.status).toBe(201);
    expect(it.send('/b').response?.status).toBe(202);
  });

  it('passes without a response if no rule matches', () => {
    const run = bench({ match: { path: '/a' }, code: 200 }).send('/b');
    expect([run.result, run.end, run.response]).toEqual(['', 'passed', null]);
  });

  it('waits for the delay', () => {
    const it = bench({ match: {}, code: 200, delay: '50ms' });
    const run = it.send();
    it.deps.clock.advance(49);
    expect([run.result, run.response]).toEqual([null, null]);
    it.deps.clock.advance(1);
    expect([run.result, run.response?.status]).toEqual(['mocked', 200]);
  });

  it('cancels the delay if the client leaves', () => {
    const it = bench({ match: {}, code: 200, delay: '50ms' });
    const run = it.send();
    run.ctx.abort(new ProxyError('ClientAbort', 'gone'));
    expect([run.end, run.response, it.deps.clock.pending]).toEqual(['aborted', null, 0]);
  });

  it.each([{ 'a b': '1' }, { '': '1' }, { a: 'x\r\nSet-Cookie: y' }, { a: 'x\0' }])(
    'refuses headers that would corrupt the response head: %j',
    (headers) => {
      expect(mock.schema.spec.safeParse({ rules: [{ match: {}, code: 200, headers }] }).success).toBe(false);
    },
  );
});
