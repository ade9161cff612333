import { expect, it } from 'vitest';
import { cell, threadCell } from '#proxy/common/process/metrics/series.ts';
import { handshakeFailures } from '#proxy/listeners/tls/handshake-failure.ts';
import { tlsCell } from './tls-cells.ts';

it('gives each counter of a thread its own cell', () => {
  const used = [
    ...Object.values(threadCell),
    tlsCell.contexts,
    ...handshakeFailures.map((_, at) => tlsCell.failed + at),
  ];
  expect(new Set(used).size).toBe(used.length);
  expect(Math.max(...used)).toBeLessThan(cell.perSlot);
});
