// `easegress changes --wait`: turns the verdicts on recent changes into one exit code. Scripts roll back on code 1, so only
// a bad verdict whose errors last gives that code, and only if the rollback would undo no change of a protection.
//
// The command starts after `kubectl apply` has returned. By then the operator may not have seen the change yet, may have
// judged it already, or may never see one because nothing changed.

import type { ChangeListing, ChangeRow } from '#operator/admin/console/api.ts';
import { type Clock, pause } from '#proxy/common/process/clock.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';

export const exitCodes = { good: 0, bad: 1, unknown: 3, protective: 4 } as const;

export interface Waiting {
  readonly read: () => Promise<ChangeListing>;
  readonly clock: Clock;
  /** When the command started, on `clock`. */
  readonly startedAt: number;
  /** How long before that start a change still counts. Null if `--since` is not set. */
  readonly sinceMs: number | null;
  /** The gateway runs from a folder. If it does not respond to the first read, it is not running. */
  readonly isLocal?: boolean;
}

export interface Result {
  readonly code: number;
  readonly message: string;
  readonly rows: readonly ChangeRow[];
}

const defaultSinceMs = 30_000;
const pollMs = 1_000;
/** How long the operator may take to see the applied edits. A change that begins later is assumed to be someone else's. */
const arrivalMs = 10_000;
/** The command waits this long before it reports a bad verdict, because further edits of the same apply may arrive. */
const settleMs = 2_000;
/** After a bad change, the command waits this long to see whether a later edit has ended the errors. */
const repairMs = 10_000;
/** The command gives up after this time, which is longer than the operator can take to collect and judge one change. */
const timeoutMs = 180_000;
/** A total failure is called bad at once. The operator needs up to this long to see whether its errors last. */
const lastingMs = 60_000;
/** How long reads may fail, as during a rollout of the operator. */
const patienceMs = 60_000;

const gaps = {
  restart: 'the operator has started too recently to know all changes',
  full: 'there were more changes than the history keeps',
} as const;

export async function waitForVerdict({ read, clock, startedAt, sinceMs, isLocal }: Waiting): Promise<Result> {
  for (let giveUpAt = startedAt + (isLocal === true ? 0 : patienceMs); ; await pause(clock, pollMs)) {
    const listing = await read().catch((error: unknown) => {
      if (error instanceof SettingsError || clock.now() >= giveUpAt) throw error;
      return null;
    });
    if (listing === null) continue;
    giveUpAt = clock.now() + patienceMs;
    const waitedMs = clock.now() - startedAt;
    // The start of the command on the operator's clock. A cached response is up to a second old, which only makes
    // slightly older changes count too.
    const start = listing.now - waitedMs;
    const first = start - (sinceMs ?? defaultSinceMs);
    const rows = listing.rows.filter(({ time, lastEdit }) => lastEdit >= first && time <= start + arrivalMs);
    const isNew = listing.historySince > start - (sinceMs ?? 0);
    const gap = isNew ? gaps.restart : lacksChanges(listing, first) ? gaps.full : null;
    const result = decide(rows, { now: listing.now, waitedMs, gap });
    if (result !== null) return { ...result, rows };
  }
}

/** Whether a change that was edited at `first` or later may have been dropped, or may be beyond the listing's only page. */
export function lacksChanges({ droppedUntil = -Infinity, rows, total }: ChangeListing, first: number): boolean {
  return droppedUntil >= first || (total > rows.length && (rows.at(-1)?.lastEdit ?? first) >= first);
}

interface Moment {
  readonly now: number;
  readonly waitedMs: number;
  /** Why a change within the window may be missing. Null if none is. */
  readonly gap: string | null;
}

/** `rows` are newest first. Returns null if it is too early to decide. */
function decide(rows: readonly ChangeRow[], { now, waitedMs, gap }: Moment): Omit<Result, 'rows'> | null {
  const unknown = (reason: string) => ({ code: exitCodes.unknown, message: `No verdict: ${reason}.` });
  const [newest] = rows;
  // A bad change whose errors stopped after a later edit has been repaired.
  const open = rows.filter((row) => row.verdict !== 'bad' || row.isProblem || row === newest);
  const bad = open.filter(({ verdict }) => verdict === 'bad');
  if (bad.some(({ isLasting }) => isLasting)) {
    if (waitedMs < settleMs || (newest?.verdict === 'watching' && now - newest.lastEdit < repairMs)) return null;
    if (gap === null && !rows.some(({ isProtective }) => isProtective))
      return { code: exitCodes.bad, message: 'Errors rose after the change.' };
    const reason =
      gap !== null
        ? `A change of a protection may have been missed, because ${gap}`
        : 'It touches a protection or removes a route';
    return { code: exitCodes.protective, message: `Errors rose after the change. ${reason}, so a person must decide.` };
  }
  if (waitedMs < arrivalMs || bad.some((row) => row.isProblem && now - row.lastEdit < lastingMs)) return null;
  if (open.some(({ verdict }) => verdict === 'watching'))
    return waitedMs < timeoutMs ? null : unknown('the change is still being watched');
  if (bad.length > 0) return unknown('errors rose after the change, but did not last');
  if (gap !== null) return unknown(gap);
  if (newest === undefined) return unknown('no change was seen that affects the gateway and that you may read');
  if (open.some(({ verdict }) => verdict === 'unknown')) return unknown('a change could not be judged');
  return { code: exitCodes.good, message: 'Errors did not rise markedly.' };
}
