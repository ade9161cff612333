// A day of failures. The previous release serves sites.ts on three nodes, and is upgraded, rolled back and upgraded again
// under traffic. Then failures strike in pairs, in the order of plan.ts:
//
//   first failure ─ up to 5 s ─ second failure ─ 35 to 70 s, until both are named ─ both end ─ recovery ─ verdict
//
// A step that fails does not end the run, so that one long run shows everything. day.ts starts this file.

import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, inject, it } from 'vitest';
import { clientFor } from '#test/support/kubernetes/api-server.ts';
import { mb, percentOf } from '../chaos/probe.ts';
import { maxGrowth } from '../chaos/verdict.ts';
import { type Attempt, SteadyClients } from './clients.ts';
import { type Failure, failures } from './failures.ts';
import { Gateway, poll } from './gateway.ts';
import { allPairs, chance, type DaySettings, type FailureName, type Pair, plan } from './plan.ts';
import { PodLogs } from './pod-logs.ts';
import { favourPods } from './pod-priority.ts';
import { openSites, type Sites } from './sites.ts';
import { formatOutcome, formatTable, judgeTraffic, type Outcome, type Period } from './verdict.ts';

const settings: DaySettings = JSON.parse(process.env['EASEGRESS_DAY'] ?? '');
const holdMs = { least: 35_000, most: 70_000 };
const restMs = 40_000;

it('a day of failures costs only the hosts that they concern', { timeout: 0, retry: 0 }, async () => {
  await using run = new AsyncDisposableStack();
  const gateway = new Gateway(run.use(await clientFor(inject('cluster').kubeconfig)), settings);
  const logs = run.use(new PodLogs(settings.logs));
  await gateway.installPrevious();
  favourPods();
  const sites = await openSites(run);
  const clients = run.use(new SteadyClients(sites));
  let faults: Attempt[] = [];
  await poll('all hosts are served', 90, async () => {
    await sleep(2000);
    faults = (await clients.take()).filter(({ fault }) => fault !== null);
    return faults.length === 0;
  }).finally(() => expect(faults.slice(-9)).toEqual([]));

  const day = new Day({ gateway, sites, clients, logs });
  await day.changeVersion(`upgrade from ${settings.previous.tag}`, () => gateway.upgrade());
  await day.changeVersion(`rollback to ${settings.previous.tag}`, () => gateway.rollBack());
  await day.changeVersion('second upgrade', () => gateway.upgrade());
  const covered = new Set<string>();
  for (const step of plan(settings, () => day.minute)) {
    if (step === 'memory') await day.compareMemory();
    else await day.strike(step).then(() => covered.add(step.toSorted().join()));
  }

  console.log(`\n${formatTable(day.outcomes)}\n\n${covered.size} of ${allPairs.length} pairs, seed ${settings.seed}`);
  expect(day.outcomes.flatMap(({ title, problems }) => problems.map((one) => `${title}: ${one}`))).toEqual([]);
  if (settings.minutes >= 60) expect(covered.size).toBe(allPairs.length);
});

interface Parts {
  readonly gateway: Gateway;
  readonly sites: Sites;
  readonly clients: SteadyClients;
  readonly logs: PodLogs;
}

/** What a step finds while it runs. */
interface Findings {
  readonly periods: Period[];
  readonly notes: string[];
  readonly problems: string[];
  /** Everything that `top` and `status` have printed. */
  readonly outputs: string[];
}

class Day {
  readonly outcomes: Outcome[] = [];
  private readonly parts: Parts;
  private firstFailure: number | null = null;
  /** The measurements of each spared Pod's memory. */
  private readonly measured = new Map<string, readonly number[]>();
  /** The restarts of each Pod that are accounted for. */
  private readonly restarts = new Map<string, number>();
  /** When each host last had a reason to be reported as failing. */
  private readonly lastFault = new Map<string, number>();

  constructor(parts: Parts) {
    this.parts = parts;
  }

  get minute(): number {
    return this.firstFailure === null ? 0 : (Date.now() - this.firstFailure) / 60_000;
  }

  changeVersion(title: string, runHelm: () => Promise<string>): Promise<void> {
    return this.step(title, async () => {
      await runHelm();
      await this.recover();
    });
  }

