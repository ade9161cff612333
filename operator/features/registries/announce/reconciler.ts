// Keeps the entries with our mark in one registry in sync with the desired state. It writes changes immediately and
// reconciles periodically, because some registries lose everything when they restart. Disposing of it withdraws
// nothing: announcements must outlive the operator.

import { type Clock, pause, systemClock } from '#proxy/common/process/clock.ts';
import { backOffMs } from '#operator/kubernetes/back-off.ts';
import type { Announcement, Announcer } from '../discovery/driver.ts';
import { RegistryError } from '../discovery/registry-error.ts';
import { Transport, type TransportOptions } from '../discovery/transport.ts';

export interface ReconcilerOptions extends Pick<
  TransportOptions,
  'spec' | 'credentials' | 'allows' | 'tenant' | 'clock'
> {
  readonly announcer: () => Promise<Announcer>;
  readonly owner: string;
  readonly mayWrite: () => boolean;
  /** Called after each attempt, with null if the registry is in the desired state. */
  readonly onRound: (failure: RegistryError | null) => void;
  readonly compareMs?: number | undefined;
}

const productCompareMs = 30_000;
/** Changes within this time are written together. */
const restMs = 50;

export class AnnouncementReconciler implements AsyncDisposable {
  private readonly options: ReconcilerOptions;
  private readonly clock: Clock;
  private readonly ended = new AbortController();
  private readonly running: Promise<void>;
  private wanted: readonly Announcement[];
  /** Key: the id. The state at the last comparison, plus our writes since then. */
  private present = new Map<string, Announcement>();
  private wake = new AbortController();

  /** An id stands for the whole content of an announcement. */
  constructor(options: ReconcilerOptions, wanted: readonly Announcement[]) {
    this.options = options;
    this.clock = options.clock ?? systemClock;
    this.wanted = wanted;
    this.running = this.run();
  }

  /** How many of our entries the registry has. */
  get size(): number {
    return this.present.size;
  }

  want(wanted: readonly Announcement[]): void {
    this.wanted = wanted;
    this.wake.abort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.ended.abort();
    await this.running;
  }

  private async run(): Promise<void> {
    const { signal } = this.ended;
    let failures = 0;
    let turn = 0;
    while (!signal.aborted) {
      const closed = new AbortController();
      const close = (): void => closed.abort();
      signal.addEventListener('abort', close, { once: true });
      const transport = new Transport({ ...this.options, turn, signal: closed.signal, onMoved: close });
      const failure = await this.keep(transport, () => (failures = 0)).catch(asFailure);
      const wasClosed = closed.signal.aborted;
      close();
      signal.removeEventListener('abort', close);
      if (failure === undefined || wasClosed) continue;
      // An idle connection may simply have been closed, so only the failure of a new connection counts.
      if (turn === 0 || failures > 0) this.options.onRound(failure);
      turn++;
      await pause(this.clock, backOffMs(++failures, Math.random), signal);
    }
  }

  private async keep(transport: Transport, onProgress: () => void): Promise<undefined> {
    const { owner, onRound, compareMs = productCompareMs } = this.options;
    const announcer = await this.options.announcer();
    let [compareAt, refusals] = [0, 0];
    while (!transport.signal.aborted) {
      this.wake = new AbortController();
      if (this.clock.now() >= compareAt) {
        this.present = new Map((await announcer.list(transport, owner)).map((each) => [each.id, each]));
        compareAt = this.clock.now() + compareMs;
      }
      const refusal = await this.write(transport, announcer);
      if (transport.signal.aborted) break;
      onProgress();
      onRound(refusal);
      refusals = refusal === null ? 0 : refusals + 1;
      const retryMs = refusals === 0 ? compareMs : backOffMs(refusals, Math.random);
      await transport.pause(Math.max(1, Math.min(retryMs, compareAt - this.clock.now())), this.wake.signal);
      await transport.pause(restMs);
    }
    return undefined;
  }

  /** Returns the first refusal. One entry that the registry refuses does not hold up the others. */
  private async write(transport: Transport, announcer: Announcer): Promise<RegistryError | null> {
    const { owner, mayWrite } = this.options;
    let refusal: RegistryError | null = null;
    for (const [verb, announcement] of stepsBetween(this.present, this.wanted)) {
      if (!mayWrite()) throw new RegistryError('Unreachable', 'this replica could not renew its Lease');
      try {
        await announcer[verb](transport, owner, announcement);
        if (verb === 'put') this.present.set(announcement.id, announcement);
        else this.present.delete(announcement.id);
      } catch (error) {
        if (!(error instanceof RegistryError) || error.reason === 'Unreachable') throw error;
        refusal ??= new RegistryError(
          error.reason,
          `service ${JSON.stringify(announcement.service)}: ${error.message}`,
        );
      }
    }
    return refusal;
  }
}

type Step = readonly ['put' | 'remove', Announcement];

/**
 * New entries are written before old ones are removed, so that a service is never empty in between. The exception is an
 * old entry with the same address and port as a new one: Nacos identifies instances by those, and would remove the new
 * entry.
 */
function stepsBetween(present: ReadonlyMap<string, Announcement>, wanted: readonly Announcement[]): Step[] {
  const placeOf = ({ service, address, port }: Announcement): string => `${port} ${address} ${service.toLowerCase()}`;
  const missing = wanted.filter((each) => present.get(each.id)?.port !== each.port);
  const ids = new Set(wanted.map(({ id }) => id));
  const extra = Map.groupBy(
    [...present.values()].filter(({ id }) => !ids.has(id)),
    placeOf,
  );
  const steps: Step[] = [];
  const withdraw = (place: string): void => {
    for (const each of extra.get(place) ?? []) steps.push(['remove', each]);
    extra.delete(place);
  };
  for (const each of missing) {
    withdraw(placeOf(each));
    steps.push(['put', each]);
  }
  for (const place of extra.keys()) withdraw(place);
  return steps;
}

/** The messages of other errors may quote what the registry sent. */
function asFailure(error: unknown): RegistryError {
  if (error instanceof RegistryError) return error;
  return new RegistryError('BadResponse', 'the response has an unexpected form', { cause: error });
}
