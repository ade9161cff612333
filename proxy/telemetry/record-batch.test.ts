import { expect, it } from 'vitest';
import { logBugsTo } from '#proxy/common/process/contain.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { maxBatchMs, maxBatchRecords, RecordBatch } from './record-batch.ts';

function setUp() {
  const clock = new FakeClock();
  const seen: number[] = [];
  const observer = {
    done({ status }: RequestRecord) {
      if (status === 0) throw new Error('a bug');
      seen.push(status);
    },
  };
  const batch = new RecordBatch([observer], (ms, run) => clock.timer(ms, run));
  const finish = (...statuses: number[]) => statuses.forEach((status) => batch.done({ status } as RequestRecord));
  return { clock, seen, batch, finish };
}

it('hands each record over once and in order, after a moment at the latest', () => {
  const { clock, seen, finish } = setUp();
  finish(200, 404);
  expect(seen).toEqual([]);
  clock.advance(maxBatchMs);
  finish(500);
  clock.advance(maxBatchMs);
  expect(seen).toEqual([200, 404, 500]);
});

it('does not hold more records than a batch has', () => {
  const { seen, finish } = setUp();
  finish(...Array.from({ length: maxBatchRecords + 1 }, () => 200));
  expect(seen).toHaveLength(maxBatchRecords);
});

it('lets a reader see every request that has ended', () => {
  const { seen, batch, finish } = setUp();
  const count = batch.flushingBefore((status: number) => seen.filter((one) => one === status).length);
  finish(200, 404, 200);
  expect(count(200)).toBe(2);
});

it('loses only the record that meets a bug', () => {
  const { seen, batch, finish } = setUp();
  const bugs: string[] = [];
  using _ = logBugsTo({ error: (_fields, message) => void bugs.push(message) });
  finish(200, 0, 404);
  batch.flush();
  expect({ seen, bugs }).toEqual({ seen: [200, 404], bugs: ['unexpected error while handling a request'] });
});
