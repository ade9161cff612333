import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { ChangeRow } from '#operator/admin/console/api.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { reservePort } from '#test/support/ports.ts';
import { changesCommand } from './changes.ts';
import { waitForVerdict } from './wait.ts';

/** Seconds after the start of the command. */
interface Planned extends Partial<Pick<ChangeRow, 'isProtective'>> {
  /** Absent for an operator that does not tell whether errors last. */
  readonly lastsFrom?: number;
  readonly at: number;
  readonly verdict: ChangeRow['verdict'];
  readonly recoversAt?: number;
}

/** The operator's clock differs from that of the command. */
const operatorStart = 1.8e12;

function rowAt(second: number, { at, verdict, recoversAt = Infinity, ...plan }: Planned): ChangeRow {
  const { isProtective = false, lastsFrom = 0 } = plan;
  const time = operatorStart + at * 1000;
  const isJudged = second >= at + (verdict === 'bad' ? 2 : 60);
  const lists = { objects: [], moreObjects: 0, hosts: [], moreHosts: 0, blamed: null };
  const state = { verdict: isJudged ? verdict : 'watching', isProtective } as const;
  const isProblem = state.verdict === 'bad' && second < recoversAt;
  const isLasting = isProblem && second >= lastsFrom;
  return { id: '', namespace: '', time, lastEdit: time, text: '', isProblem, ...lists, ...state, isLasting };
}

/** Returns the exit code, and after how many seconds it came. */
async function wait(
  plan: readonly Planned[],
  { sinceMs = null as number | null, upFor = 3_600, downAt = -1, downFor = 1, droppedAt = -9_999, unlisted = 0 } = {},
) {
  const clock = new FakeClock();
  const startedAt = clock.now();
  const second = (): number => (clock.now() - startedAt) / 1000;
  const read = () => {
    if (downAt >= 0 && second() >= downAt && second() < downAt + downFor)
      return Promise.reject(new Error('Try again in a moment.'));
    const rows = plan.filter(({ at }) => at <= second()).map((one) => rowAt(second(), one));
    const times = { now: operatorStart + second() * 1000, historySince: operatorStart - upFor * 1000 };
    const droppedUntil = operatorStart + droppedAt * 1000;
    return Promise.resolve({ total: rows.length + unlisted, rows: rows.toReversed(), droppedUntil, ...times });
  };
  const result = waitForVerdict({ read, clock, startedAt, sinceMs });
  for (await nextTurn(); clock.pending > 0; await nextTurn()) clock.advance(1_000);
  return [(await result).code, second()];
}

it.each<[string, Planned[], Parameters<typeof wait>[1], [code: number, seconds: number]]>([
  ['a good change', [{ at: -1, verdict: 'good' }], {}, [0, 59]],
  ['a bad change', [{ at: 0, verdict: 'bad' }], {}, [1, 2]],
  ['errors that last', [{ at: 0, verdict: 'bad', lastsFrom: 16 }], {}, [1, 16]],
  ['a burst of errors', [{ at: 0, verdict: 'bad', lastsFrom: 99, recoversAt: 12 }], {}, [3, 12]],
  ['errors that come and go', [{ at: 0, verdict: 'bad', lastsFrom: 99 }], {}, [3, 60]],
  ['a console that is gone for a while', [{ at: 0, verdict: 'good' }], { downAt: 20, downFor: 50 }, [0, 70]],
  ['a failed read', [{ at: 0, verdict: 'bad' }], { downAt: 2 }, [1, 3]],
  ['a change that the operator sees late', [{ at: 8, verdict: 'bad' }], {}, [1, 10]],
  ['a change that is already judged', [{ at: -200, verdict: 'bad' }], { sinceMs: 240_000 }, [1, 2]],
  ['no change', [], {}, [3, 10]],
  ['no change, after an earlier bad one', [{ at: -20, verdict: 'bad' }], { sinceMs: 5_000 }, [3, 10]],
  ['a change without a verdict', [{ at: 0, verdict: 'unknown' }], {}, [3, 60]],
  ['a bad change of a protection', [{ at: 0, verdict: 'bad', isProtective: true }], {}, [4, 2]],
  ['a good change of a protection', [{ at: 0, verdict: 'good', isProtective: true }], {}, [0, 60]],
  [
    'a bad change whose rollback would also undo a protection',
    [
      { at: -20, verdict: 'good', isProtective: true },
      { at: 0, verdict: 'bad' },
    ],
    {},
    [4, 2],
  ],
  [
    'a rollback',
    [
      { at: -9, verdict: 'bad', recoversAt: 5 },
      { at: 0, verdict: 'good' },
    ],
    {},
    [0, 60],
  ],
  [
    'an edit that repairs nothing',
    [
      { at: -9, verdict: 'bad' },
      { at: 0, verdict: 'unknown' },
    ],
    {},
    [1, 10],
  ],
  [
    "somebody's bad change during the wait",
    [
      { at: 0, verdict: 'good' },
      { at: 20, verdict: 'bad' },
    ],
    {},
    [0, 60],
  ],
  ['a good change and a new operator', [{ at: 0, verdict: 'good' }], { sinceMs: 60_000, upFor: 30 }, [3, 60]],
  ['a bad change and a new operator', [{ at: 0, verdict: 'bad' }], { sinceMs: 60_000, upFor: 30 }, [4, 2]],
  ['a good change and a dropped one', [{ at: 0, verdict: 'good' }], { sinceMs: 60_000, droppedAt: -50 }, [3, 60]],
  ['a bad change and a dropped one', [{ at: 0, verdict: 'bad' }], { droppedAt: -20 }, [4, 2]],
  ['a change dropped before --since', [{ at: 0, verdict: 'good' }], { sinceMs: 60_000, droppedAt: -70 }, [0, 60]],
  ['more changes than one page lists', [{ at: 0, verdict: 'good' }], { unlisted: 1 }, [3, 60]],
])('--wait after %s', async (_, plan, options, expected) => {
  expect(await wait(plan, options)).toEqual(expected);
});

it('does not exit with 1, on which scripts roll back, if it cannot reach the gateway', async () => {
  const argv = ['--wait', '--debug', String(await reservePort())];
  expect(await runCommand(changesCommand, argv)).toMatchObject({
    code: 3,
    err: expect.stringContaining('did not answer'),
  });
  expect(await runCommand(changesCommand, [...argv, '--fail-on', 'bad'])).toMatchObject({ code: 0 });
});

it.each([
  [['--wait'], 'needs the namespace'],
  [['--wait', '-n', 'shop', '--fail-on', 'bad'], '/nowhere'],
  [['--since', 'yesterday'], '--since yesterday is invalid'],
  [['--since', '2999-01-01T00:00:00Z'], 'a past time'],
])('refuses %j', async (argv, message) => {
  await expect(runCommand(changesCommand, argv)).rejects.toThrow(message);
});
