import { expect, it } from 'vitest';
import { SideEffects } from '#proxy/pipeline/side-effects.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { fc } from '#test/support/property.ts';
import { rateLimiter } from './filter.ts';

const onePerSecond = { limitForPeriod: 1, limitRefreshPeriod: '1s', timeoutDuration: '0s' };

function bench(mode: string, policy: object, more: object = {}, deps?: FilterBench['deps']): FilterBench {
  const urls = [{ url: { prefix: '/' }, policyRef: 'p' }];
  return new FilterBench(rateLimiter, { mode, policies: [{ name: 'p', ...policy }], urls, ...more }, deps);
}

const tagsOf = ({ ctx }: FilterRun): readonly string[] => ctx.shared.tags ?? [];

interface Visit {
  readonly at: number;
  readonly user: string;
  /** How long the server takes to respond. */
  readonly durationMs: number;
}

/** Sends the visits in steps of one millisecond, and returns their runs in the same order. */
function replay(limiter: FilterBench, visits: readonly Visit[]): FilterRun[] {
  const runs: FilterRun[] = [];
  const passedAt = new Map<FilterRun, number>();
  for (let now = 0; now <= 60; now++, limiter.deps.clock.advance(1)) {
    for (const [index, { at, user, durationMs }] of visits.entries()) {
      if (at === now) runs[index] = limiter.send('/', { headers: HeaderList.of(['X-User', user]) });
      const run = runs[index];
      if (run === undefined || run.end === null) continue;
      if (!passedAt.has(run)) passedAt.set(run, now);
      if (run.result === 'rateLimited' || passedAt.get(run) === now - durationMs) run.ctx.runDoneHooks();
    }
  }
  return runs;
}

it('reports exactly the requests that the same limit would refuse', async () => {
  const policies = fc
    .tuple(
      fc.record({
        limitForPeriod: fc.integer({ min: 1, max: 4 }),
        limitRefreshPeriod: fc.constant('10ms'),
        maxConcurrent: fc.option(fc.integer({ min: 1, max: 4 }), { nil: undefined }),
        limitBy: fc.constantFrom(undefined, { header: 'X-User' }),
      }),
      fc.constantFrom({ timeoutDuration: '0s' }, { timeoutDuration: '20ms' }, { burst: 2 }, { scope: 'fleet' }),
    )
    .map(([rate, kind]) => ({ ...rate, ...kind }));
  const visit = fc.record({
    at: fc.nat(60),
    user: fc.constantFrom('ada', 'bob'),
    durationMs: fc.integer({ min: 1, max: 15 }),
  });
  await fc.assert(
    fc.property(policies, fc.array(visit, { minLength: 20, maxLength: 40 }), (policy, unsorted) => {
      const visits = unsorted.toSorted((a, b) => a.at - b.at);
      const refused = replay(bench('enforce', policy), visits).map(({ result }) => result === 'rateLimited');
      const logged = replay(bench('log', policy), visits);
      expect(logged.map((run) => tagsOf(run).length > 0)).toEqual(refused);
      expect(new Set(logged.map(({ end }) => end))).toEqual(new Set(['passed']));
    }),
  );
});

it('neither delays a request nor announces the limit', () => {
  const trial = bench('log', { ...onePerSecond, timeoutDuration: '1s' }, { rateLimitHeaders: 'always' });
  const seen = [trial.send(), trial.send(), trial.send()].map((run) => {
    const response = { status: 200, reason: '', headers: new HeaderList(), body: null };
    run.ctx.runResponseHooks(response);
    return { end: run.end, headers: response.headers.names, tags: tagsOf(run) };
  });
  const passed = { end: 'passed', headers: [], tags: [] };
  expect(seen).toEqual([passed, passed, { ...passed, tags: ['it would refuse: too many requests for the policy p'] }]);
});

it('changes neither the path nor the headers', () => {
  const urls = [{ url: { prefix: '/admin' }, policyRef: 'p' }];
  const trial = bench('log', { ...onePerSecond, limitBy: { header: 'X-User' } }, { urls });
  const { request } = trial.send('/a/../admin', { headers: HeaderList.of(['X-User', 'a'], ['X-User', 'b']) }).ctx;
  expect({ target: request?.target, users: request?.headers.getAll('x-user') }).toEqual({
    target: '/a/../admin',
    users: ['a', 'b'],
  });
  const aboveRoot = trial.send('/../admin');
  expect({ end: aboveRoot.end, tags: tagsOf(aboveRoot) }).toEqual({ end: 'passed', tags: [expect.any(String)] });
});

it('passes a path that is too long for its regular expression', () => {
  const urls = [{ url: { regex: '(?:a|b){900}c' }, policyRef: 'p' }];
  const run = bench('log', onePerSecond, { urls }).send(`/${'a'.repeat(60_000)}`);
  expect({ end: run.end, tags: tagsOf(run) }).toEqual({ end: 'passed', tags: [expect.stringContaining('too long')] });
});

it('counts and reports a request once, also if it is routed again', () => {
  const trial = bench('log', onePerSecond);
  const reportsOfRerouted = (): number => {
    const sideEffects = new SideEffects();
    const pass = (): readonly string[] => {
      sideEffects.leaveRoute();
      return tagsOf(trial.send('/', {}, (ctx) => Object.assign(ctx.shared, { sideEffects })));
    };
    return [...pass(), ...pass()].length;
  };
  expect({ first: reportsOfRerouted(), second: reportsOfRerouted() }).toEqual({ first: 0, second: 1 });
});

it.each([{}, { group: 'shop' }])('uses no permits of an enforced limit with %j', (more) => {
  const trial = bench('log', { ...onePerSecond, ...more });
  const enforced = bench('enforce', { ...onePerSecond, ...more }, {}, trial.deps);
  trial.send();
  expect([enforced.send().result, enforced.send().result]).toEqual(['', 'rateLimited']);
});
