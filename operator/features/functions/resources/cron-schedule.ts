// Cron expressions of triggers. The library only computes times here; it starts no timers.

import { Cron } from 'croner';

/** The first time after `after`, both in milliseconds since 1970; null if there is none. */
export type Schedule = (after: number) => number | null;

/** Throws for what scheduleFault() refuses. */
export function readSchedule(expression: string, timezone: string): Schedule {
  // The library would take a text with a colon as a single date.
  if (expression.includes(':')) throw new Error('it contains a colon');
  // Kubernetes accepts steps such as `5/15` too.
  const cron = new Cron(expression, { timezone: timezone || 'UTC', mode: '5-or-6-parts', sloppyRanges: true });
  return (after) => cron.nextRun(new Date(after))?.getTime() ?? null;
}

/** What is wrong with a schedule, with a remedy; null if nothing is. */
export function scheduleFault(expression: string, timezone = ''): string | null {
  if (!isTimezone(timezone || 'UTC')) {
    return `unknown time zone ${JSON.stringify(timezone)}; use a name such as Europe/Berlin or UTC`;
  }
  const remedy = 'write minute, hour, day, month and weekday, such as "*/5 * * * *"';
  try {
    if (readSchedule(expression, timezone)(0) !== null) return null;
    return `${JSON.stringify(expression)} matches no date; ${remedy}`;
  } catch (error) {
    const reason = error instanceof Error ? error.message.replace(/^CronPattern: |\.$/g, '') : String(error);
    return `${JSON.stringify(expression)} is not a cron expression (${reason}); ${remedy}`;
  }
}

function isTimezone(timeZone: string): boolean {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone !== '';
  } catch {
    return false;
  }
}
