// Builds units again whose filters have failed for a reason that may pass, such as a server that was down during `create`.
// These are rejected units, and accepted units that a restarted thread has failed to build.
//
//   pause of 1 s, 2 s … 60 s ─▶ all threads build the filters ──all ready──▶ the unit is applied, which is now quick
//         ▲──────────── some failed ───────┘    outside any change

import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { backOff, jittered } from '#proxy/common/primitives/back-off.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { ThreadGroup } from '#proxy/runtime/threads/threads.ts';
import type { UnitTable } from './unit-table.ts';

export interface RetryDeps {
  readonly units: Pick<UnitTable, 'rejected' | 'accepted'>;
  readonly threads: Pick<ThreadGroup, 'missingUnits' | 'restore' | 'ask' | 'serving'>;
  readonly log: Log;
  readonly firstPauseMs?: number | undefined;
  /** Replaces the timer that has the same key. */
  readonly setTimer: (key: string, ms: number, run: () => void) => void;
  /** Offers a rejected unit to the threads again. */
  readonly offer: (unit: string) => Promise<void>;
}

interface Retry {
  readonly name: string;
  /** False for an accepted unit that a thread lacks. */
  readonly isRejected: boolean;
  attempts: number;
  /** A thread has ended since the last attempt began, and this unit may be the cause. */
  isSuspect: boolean;
  /** The value that `isSuspect` had for the attempt before the last one. */
  wasSuspect: boolean;
}

const defaultFirstPauseMs = 1000;
const maxPauseMs = 60_000;
/** A thread answers within the time limit of `create`, or is restarted as stuck before this time has passed. */
const answerTimeoutMs = 60_000;

export class BuildRetries {
  private readonly deps: RetryDeps;
  /** Key: the name and the hash of the unit. */
  private readonly retries = new Map<string, Retry>();

  constructor(deps: RetryDeps) {
    this.deps = deps;
  }

  /** Begins and ends retries. Must be called after each change, and when a thread has started. */
  review(): void {
    const { units, threads } = this.deps;
    const wanted = new Map<string, Pick<Retry, 'name' | 'isRejected'>>();
    for (const name of threads.missingUnits()) {
      if (units.accepted.has(name)) wanted.set(`${name} ${units.accepted.hashOf(name)}`, { name, isRejected: false });
    }
    for (const [name, { unit, rejection }] of units.rejected) {
      if (rejection.isTransient === true) wanted.set(`${name} ${unit.hash}`, { name, isRejected: true });
    }
    for (const key of this.retries.keys()) if (!wanted.has(key)) this.retries.delete(key);
    for (const [key, unit] of wanted) {
      if (this.retries.get(key)?.isRejected === unit.isRejected) continue;
      const retry = { ...unit, attempts: 0, isSuspect: false, wasSuspect: false };
      this.retries.set(key, retry);
      this.pause(key, retry);
    }
  }

  /** `culprits` are the units in whose code the thread was stuck. Null if the cause is unknown, as after a crash. */
  threadEnded(culprits: readonly string[] | null): void {
    for (const retry of this.retries.values()) retry.isSuspect ||= culprits?.includes(retry.name) ?? true;
  }

  private pause(key: string, retry: Retry): void {
    const { firstPauseMs = defaultFirstPauseMs, setTimer } = this.deps;
    const ms = jittered(backOff(firstPauseMs, maxPauseMs, retry.attempts++));
    setTimer(`build ${key}`, ms, () => void this.attempt(key, retry));
  }

  private async attempt(key: string, retry: Retry): Promise<void> {
    const { units, threads, log, offer } = this.deps;
    const { name, isRejected } = retry;
    const isWanted = (): boolean => this.retries.get(key) === retry;
    const unit = isRejected ? units.rejected.get(name)?.unit : units.accepted.get(name);
    if (unit === undefined || !isWanted()) return;
    // A single crash may have another cause, so the retries only stop after two in a row.
    if (retry.isSuspect && retry.wasSuspect)
      return log.error(
        { unit: name },
        'a data thread ended after two builds of the unit in a row; waiting for an edit',
      );
    retry.wasSuspect = retry.isSuspect;
    retry.isSuspect = false;
    if ((await this.prebuild(unit)) && isWanted()) await (isRejected ? offer(name) : threads.restore(name));
    this.review();
    if (isWanted()) this.pause(key, retry);
  }

  private async prebuild(unit: WireUnit): Promise<boolean> {
    const { threads } = this.deps;
    const asked = threads.serving;
    const answers = await threads.ask<boolean>('prebuild', unit, answerTimeoutMs);
    return asked > 0 && answers.length === asked && !answers.includes(false);
  }
}