  strike(pair: Pair): Promise<void> {
    const { gateway, sites } = this.parts;
    const round = this.outcomes.length;
    this.firstFailure ??= Date.now();
    return this.step(pair.join('+'), async ({ periods, notes, problems, outputs }) => {
      const begun = new Map<FailureName, Failure>();
      const lineOf = ({ naming }: Failure): string | undefined =>
        naming === null ? '' : naming.exec(outputs.join('\n'))?.[0].replaceAll(/\s+/g, ' ');
      const unnamed = (): FailureName[] => [...begun].flatMap(([name, one]) => (lineOf(one) === undefined ? name : []));
      const look = async (): Promise<void> => {
        outputs.push((await gateway.ask('top')).text);
        // These failures are also visible when no operator answers `top`.
        const isForStatus = unnamed().some((name) => name === 'bad-object' || name.startsWith('killed'));
        if (isForStatus) outputs.push((await gateway.ask('status')).text);
      };
      const failed = (name: string) => (error: unknown) => void problems.push(`${name}: ${String(error)}`);

      for (const name of pair) {
        if (begun.size > 0) await sleep(5000 * chance(settings.seed, round));
        await failures[name]({ gateway, sites, round, periods }).then((one) => begun.set(name, one), failed(name));
        const killed = begun.get(name)?.killed;
        if (killed === undefined) continue;
        this.restarts.set(killed, (this.restarts.get(killed) ?? 0) + 1);
        // A rollout soon deletes the Pod, which is the only record of the kill.
        if (pair.includes('rollout')) await look();
      }
      // A busy API server holds up a rollout, so no proxy is gone until that failure has ended.
      const awaited = (): FailureName[] => unnamed().filter((name) => name !== 'rollout' || !begun.has('busy-api'));
      const began = Date.now();
      do {
        await sleep(6000);
        await look();
      } while (awaited().length > 0 && Date.now() - began < holdMs.most);
      await sleep(Math.max(0, began + holdMs.least - Date.now()));

      const remarks = await Promise.all([...begun].map(([name, one]) => one.end().catch(failed(name))));
      await this.recover().catch(failed('recovery'));
      await look();
      for (const [at, [name, one]] of [...begun].entries()) {
        notes.push(`${name}: ${[remarks[at], lineOf(one)?.slice(0, 220)].filter(Boolean).join('; ')}`);
      }
      problems.push(...unnamed().map((name) => `neither top nor status named ${name}`));
    });
  }

  /**
   * Takes the lowest value of a rest, because garbage comes and goes. The second measurement is the baseline, because the
   * processes are only a minute old at the first.
   */
  compareMemory(): Promise<void> {
    const { gateway } = this.parts;
    return this.step('memory', async ({ notes, problems }) => {
      const pods = await gateway.pods();
      if (gateway.spared.size === 0) {
        for (const component of ['operator', 'proxy']) {
          const own = pods.filter((pod) => pod.component === component);
          // A follower would need more memory once it leads.
          const leading = await Promise.all(own.map((pod) => gateway.leads(pod)));
          gateway.spared.add(own[Math.max(0, leading.indexOf(true))]?.name ?? '');
        }
      }
      const lowest = new Map<string, number>();
      for (const end = Date.now() + restMs; Date.now() < end; await sleep(2000)) {
        for (const pod of pods.filter(({ name }) => gateway.spared.has(name))) {
          lowest.set(pod.name, Math.min(lowest.get(pod.name) ?? Infinity, await gateway.memoryOf(pod)));
        }
      }
      for (const name of gateway.spared) {
        const now = lowest.get(name) ?? 0;
        const series = [...(this.measured.get(name) ?? []), now];
        const [, baseline = now] = series;
        this.measured.set(name, series);
        notes.push(`${name}: ${series.map(mb).join(', then ')} MiB`);
        if (now === 0) problems.push(`${name} has not lasted`);
        if (now > baseline * maxGrowth) problems.push(`the memory of ${name} grew by ${percentOf(now / baseline)} %`);
      }
    });
  }

  private async recover(): Promise<void> {
    const { gateway } = this.parts;
    await gateway.settled();
    await poll('status exits with 0', 90, async () => (await gateway.ask('status')).isFine, 3000);
    await sleep(5000);
  }

  /** Runs a step, and judges what happened to clients and Pods meanwhile. */
  private async step(title: string, act: (findings: Findings) => Promise<void>): Promise<void> {
    const { gateway, clients, logs } = this.parts;
    const { minute } = this;
    const began = Date.now();
    const findings: Findings = { periods: [], notes: [], problems: [], outputs: [] };
    const { periods, notes, problems, outputs } = findings;
    const ownDelay = monitorEventLoopDelay({ resolution: 20 });
    ownDelay.enable();
    await act(findings).catch((error: unknown) => problems.push(String(error)));
    ownDelay.disable();
    // A starved machine makes responses late, whatever the gateway does.
    if (ownDelay.max > 300e6)
      notes.push(`the clients themselves stalled for up to ${Math.round(ownDelay.max / 1e6)} ms`);

    const attempts = await clients.take();
    const traffic = judgeTraffic(attempts, periods);
    problems.push(
      ...traffic.problems,
      ...logs
        .takeBugs()
        .slice(0, 3)
        .map((line) => `bug in ${line.slice(0, 600)}`),
    );
    for (const { host, fault, ended } of attempts) if (fault !== null) this.lastFault.set(host, ended);
    for (const { host, to } of periods) this.lastFault.set(host, to);
    // `top` reports the failures of the last minute, in steps of 15 s.
    const blamed = new Set(outputs.join('\n').match(/(?<=^FAILING +)[a-z]+\.test/gm));
    for (const host of blamed) {
      if ((this.lastFault.get(host) ?? 0) < began - 90_000) problems.push(`top blamed ${host}, which lost nothing`);
    }

    const memory = { proxy: [] as number[], operator: [] as number[] };
    for (const pod of await gateway.pods().catch(() => [])) {
      if (pod.restarts > (this.restarts.get(pod.name) ?? 0)) problems.push(`${pod.name} has restarted by itself`);
      this.restarts.set(pod.name, pod.restarts);
      memory[pod.component].push(mb(await gateway.memoryOf(pod)));
    }
    const sizes = `proxies ${memory.proxy.join(', ')} MiB, operators ${memory.operator.join(', ')} MiB`;
    const outcome = { title, minute, traffic, notes, problems, memory: sizes };
    this.outcomes.push(outcome);
    console.log(formatOutcome(outcome));
  }
}
