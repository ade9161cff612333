import { once } from 'node:events';
import { Socket } from 'node:net';
import { describe, expect, test } from 'vitest';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { fc } from '#test/support/property.ts';
import { frameOf } from './jute.ts';
import { childrenOf, isValidPath } from './nodes.ts';
import { Session } from './session.ts';

const welcome = frameOf(0, 6000, 1n, Buffer.alloc(16), false);
const listing = [welcome, frameOf(-1, -1n, 0, 4, 3, '/a'), frameOf(-2, 1n, 0), frameOf(1, 1n, 0, 2, 'x', 'y')];

/** Lists a node on a server that sends `chunks` and then stays silent. */
async function outcomeOf(chunks: readonly Buffer[]): Promise<unknown> {
  const clock = new FakeClock();
  const socket = Object.assign(new Socket(), { write: () => true });
  const transport = {
    authority: 'zk:2181',
    clock,
    credentials: {},
    failure: (error: unknown) => error,
    timeoutMs: 1000,
  };
  const listed = Session.open(transport, socket).then((session) => childrenOf(session, '/a', false));
  const outcome = listed.catch((error: unknown) => error);
  for (const chunk of chunks) {
    socket.emit('data', chunk);
    await new Promise(setImmediate);
  }
  clock.advance(1000);
  const result = await outcome;
  if (!socket.destroyed) await once(socket.destroy(), 'close');
  expect(clock.pending).toBe(0);
  return result;
}

describe('a session with ZooKeeper', () => {
  test('finds its reply between notifications and pings', async () => {
    expect(await outcomeOf(listing)).toEqual(['x', 'y']);
  });

  test.each([
    ['an expired session', [frameOf(0, 0, 0n, Buffer.alloc(16))], 'Unreachable'],
    ['silence', [welcome], 'Unreachable'],
    ['a required login', [welcome, frameOf(1, 0n, -124)], 'Unauthorized'],
    ['a reply to no request', [welcome, frameOf(7, 1n, 0)], 'BadResponse'],
    ['a list that ends early', [welcome, frameOf(1, 1n, 0, 2, 'x')], 'BadResponse'],
  ])('reports %s', async (_, chunks, reason) => {
    expect(await outcomeOf(chunks)).toMatchObject({ reason });
  });

  test('ends with a list or a clear error, and leaves no timer, whichever bytes are damaged', async () => {
    const damage = fc.array(fc.tuple(fc.nat(3), fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    const property = fc.property(damage, async (changes) => {
      const chunks = listing.map((frame) => Buffer.from(frame));
      for (const [frame, at, value] of changes) chunks[frame]?.writeUInt8(value, at % chunks[frame].length);
      expect(await outcomeOf(chunks)).toSatisfy((each) => Array.isArray(each) || each instanceof RegistryError);
    });
    await fc.assert(property, { numRuns: 500 });
  });

  test('knows the paths that ZooKeeper refuses', () => {
    const paths = ['/a/b c%', '/a/订单', '/a/..b', '/a//b', '/a/', '/a/..', '/a/./b', '/a/\0', '/a/😀'];
    expect(paths.filter(isValidPath)).toEqual(['/a/b c%', '/a/订单', '/a/..b']);
  });
});
