import type { Rejection, UnitChange, WireUnit } from '#proxy/common/contract/messages.ts';
import { nothingCut } from '#proxy/protocols/exchange/cut.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import type { ApplyResult } from '#proxy/runtime/sources/source.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { createResolver } from '#proxy/common/primitives/net/resolver.ts';
import { FakeClock } from './fake-clock.ts';
import { createRuntime, type Runtime } from '#proxy/runtime/main/runtime.ts';
import { seriesFamilies } from '#proxy/telemetry/metrics/series-names.ts';
import type { DataPlane } from '#proxy/runtime/threads/thread-host.ts';
import type { PrepareStep } from '#proxy/runtime/threads/thread-messages.ts';
import { localPort } from '#proxy/runtime/threads/thread-port.ts';
import { ThreadGroup } from '#proxy/runtime/threads/threads.ts';
import { awaitStores } from '#proxy/features/mqtt/main/store-wait.ts';

const log = logTo(() => undefined);

/** A runtime with one thread, which records what it is given and rejects the units that a test names. */
export class RuntimeWorld {
  readonly clock = new FakeClock();
  readonly steps: PrepareStep[] = [];
  readonly committed: WireUnit[] = [];
  readonly rejects = new Set<string>();
  readonly posted: string[] = [];
  readonly verdicts: ApplyResult[] = [];
  addresses: Record<string, string[]> = {};
  awaitsStore = true;
  onPrepare: (step: PrepareStep) => Promise<void> = () => Promise.resolve();
  /** A unit that crashes the thread in one of the two phases. */
  poison: { hash: string; phase: 'prepare' | 'commit' } | null = null;
  private started: Runtime | null = null;
  private building = 0;

  static async start(dir = ''): Promise<RuntimeWorld> {
    const world = new RuntimeWorld();
    await world.open(dir);
    return world;
  }

  get runtime(): Runtime {
    if (this.started === null) throw new Error('not started');
    return this.started;
  }

  apply(version: string, upserts: WireUnit[], removes: string[] = []): Promise<ApplyResult> {
    return this.runtime.apply({ version, upserts, removes });
  }

  /** The changes that reached the thread, except the empty change at its start. */
  get changes(): UnitChange[] {
    return this.steps.map(({ change }) => change).filter(({ upserts, removes }) => upserts.length + removes.length > 0);
  }

  private work(step: PrepareStep | undefined, phase: 'prepare' | 'commit'): void {
    const units = step?.change.upserts ?? [];
    const poisoned = this.poison?.phase !== phase ? -1 : units.findIndex(({ hash }) => hash === this.poison?.hash);
    this.building = poisoned + 1;
    if (poisoned >= 0) throw new Error('the unit ends the thread');
  }

  /** Lets crashed threads restart until `result` settles. */
  async comeBack<T>(result: Promise<T>): Promise<T> {
    let over = false;
    void result.finally(() => (over = true)).catch(() => undefined);
    while (!over) {
      this.clock.advance(10);
      await new Promise((resolve) => setImmediate(resolve));
    }
    return result;
  }

  private plane(): DataPlane {
    return {
      prepare: async (received) => {
        const step = { ...received, change: { ...received.change, upserts: [...received.change.upserts] } };
        this.steps.push(step);
        await this.onPrepare(step);
        this.work(step, 'prepare');
        const names = step.change.upserts.map(({ name }) => name).filter((name) => this.rejects.has(name));
        return names.map((unit): Rejection => ({ unit, diagnostics: [] }));
      },
      commit: () => {
        this.work(this.steps.at(-1), 'commit');
        this.committed.push(...(this.steps.at(-1)?.change.upserts ?? []));
      },
      abort: () => undefined,
      live: (change) => void this.posted.push(`live ${change.upserts.map(({ name }) => name).join(',')}`),
      resolved: (names) => void this.posted.push(`resolved ${Object.keys(names).join(',')}`),
      servers() {},
      releaseSeries: (names) => void this.posted.push(`release ${names.join(',')}`),
      tickets: () => undefined,
      reopenLog: () => undefined,
      states: () => [],
      answers: { mqttFigures: () => [{ object: 'iot/a', awaitsStore: this.awaitsStore }] },
      drain: () => Promise.resolve(nothingCut()),
    };
  }

  async open(dir: string): Promise<void> {
    const { now, timer } = this.clock;
    const lookup = (name: string): Promise<string[]> => Promise.resolve(this.addresses[name] ?? []);
    this.started = await createRuntime(
      { stateDir: dir, portOffset: 0, grace: 1000 },
      {
        log,
        now,
        timer,
        series: new SeriesTable(1, { families: seriesFamilies, cap: 100, keepMs: 300_000, now }),
        connectPolicy: allowAll,
        resolver: (changed) => createResolver({ lookup, timer, changed }),
        threads: (full, memory) =>
          new ThreadGroup({
            count: 1,
            start: () => localPort(() => this.plane()),
            full,
            building: () => this.building,
            log,
            now,
            timer,
            lost: (index) => memory.forgetThread(index),
            fatal: () => undefined,
          }),
      },
    );
    this.started.onVerdict = (result) => void this.verdicts.push(result);
    awaitStores(this.started, log);
  }
}
