// The gateway of an ordinary month: an operator and two proxies with the identities of Pods, and the proxies in control
// groups. The run can read the metrics and memory of each process, and set its clocks through preload.cjs.

import { copyFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cgroup } from '#test/bench/overload/cgroup.ts';
import { consumerRules, gatewayRules, mqttRules } from '#test/support/extensions.ts';
import type { Member } from '#test/support/gateway/fleet.ts';
import { ClusterFleet } from '#test/support/kubernetes/cluster-fleet.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import type { MonthSettings } from './launch.ts';

/** docs/operations/sizing.md gives about this memory for two threads, 100 routes and the 1,100 requests of a full burst. */
export const proxyLimits = { millicores: 500, mebibytes: 384 };

export interface Gateway {
  readonly cluster: ClusterFleet;
  readonly operator: WatchedProcess;
  readonly proxies: readonly WatchedProcess[];
  readonly all: readonly WatchedProcess[];
  /** The first proxy's port for MQTT. */
  readonly mqttPort: number;
  /** The processes that collect garbage in order to record their live heaps. The second proxy runs undisturbed. */
  readonly collected: readonly WatchedProcess[];
  /** Writes a heap snapshot of every thread. That takes much memory, so the limits are lifted for good. */
  writeSnapshots(): Promise<void>;
}

/** Errors of the two clocks, in milliseconds. */
type Offsets = Readonly<Record<'wall' | 'monotonic', number>>;
const noOffsets: Offsets = { wall: 0, monotonic: 0 };

const preloads = ['../../support/clocks.cjs', 'preload.cjs']
  .map((file) => `--require ${JSON.stringify(path.join(import.meta.dirname, file))}`)
  .join(' ');

export async function startGateway(
  stack: AsyncDisposableStack,
  kubeconfig: string,
  { dir, threads }: MonthSettings,
): Promise<Gateway> {
  const groups = new Map(['proxy-1', 'proxy-2'].map((name) => [name, stack.use(new Cgroup('cpu', 'memory'))]));
  for (const group of groups.values()) {
    group.limitCpu(proxyLimits.millicores);
    group.limitMemory(proxyLimits.mebibytes);
  }
  for (const name of ['operator-1', ...groups.keys()]) {
    announceStep(path.join(dir, name), noOffsets, noOffsets);
    writeFileSync(path.join(dir, `${name}.heap.csv`), 'time,thread,used MiB,resident MiB,external MiB\n');
    writeFileSync(path.join(dir, `${name}.live.csv`), 'time,thread,live MiB without code,code MiB\n');
  }
  const prefixOf = (name: string): string[] => [
    ...(groups.get(name)?.prefix ?? []),
    'env',
    // The image sets these two variables.
    'NODE_ENV=production',
    'MALLOC_ARENA_MAX=2',
    `NODE_OPTIONS=${preloads}${name === 'proxy-2' ? '' : ' --expose-gc'}`,
    `TEST_MONTH_FILES=${path.join(dir, name)}`,
  ];
  const flags = ['--gateway-api=true', '--consumers=true', '--mqtt=true', '--publish-status-address=10.77.254.100'];
  const cluster = stack.use(await ClusterFleet.create(kubeconfig, 1, flags, { processes: { prefixOf } }));
  await cluster.grant({ more: [...gatewayRules, ...consumerRules, ...mqttRules] });
  const mqttPort = await reservePort(2);
  const ports = [
    { name: 'http', port: cluster.port },
    { name: 'https', port: cluster.tlsPort, https: true },
    { name: 'mqtt', port: mqttPort, mqttNamespace: 'shop' },
  ];
  cluster.flags.splice(cluster.flags.indexOf('--fleet-ports') + 1, 1, JSON.stringify(ports));
  const watch = (name: string, member: Member): WatchedProcess => {
    stack.defer(() => copyFileSync(path.join(cluster.dir, `${name}.log`), path.join(dir, `${name}.log`)));
    return new WatchedProcess(name, member, dir);
  };
  const startProxy = async (n: number): Promise<WatchedProcess> => {
    const accessLog = ['--access-log', path.join(dir, `proxy-${n}.access.log`), '--access-log-format', 'json'];
    const own = [...accessLog, '--threads', String(threads), '--deadline', '30s'];
    return watch(`proxy-${n}`, await cluster.startProxy(n, { flags: own }));
  };
  const operator = watch('operator-1', await cluster.startOperator(1));
  const proxies = await Promise.all([startProxy(1), startProxy(2)]);
  await cluster.mount[Symbol.asyncDispose]();
  const writeSnapshots = async (): Promise<void> => {
    for (const group of groups.values()) {
      group.limitCpu(null);
      group.limitMemory(4096);
    }
    await Promise.all([operator.writeSnapshots(1), proxies[0].writeSnapshots(1 + threads)]);
  };
  return {
    cluster,
    operator,
    proxies,
    all: [...proxies, operator],
    mqttPort,
    collected: [proxies[0], operator],
    writeSnapshots,
  };
}

export class WatchedProcess {
  readonly name: string;
  readonly member: Member;
  /** The start of the paths of the process's files. */
  readonly files: string;
  private offsets = noOffsets;

  constructor(name: string, member: Member, dir: string) {
    this.name = name;
    this.member = member;
    this.files = path.join(dir, name);
  }

  get isRunning(): boolean {
    const { exitCode, signalCode } = this.member.child;
    return exitCode === null && signalCode === null;
  }

  /** Resident MiB without the pages of files. */
  get memory(): number {
    const status = this.isRunning ? readFileSync(`/proc/${this.member.pid}/status`, 'utf8') : '';
    return Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1]) / 1024;
  }

  /** Returns the value of each series, and keeps the page under the name of the `moment`. Empty if the process is down. */
  async metrics(moment: string): Promise<ReadonlyMap<string, number>> {
    const page = await fetch(`http://127.0.0.1:${this.member.adminPort}/metrics`)
      .then((response) => response.text())
      .catch(() => '');
    writeFileSync(`${this.files}.${moment}.metrics`, page);
    return new Map(Array.from(page.matchAll(/^(\w.*) (\S+)$/gm), ([, series = '', value]) => [series, Number(value)]));
  }

  /** Resolves when the process has the new time. */
  async setClocks(offsets: Offsets): Promise<void> {
    announceStep(this.files, this.offsets, offsets);
    this.offsets = offsets;
    await sleep(noticeMs);
  }

  writeSnapshots(threads: number): Promise<void> {
    const list = `${this.files}.snapshots`;
    writeFileSync(list, '');
    const isDone = (): boolean => !this.isRunning || readFileSync(list, 'utf8').split('\n').length > threads;
    return until(`${this.name} has written its heap snapshots`, isDone, 120);
  }
}

const noticeMs = 1000;

function announceStep(files: string, before: Offsets, after: Offsets): void {
  writeFileSync(`${files}.next`, JSON.stringify({ at: Date.now() + noticeMs, before, after }));
  renameSync(`${files}.next`, `${files}.clock`);
}
