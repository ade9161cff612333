import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { ApiError } from '../client/client.ts';
import { createReach } from '../client/reach.ts';
import { ReferencedObjects } from './referenced-objects.ts';

type Fetch = ReturnType<typeof Promise.withResolvers<{ version: string; value: string }>>;

/** Fetches complete when the test resolves them. */
function world(listed: { version?: string | null } = { version: null }) {
  const fetches: { key: string; result: Fetch }[] = [];
  const reported: string[] = [];
  const failures: string[] = [];
  const clock = new FakeClock();
  const reach = createReach(clock);
  const objects = new ReferencedObjects<string>({
    fetch: (key) => {
      const result: Fetch = Promise.withResolvers();
      fetches.push({ key, result });
      return result.promise;
    },
    listedVersion: () => listed.version,
    unread: (_, version) => `unread ${version}`,
    onChange: (key, value) => void reported.push(`${key}=${value}`),
    settled: (key) => void reported.push(`${key} settled`),
    failed: (key) => void failures.push(key),
    clock,
    random: () => 0,
    reach,
  });
  const answer = async (index: number, version: string): Promise<void> => {
    fetches[index]?.result.resolve({ version, value: version });
    await new Promise(setImmediate);
  };
  const refuse = async (index: number, error: Error): Promise<void> => {
    fetches[index]?.result.reject(error);
    await new Promise(setImmediate);
  };
  const refuseFor = async (ms: number): Promise<void> => {
    for (const end = clock.now() + ms; clock.now() < end; clock.advance(100))
      await refuse(fetches.length - 1, new ApiError(429, {}));
  };
  return { refuseFor, fetches, reported, failures, clock, reach, objects, answer, refuse };
}

