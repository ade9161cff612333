// Runs a ledger while this replica leads: loads it, answers the proxies' reports, and saves it. Until it is loaded,
// proxies get no answer. Nothing is read or written before the first report.

import type { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { FleetSharing } from '#operator/fleet/replicas/fleet-sharing.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Relay } from '#operator/fleet/publish/fleet-parts.ts';
import { fastIntervalMs } from '#proxy/common/contract/reports/fleet-topics.ts';
import { ledgerReport, type LedgerTopic } from '#proxy/common/contract/reports/budgets.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { contain } from '#proxy/common/process/contain.ts';
import { Ledger, type LedgerDeps } from './ledger.ts';
import { type Storage, storageOf, type StoragePlace } from './storage.ts';

const saveIntervalMs = 10_000;

interface ServiceDeps extends StoragePlace, Pick<LedgerDeps, 'consumerOf' | 'isExpendable'> {
  readonly topic: LedgerTopic;
  /** What is counted, for the log. */
  readonly title: string;
  /** The name under which each page is stored. */
  readonly names: readonly string[];
  readonly sessions: Sessions;
  readonly leadership: Leadership;
  readonly log: Log;
}

export class LedgerService implements AsyncDisposable {
  ledger: Ledger | null = null;
  failures = 0;
  private readonly deps: ServiceDeps;
  private readonly pages: readonly Storage[];
  private send: Relay = (place, values) => this.deps.sessions.share(place, { values, proxies: 1 });
  private stored: { readonly ledger: Promise<Ledger>; readonly at: number } | null = null;
  private readonly unsubscribe: () => void;
  /** The fleets that have reported in this round. */
  private readonly fleets = new Set<string>();
  private timers: NodeJS.Timeout[] = [];
  private syncing: Promise<void> | null = null;

  constructor(deps: ServiceDeps) {
    this.deps = deps;
    this.pages = deps.names.map((name) => storageOf(deps, name));
    deps.sessions.reported.relays.set(deps.topic, this.take);
    this.unsubscribe = deps.leadership.onChange(() => {
      this.ledger = null;
      if (this.timers.length > 0) void this.sync();
    });
  }

  /** Also serves the proxies of other replicas. */
  shareBy(sharing: FleetSharing): void {
    this.send = sharing.relayTo(this.deps.topic, this.take);
  }

  /** The totals, on any replica. A follower reads what the leader saved last. */
  async read(): Promise<Ledger> {
    if (this.ledger !== null) return this.ledger;
    const at = performance.now();
    // Use separate Storage objects, because a read changes the version on which their next write is based.
    if (this.stored === null || at - this.stored.at > saveIntervalMs / 2)
      this.stored = { at, ledger: this.load(this.deps.names.map((name) => storageOf(this.deps, name))) };
    return this.stored.ledger;
  }

  private readonly take: Relay = ({ fleet }, values) => {
    const report = ledgerReport.safeParse(values).data;
    if (report === undefined) return;
    this.ledger?.take(report);
    this.fleets.add(fleet);
    if (this.timers.length > 0) return;
    this.timers = [
      setInterval(() => contain({ work: 'feature', feature: 'usage' }, () => this.answer()), fastIntervalMs),
      setInterval(() => void this.sync(), saveIntervalMs),
    ];
    void this.sync();
  };

  async [Symbol.asyncDispose](): Promise<void> {
    this.unsubscribe();
    this.deps.sessions.reported.relays.delete(this.deps.topic);
    for (const timer of this.timers) clearInterval(timer);
    await this.syncing;
    if (this.ledger !== null) await this.sync();
  }

  private answer(): void {
    if (this.ledger === null || this.fleets.size === 0) return;
    const result = this.ledger.result();
    for (const fleet of this.fleets) this.send({ fleet, topic: this.deps.topic }, result);
    this.fleets.clear();
  }

  private sync(): Promise<void> {
    const { log, title } = this.deps;
    return (this.syncing ??= this.saveOrLoad()
      .catch((error: unknown) => {
        this.failures++;
        log.error(
          { storage: this.pages[0]?.name, reason: messageOf(error) },
          `cannot read or save the totals of ${title}`,
        );
      })
      .finally(() => void (this.syncing = null)));
  }

  private async saveOrLoad(): Promise<void> {
    const { leadership } = this.deps;
    if (!leadership.mayWrite()) return;
    if (this.ledger !== null && (await this.save(this.ledger)) && this.ledger !== null) return;
    this.ledger = null;
    const ledger = await this.load(this.pages);
    if (leadership.leading) this.ledger = ledger;
  }

  /** Returns false if another replica has written a page, or if this one may no longer be the leader. */
  private async save(ledger: Ledger): Promise<boolean> {
    ledger.makeRoom();
    // A deleted page would otherwise stay missing until one of its totals changes, and a restart would reset its quotas.
    await Promise.all(
      ledger.savedPages().map(async (index) => {
        if ((await this.pages[index]?.isMissing()) === true) ledger.markUnsaved(index);
      }),
    );
    const snapshot = ledger.snapshot();
    for (const [index, text] of snapshot?.texts ?? [])
      if (!this.deps.leadership.mayWrite() || (await this.pages[index]?.write(text)) !== true) return false;
    snapshot?.saved();
    return true;
  }

  private async load([first, ...others]: readonly Storage[]): Promise<Ledger> {
    const { topic, cluster, consumerOf, isExpendable } = this.deps;
    const wallClock = (): number => Math.floor(cluster?.client.serverClock.now() ?? Date.now());
    // Read page 0 first. It records which batches are saved, so the other pages must be at least as new.
    const texts = [(await first?.read()) ?? '', ...(await Promise.all(others.map((page) => page.read())))];
    return new Ledger(topic, texts, { now: () => performance.now(), wallClock, consumerOf, isExpendable });
  }
}
