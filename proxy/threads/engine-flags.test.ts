import { afterEach, expect, it, vi } from 'vitest';
import { optimiseWhenBusy } from './engine-flags.ts';

afterEach(() => void vi.useRealTimers());

it.each([
  ['stay off through a start and an hour of probes', [600, ...Array.from({ length: 3600 }, () => 5)], '-*'],
  ['stay off for bursts that are far apart', [600, ...Array.from({ length: 60 }, () => 0), 600], '-*'],
  ['resume under load, and stay on', [900, 900, 0, 0], '*'],
  ['resume under light, steady load', Array.from({ length: 40 }, () => 50), '*'],
])('the optimising compilers %s', (_, msPerSecond, admitted) => {
  vi.useFakeTimers();
  const flags: string[] = [];
  let usedMs = 5000;
  const watch = optimiseWhenBusy(
    (flag) => void flags.push(flag),
    () => usedMs,
  );
  watch();
  for (const ms of msPerSecond) {
    usedMs += ms;
    vi.advanceTimersByTime(1000);
  }
  expect(flags.slice(-2)).toEqual([`--maglev-filter=${admitted}`, `--turbo-filter=${admitted}`]);
});
