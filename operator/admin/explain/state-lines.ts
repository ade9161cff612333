// Live states of proxies as sentences, for `status` and `explain`.

import { overloadKind, type ReportedState, type StatesPage } from '#proxy/common/contract/reports/live-state.ts';

/** Overloaded proxies come first, and then the other degraded states. `now` is in milliseconds since 1970. */
export function stateLines({ states, proxies, truncated }: StatesPage, now: number): string[] {
  const sorted = (rank: number): string[] =>
    states
      .filter(({ kind, degraded }) => rank === (kind === overloadKind ? 0 : degraded ? 1 : 2))
      .map((state) => lineOf(state, proxies, now))
      .toSorted();
  const more = truncated ? ['the list has reached its size limit; the metrics of the proxies show the rest'] : [];
  return [...sorted(0), ...sorted(1), ...sorted(2), ...more];
}

function lineOf(live: ReportedState, total: number, now: number): string {
  const { object, pool, subject, state, until, reason, proxies, hosts } = live;
  const place = pool === '' ? object : `${object} (${pool})`;
  const end = until === null ? '' : ` until ${timeOf(new Date(until), now)}`;
  const names = [...new Set(hosts), ...(proxies > hosts.length ? ['…'] : [])];
  const where = total > 1 ? ` on ${proxies} of ${total} proxies (${names.join(', ')})` : '';
  return [place, `${subject} is ${state}${end}${where}`, reason].filter((part) => part !== '').join(': ');
}

const halfDayMs = 12 * 3_600_000;

/** Local time of day, unless that would be ambiguous. */
function timeOf(time: Date, now: number): string {
  return Math.abs(time.getTime() - now) < halfDayMs ? time.toTimeString().slice(0, 8) : time.toISOString();
}
