import { describe, expect, it } from 'vitest';
import { readSchedule, scheduleFault } from './cron-schedule.ts';

describe('a cron schedule', () => {
  it.each([
    ['*/5 * * * *', '', '2026-01-01T00:05:00Z'],
    ['5/15 * * * *', '', '2026-01-01T00:05:00Z'],
    ['*/10 * * * * *', '', '2026-01-01T00:00:10Z'],
    ['@daily', '', '2026-01-02T00:00:00Z'],
    ['0 9 * * mon', 'Europe/Berlin', '2026-01-05T08:00:00Z'],
    ['0 0 29 2 *', '', '2028-02-29T00:00:00Z'],
  ])('%s %s is next due at %s', (expression, timezone, next) => {
    expect(scheduleFault(expression, timezone)).toBeNull();
    expect(readSchedule(expression, timezone)(Date.parse('2026-01-01T00:00:00Z'))).toBe(Date.parse(next));
  });

  it.each([
    ['61 * * * *', '', 'is not a cron expression'],
    ['hourly', '', 'is not a cron expression'],
    ['2030-01-01T00:00:00', '', 'is not a cron expression'],
    ['0 0 31 2 *', '', 'matches no date'],
    ['* * * * *', 'Mars/Base', 'unknown time zone'],
  ])('%s %s is refused: %s', (expression, timezone, fault) => {
    expect(scheduleFault(expression, timezone)).toContain(fault);
  });
});
