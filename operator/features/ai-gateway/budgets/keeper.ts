// Runs the ledger while this replica leads: loads it, answers the proxies' reports, and saves it. Until it is loaded,
// proxies get no answer. Nothing is read or written before the first report.

import type { StartContext } from '#operator/extension.ts';
import type { Relay } from '#operator/fleet/publish/fleet-parts.ts';
import { fastIntervalMs } from '#proxy/common/contract/reports/fleet-topics.ts';
import { tokenReport } from '#proxy/common/contract/reports/token-use.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { Ledger } from './ledger.ts';
import type { Storage } from './storage.ts';

const saveIntervalMs = 10_000;

interface KeeperDeps extends Pick<StartContext, 'leadership' | 'log'> {
  readonly storage: Storage;
  readonly now: () => number;
  readonly answer: Relay;
  /** The accounts of the consumers that exist. */
  readonly configured: () => ReadonlySet<string>;
}

export class Keeper implements AsyncDisposable {
  ledger: Ledger | null = null;
  failures = 0;
  private readonly deps: KeeperDeps;
  private readonly unsubscribe: () => void;
  /** The fleets that have reported in this round. */
  private readonly fleets = new Set<string>();
  private timers: NodeJS.Timeout[] = [];
  private syncing: Promise<void> | null = null;

  constructor(deps: KeeperDeps) {
    this.deps = deps;
    this.unsubscribe = deps.leadership.onChange(() => {
      this.ledger = null;
      if (this.timers.length > 0) void this.sync();
    });
  }

  readonly take: Relay = ({ fleet }, values) => {
    const report = tokenReport.safeParse(values).data;
    if (report === undefined) return;
    this.ledger?.take(report);
    this.fleets.add(fleet);
    if (this.timers.length > 0) return;
    this.timers = [
      setInterval(() => this.answer(), fastIntervalMs),
      setInterval(() => void this.sync(), saveIntervalMs),
    ];
    void this.sync();
  };

  async [Symbol.asyncDispose](): Promise<void> {
    this.unsubscribe();
    for (const timer of this.timers) clearInterval(timer);
    await this.syncing;
    if (this.ledger !== null) await this.sync();
  }

  private answer(): void {
    if (this.ledger === null || this.fleets.size === 0) return;
    const result = this.ledger.result();
    for (const fleet of this.fleets) this.deps.answer({ fleet, topic: 'tokens' }, result);
    this.fleets.clear();
  }

  private sync(): Promise<void> {
    const { log, storage } = this.deps;
    return (this.syncing ??= this.saveOrLoad()
      .catch((error: unknown) => {
        this.failures++;
        log.error({ storage: storage.name, reason: messageOf(error) }, 'cannot read or save the totals of AI budgets');
      })
      .finally(() => void (this.syncing = null)));
  }

  private async saveOrLoad(): Promise<void> {
    const { leadership, storage, now, configured } = this.deps;
    if (!leadership.mayWrite()) return;
    this.ledger?.makeRoom(configured());
    const snapshot = this.ledger?.snapshot() ?? null;
    if (snapshot !== null) {
      if (await storage.write(snapshot.text)) snapshot.saved();
      else this.ledger = null;
    }
    if (this.ledger !== null) return;
    const text = await storage.read();
    if (leadership.leading) this.ledger = new Ledger(text, now);
  }
}
