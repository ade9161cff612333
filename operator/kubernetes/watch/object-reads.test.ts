import { expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { ApiError } from '../client/client.ts';
import { createReach } from '../client/reach.ts';
import { ObjectReads } from './object-reads.ts';

/** Fetches complete when the test ends them. */
function world() {
  const fetches: { key: string; result: PromiseWithResolvers<RawObject> }[] = [];
  const reported: string[] = [];
  const clock = new FakeClock();
  const fetch = (key: string): Promise<RawObject> => {
    const result = Promise.withResolvers<RawObject>();
    fetches.push({ key, result });
    return result.promise;
  };
  const reads = new ObjectReads(
    { fetch, clock, random: () => 0, reach: createReach(clock) },
    {
      onRead: (key, object, isOvertaken) =>
        void reported.push(`${key} ${object === null ? 'absent' : 'read'}${isOvertaken ? ', overtaken' : ''}`),
      onFailure: (key) => void reported.push(`${key} failed`),
    },
  );
  const end = async (index: number, error?: Error): Promise<void> => {
    if (error === undefined) fetches[index]?.result.resolve(rawObject('Secret', 'any', {}));
    else fetches[index]?.result.reject(error);
    await new Promise(setImmediate);
  };
  const want = (namespace: string, count = 1): void => {
    for (let n = 0; n < count; n++) reads.want(`Secret/${namespace}/${n}`);
  };
  const namespaces = (from: number) => fetches.slice(from).map(({ key }) => key.split('/')[1]);
  return { reads, fetches, reported, clock, end, want, namespaces };
}

it('gives no namespace all places, and lets namespaces take turns', async () => {
  const { fetches, end, want, namespaces } = world();
  want('a', 100);
  expect(fetches).toHaveLength(16);
  want('b', 100);
  want('c', 100);
  expect(namespaces(16)).toEqual(Array.from({ length: 8 }, () => 'b'));
  for (let n = 0; n < 6; n++) await end(n);
  expect(namespaces(24)).toEqual(['a', 'b', 'c', 'a', 'b', 'c']);
});

it('has separate places for retries, which no namespace fills either', async () => {
  const { fetches, clock, end, want, namespaces } = world();
  want('a', 16);
  want('b');
  for (let n = 0; n < 17; n++) await end(n, new ApiError(429, {}));
  clock.advance(100);
  expect(namespaces(17).join('')).toBe('aaaaaab');
  want('c', 16);
  expect(fetches).toHaveLength(17 + 7 + 16);
});

it('takes only a 404 for absence, and reports the first of a series of failures', async () => {
  const { fetches, reported, clock, end, want } = world();
  want('a');
  await end(0, new Error('cut off'));
  clock.advance(99);
  expect(fetches).toHaveLength(1);
  clock.advance(1);
  await end(1, new ApiError(403, {}));
  clock.advance(199);
  expect(fetches).toHaveLength(2);
  clock.advance(1);
  await end(2, new ApiError(404, {}));
  expect(reported).toEqual(['Secret/a/0 failed', 'Secret/a/0 absent']);
});

it('obeys Retry-After, even after another change', async () => {
  const { fetches, clock, end, want } = world();
  want('a');
  await end(0, new ApiError(429, {}, 10_000));
  want('a');
  clock.advance(9_999);
  expect(fetches).toHaveLength(1);
  clock.advance(1);
  expect(fetches).toHaveLength(2);
});

it('retries every few seconds, however long a read has been failing', async () => {
  const { fetches, clock, end, want } = world();
  want('a');
  for (let n = 0; n < 20; n++) {
    await end(n, new ApiError(429, {}));
    clock.advance(4_000);
  }
  expect(fetches).toHaveLength(21);
});

it('says if an object has changed during its read, and discards a cancelled read', async () => {
  const { reads, reported, end, want } = world();
  want('a', 3);
  want('a');
  reads.cancel('Secret/a/1');
  for (let n = 0; n < 3; n++) await end(n);
  expect(reported).toEqual(['Secret/a/0 read, overtaken', 'Secret/a/2 read']);
});
