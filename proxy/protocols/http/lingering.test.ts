import { expect, it } from 'vitest';
import { LingeringClose } from './lingering.ts';

/** Returns the number of periods until the connection is closed, for a client that sends `sent` bytes in each. */
function periods(sent: (period: number) => number, inRequest: boolean): number {
  const lingering = new LingeringClose();
  let bytes = 0;
  for (let period = 1; ; period++) {
    bytes += sent(period);
    if (!lingering.goesOn(bytes, inRequest)) return period;
  }
}

it.each([
  ['sends on and on', () => 100, true, 30],
  ['sends now and then', (period: number) => (period % 5 === 0 ? 1 : 0), true, 30],
  ['has gone silent in the middle of its request', () => 0, true, 5],
  ['has nothing to send', () => 0, false, 1],
])('drains a client that %s for the expected number of periods', (_name, sent, inRequest, expected) => {
  expect(periods(sent, inRequest)).toBe(expected);
});
