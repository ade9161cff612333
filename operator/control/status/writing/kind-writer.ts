// How an extension writes the status of kinds whose `status` is `custom`. The core decides when an object is checked, sends
// the write, and backs off if another writer overwrites it.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { ApiError, type ApiClient } from '#operator/kubernetes/client/client.ts';
import type { RawObject } from '#operator/resources/object.ts';
import type { ObjectStatus } from '../object-status.ts';
import type { StatusTable } from '../status.ts';
import type { PublishedAddress } from './addresses.ts';
import type { Attempt } from '#operator/kubernetes/writes/write-queue.ts';

export interface KindWriter {
  readonly kinds: readonly string[];
  /** Decides what to write now. */
  attempt(write: StatusWrite): Attempt;
  storedConditions?(status: Mapping): Mapping | undefined;
  /** The findings that the status does not show. They become Events. */
  unreported?(status: ObjectStatus): readonly Diagnostic[];
  /** Called when the leadership changes, and at shutdown. */
  reset?(): void;
}

export interface WriterDeps {
  readonly client: Pick<ApiClient, 'request'>;
  readonly statuses: StatusTable;
  /** The public addresses of the proxies. Empty if they are unknown. */
  readonly addresses: () => readonly PublishedAddress[];
  /** Schedules another check of the object's status. */
  readonly recheck: (key: string) => void;
  readonly clock: Clock;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
}

export type CreateWriter = (deps: WriterDeps) => KindWriter;

/** One check of one object. All waits are in milliseconds. */
export interface StatusWrite {
  readonly key: string;
  readonly object: RawObject;
  readonly status: ObjectStatus;
  /** The status in the API server. */
  readonly present: Mapping;
  /** Whether our field manager has written to it. */
  readonly owned: boolean;
  /** `id` must stay the same for as long as the desired status does. A null body removes what we wrote. */
  apply(body: Mapping | null, id: unknown, failed?: (error: ApiError) => void): Attempt;
  /** The status is up to date. */
  settled(): Attempt;
  /** The object is not ours, so what we wrote is removed. */
  withdraw(): Attempt;
  /** Another controller writes the status, so what we wrote stays. */
  leave(): Attempt;
  /** The time that a new leader still waits for the fleet. `missing`: the status rests on something being absent. */
  termWait(missing?: boolean): number;
  /** What is left of `ms`, counted from the first call with this reason since the last write. */
  wait(ms: number, reason?: string): number;
  /** Returns how much of `ms` remains since the end of the last write, whether or not that write succeeded. */
  waitAfterWrite(ms: number): number;
  /** While true, the object is checked again after each ack and each change of endpoints. */
  awaitProxies(awaiting: boolean): void;
}

/** How long a status that only lacks acks is held back. */
export const pendingMs = 2_000;

export function later(ms: number): Attempt {
  return { kind: 'later', ms };
}