describe('referenced objects', () => {
  it('are fetched 16 at a time', async () => {
    const { objects, fetches, answer } = world();
    const keys = Array.from({ length: 20 }, (_, n) => `a/${n}`);
    objects.refer('owner', keys);
    expect(fetches).toHaveLength(16);
    await answer(3, '1');
    expect(fetches).toHaveLength(17);
    expect([objects.isSettled('owner'), objects.allSettled]).toEqual([false, false]);
    for (let n = 0; n < 20; n++) await answer(n, '1');
    expect([fetches.length, objects.isSettled('owner'), objects.allSettled]).toEqual([20, true, true]);
  });

  it('are fetched again when they change, even during a fetch, but not for a known version', async () => {
    const { objects, fetches, reported, answer } = world();
    objects.refer('owner', ['a/x']);
    objects.changed('a/x', '1');
    await answer(0, '1');
    objects.changed('a/x', '1');
    objects.changed('a/unknown', '1');
    expect(fetches).toHaveLength(1);
    objects.changed('a/x', '2');
    objects.changed('a/x', '3');
    await answer(1, '2');
    await answer(2, '3');
    expect([fetches.length, reported]).toEqual([
      3,
      ['a/x=1', 'a/x settled', 'a/x=2', 'a/x settled', 'a/x=3', 'a/x settled'],
    ]);
  });

  it('are reported as deleted at once, even during a fetch', async () => {
    const { objects, reported, answer } = world();
    objects.refer('owner', ['a/x']);
    await answer(0, '1');
    objects.changed('a/x', '2');
    objects.changed('a/x', null);
    expect(reported.splice(0)).toEqual(['a/x=1', 'a/x settled', 'a/x=null', 'a/x settled']);
    await answer(1, '2');
    expect(reported).toEqual([]);
  });

  it('are retried ahead of the queue, with at most half of the concurrent fetches', async () => {
    const { objects, fetches, clock, answer, refuse } = world();
    const keys = Array.from({ length: 100 }, (_, n) => String(n));
    objects.refer('owner', keys);
    for (let n = 0; n < 16; n++) await refuse(n, new ApiError(429, {}));
    clock.advance(100);
    for (let n = 16; n < 32; n++) await answer(n, '1');
    expect(fetches.slice(32).map(({ key }) => key)).toEqual([...keys.slice(0, 8), ...keys.slice(32, 40)]);
  });

  it('obey Retry-After, even after another change, without delaying the objects that refer to them', async () => {
    const { objects, fetches, clock, refuse } = world({ version: '1' });
    objects.refer('owner', ['a/x']);
    await refuse(0, new ApiError(429, {}, 10_000));
    objects.changed('a/x', '2');
    clock.advance(3_000);
    expect(objects.isSettled('owner')).toBe(true);
    clock.advance(6_999);
    expect(fetches).toHaveLength(1);
    clock.advance(1);
    expect(fetches).toHaveLength(2);
  });

  it('are retried every few seconds, however long they have been failing', async () => {
    const { objects, fetches, refuseFor } = world({ version: '1' });
    objects.refer('owner', ['a/x']);
    await refuseFor(60_000);
    const before = fetches.length;
    await refuseFor(8_000);
    expect(fetches.length - before).toBeGreaterThanOrEqual(2);
  });

  it('keep an outdated value for at most two minutes, even if no fetch has failed yet', async () => {
    const { objects, clock, answer } = world({ version: '2' });
    objects.refer('owner', ['a/x', 'a/y']);
    for (const index of [0, 1]) await answer(index, '1');
    for (const key of ['a/x', 'a/y']) objects.changed(key, '2');
    clock.advance(119_999);
    await answer(3, '2');
    expect(objects.unread.size).toBe(0);
    clock.advance(1);
    expect([...objects.unread.keys()]).toEqual(['a/x']);
  });

  it('are retried with back-off while they cannot be read', async () => {
    const { objects, fetches, reported, failures, clock, answer, refuse } = world();
    objects.refer('owner', ['a/x']);
    await refuse(0, new Error('cut off'));
    clock.advance(99);
    expect(fetches).toHaveLength(1);
    clock.advance(1);
    await refuse(1, new Error('cut off'));
    clock.advance(199);
    expect(fetches).toHaveLength(2);
    clock.advance(1);
    await answer(2, '1');
    expect([reported, failures]).toEqual([['a/x=1', 'a/x settled'], ['a/x']]);
  });

  it('are awaited only briefly if they cannot be read', async () => {
    const { objects, fetches, reported, clock, refuse } = world();
    objects.refer('owner', ['a/x']);
    await refuse(0, new ApiError(429, {}));
    expect([objects.isSettled('owner'), objects.allSettled, reported]).toEqual([false, false, []]);
    const begun = clock.now();
    for (let n = 1; !objects.allSettled; n++) {
      while (fetches.length === n) clock.advance(100);
      await refuse(n, new ApiError(429, {}));
    }
    expect([clock.now() - begun, reported]).toEqual([3_100, ['a/x settled']]);
  });

  it('are unread, not absent, if the list of the watch has them', async () => {
    const listed: { version?: string } = {};
    const { objects, fetches, reported, refuseFor, clock, answer } = world(listed);
    objects.refer('owner', ['a/x']);
    await refuseFor(5_000);
    expect([objects.allSettled, reported]).toEqual([false, []]);
    listed.version = '1';
    await refuseFor(20_000);
    expect([reported.splice(0), [...objects.unread.keys()]]).toEqual([['a/x=unread 1', 'a/x settled'], ['a/x']]);
    clock.advance(30_000);
    await answer(fetches.length - 1, '1');
    expect([reported, objects.unread.size]).toEqual([['a/x=1', 'a/x settled'], 0]);
  });

  it('lose their value once it is outdated and fetches have failed for 30 s', async () => {
    const { objects, reported, refuseFor, clock, answer } = world({ version: '2' });
    objects.refer('owner', ['a/x']);
    await answer(0, '1');
    clock.advance(60_000);
    objects.changed('a/x', '2');
    await refuseFor(29_000);
    expect(reported).toEqual(['a/x=1', 'a/x settled']);
    await refuseFor(2_000);
    expect(reported.slice(2)).toEqual(['a/x=unread 2', 'a/x settled']);
  });

  it('are absent if they are deleted during a fetch that then fails', async () => {
    const listed: { version: string | null } = { version: '1' };
    const { objects, fetches, reported, refuse, refuseFor, clock } = world(listed);
    objects.refer('owner', ['a/x']);
    await refuseFor(5_000);
    expect(reported.splice(0)).toEqual(['a/x=unread 1', 'a/x settled']);
    clock.advance(30_000);
    listed.version = null;
    objects.changed('a/x', null);
    await refuse(fetches.length - 1, new Error('timed out'));
    expect([reported, objects.unread.size]).toEqual([['a/x=null', 'a/x settled'], 0]);
  });

  it('are dropped with their last reference, and a fetch in flight is discarded', async () => {
    const { objects, reported, answer } = world();
    objects.refer('one', ['a/x', 'a/y']);
    objects.refer('two', ['a/x']);
    await answer(0, '1');
    objects.refer('one', []);
    await answer(1, '1');
    expect([reported, [...objects.keys]]).toEqual([['a/x=1', 'a/x settled'], ['a/x']]);
    objects.refer('two', ['a/z']);
    expect([reported.at(-1), [...objects.keys]]).toEqual(['a/x=null', ['a/z']]);
  });
});
