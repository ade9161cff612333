// How operator and proxy grow: with 10,000 Ingresses, with 30,000, and with 1,000 proxies. The objects come from a folder,
// each Ingress with a Service and an EndpointSlice. The simulated proxies hold real sessions and acknowledge changes, but
// serve nothing.

import { mkdtempSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { protocolVersion } from '#proxy/common/contract/messages.ts';
import { ViewVersion } from '#proxy/common/contract/units/hash.ts';
import { ask, get } from '#test/support/clients/answers.ts';
import { PushClient } from '#test/support/clients/push-client.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { Fleet, type Member } from '#test/support/gateway/fleet.ts';
import { reservePort } from '#test/support/ports.ts';
import { type EchoUpstream, startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { until } from '#test/support/until.ts';
import { atMost, type Figure, median, noted, type Settings, shown } from './figures.ts';
import { cpuNanos, peakMb, residentMb } from './processes.ts';

const perFile = 500;

export async function measureScale({ dir, short }: Settings): Promise<Figure[]> {
  await using red = await startEchoUpstream('red');
  await using blue = await startEchoUpstream('blue');
  const size = short ? 1000 : 10_000;
  const world = (ingresses: number) => new World({ parent: dir, size: ingresses, origins: [red, blue] });
  // An operator without the Ingresses, whose memory is subtracted. It comes to rest while the others are measured.
  await using empty = world(0);
  const base = await start(empty);
  const own = await measureRoutes(world(size));
  const starts = [own.seconds];
  while (starts.length < (short ? 1 : 3)) starts.push(await measureStart(world(size)));
  const large = await measureRoutes(world(3 * size));
  const added = (what: string, guard: number, when: keyof Memory): Figure => {
    const mebibytes = own.operator[when] - memoryOf(base.operator)[when];
    return atMost(
      `${shown(size)} Ingresses: memory that they add to the operator ${what}`,
      { guard },
      mebibytes,
      ' MiB',
    );
  };
  return [
    added('at rest', 175, 'rest'),
    // One build peaks at either of two values about 40 MiB apart, depending on details as small as the path of its
    // folder. The guard is set from the higher value.
    added('at its peak', 290, 'peak'),
    {
      ...atMost(
        `one change among ${shown(3 * size)} Ingresses ÷ among ${shown(size)}`,
        2,
        large.changeMs / own.changeMs,
      ),
      detail: `${shown(large.changeMs, ' ms')} ÷ ${shown(own.changeMs, ' ms')}`,
    },
    sizing(size, { ...own, seconds: median(starts) }),
    sizing(3 * size, large),
    ...(await measureProxies(world(size), size / 10)),
  ];
}

/** The time and memory of a cold start. The sizing guide links to these figures. */
function sizing(size: number, { seconds, operator, proxy }: Costs): Figure {
  const both = ({ rest, peak }: Memory): string => `${shown(rest)}, ${shown(peak, ' MiB')}`;
  return {
    ...noted(`${shown(size)} Ingresses: cold start`, seconds, ' s'),
    detail: `at rest and at the peak: operator ${both(operator)}; proxy ${both(proxy)}`,
  };
}

interface WorldOptions {
  /** The folder in which the world gets one of its own. */
  readonly parent: string;
  /** The number of Ingresses. */
  readonly size: number;
  readonly origins: readonly [EchoUpstream, EchoUpstream];
}

/** A folder of Ingresses, with the operator and the proxy that serve it. */
class World implements AsyncDisposable {
  readonly size: number;
  fleet!: Fleet;
  port = 0;
  private readonly dir: string;
  private readonly origins: readonly [EchoUpstream, EchoUpstream];
  private turn = 0;

  constructor({ parent, size, origins }: WorldOptions) {
    this.dir = mkdtempSync(path.join(parent, 'world-'));
    this.size = size;
    this.origins = origins;
  }

  async write(): Promise<void> {
    const { dir, origins } = this;
    this.port = await reservePort();
    const objects = ['--files', path.join(dir, 'manifests'), `--ingress-ports=${this.port},${await reservePort()}`];
    this.fleet = new Fleet({ dir, threads: 1, core: null, debug: false, objects, readySeconds: 600 });
    const app = (n: number) => [
      ingress(`app-${n}`, { rules: [hostRule(`h${n}.test`, { '/': `app-${n}` })] }),
      ...service(`app-${n}`, origins[0].port),
    ];
    for (let from = 0; from < this.size; from += perFile) {
      this.put(`apps-${from}.yaml`, Array.from({ length: perFile }, (_, n) => app(from + n)).flat());
    }
    this.put('colors.yaml', [...service('red', origins[0].port), ...service('blue', origins[1].port)]);
    this.change();
  }

  /** Leads one host to the other Service, and returns its name. */
  change(): string {
    const color = this.turn++ % 2 === 0 ? 'red' : 'blue';
    this.put('changing.yaml', [ingress('changing', { rules: [hostRule('changing.test', { '/': color })] })]);
    return color;
  }

  async serves(host: string, color: string): Promise<boolean> {
    return ask(this.port, get('/', host)).then(
      ({ body }) => body.includes(`"${color}"`),
      () => false,
    );
  }

  access() {
    const read = (file: string): string => readFileSync(path.join(this.dir, 'operator', file), 'utf8').trim();
    return { port: this.fleet.operatorPort, ca: read('ca.pem'), token: read('token') };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.fleet[Symbol.asyncDispose]();
  }

  private put(name: string, objects: readonly object[]): void {
    writeFileSync(path.join(this.dir, 'next'), objects.map((object) => JSON.stringify(object)).join('\n---\n'));
    renameSync(path.join(this.dir, 'next'), path.join(this.fleet.manifests, name));
  }
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}

/** Resident memory in MiB. */
interface Memory {
  readonly rest: number;
  readonly peak: number;
}

interface Costs {
  readonly seconds: number;
  readonly changeMs: number;
  readonly operator: Memory;
  readonly proxy: Memory;
}

function memoryOf({ pid }: Member): Memory {
  return { rest: residentMb(pid), peak: peakMb(pid) };
}

/** Starts the operator and then a proxy. `seconds` is the time until the last host answers. */
async function start(world: World): Promise<{ seconds: number; operator: Member; proxy: Member }> {
  await world.write();
  const began = performance.now();
  const operator = await world.fleet.startOperator();
  const proxy = await world.fleet.startProxy(1);
  if (world.size > 0) await until('the last host answers', () => world.serves(`h${world.size - 1}.test`, 'red'));
  return { seconds: (performance.now() - began) / 1000, operator, proxy };
}

async function measureStart(given: World): Promise<number> {
  await using world = given;
  return (await start(world)).seconds;
}

async function measureRoutes(given: World): Promise<Costs> {
  await using world = given;
  const { seconds, operator, proxy } = await start(world);
  await sleep(10_000 + world.size / 5);
  const changes: number[] = [];
  while (changes.length < 20) {
    const color = world.change();
    changes.push(
      await timed(async () => {
        while (!(await world.serves('changing.test', color))) await sleep(1);
      }),
    );
    await sleep(100);
  }
  return { seconds, changeMs: median(changes), operator: memoryOf(operator), proxy: memoryOf(proxy) };
}

/** What the simulated proxies have. Only the first of them keeps it up to date. */
class Table {
  readonly digest = new ViewVersion();
  version = '';
  private readonly hashes = new Map<string, string>();

  set(name: string, hash: string | null): void {
    const former = this.hashes.get(name);
    if (former !== undefined) this.digest.remove(name, former);
    if (hash === null) return void this.hashes.delete(name);
    this.hashes.set(name, hash);
    this.digest.add(name, hash);
  }
}

class Simulated implements AsyncDisposable {
  commits = 0;
  private client!: PushClient;

  /** Resolves with its first acknowledgement. Like a proxy, it tries again if it is turned away. */
  async connect(world: World, table: Table, keepsTable = false): Promise<void> {
    for (;;) {
      const client = (this.client = new PushClient(world.access()));
      const acked = Promise.withResolvers<boolean>();
      client.stream.on('data', () => {
        for (const message of client.messages.splice(0)) {
          if (keepsTable) {
            for (const name of 'removes' in message ? message.removes : []) table.set(name, null);
            const units = 'units' in message ? message.units : 'upserts' in message ? message.upserts : [];
            for (const { name, hash } of units) table.set(name, hash);
          }
          if (message.type !== 'commit') continue;
          if (keepsTable) table.version = message.version;
          client.send({ type: 'ack', version: message.version, rejected: [] });
          this.commits++;
          acked.resolve(true);
        }
      });
      client.hello({ protocol: protocolVersion, version: table.version, digest: table.digest.toString() });
      if (await Promise.race([acked.promise, client.closed])) return;
      await sleep(500 + 1000 * Math.random());
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.client[Symbol.asyncDispose]();
  }
}

async function measureProxies(given: World, count: number): Promise<Figure[]> {
  await using world = given;
  await using run = new AsyncDisposableStack();
  await world.write();
  const { pid } = await world.fleet.startOperator();
  const table = new Table();
  const first = run.use(new Simulated());
  const others = Array.from({ length: count - 1 }, () => run.use(new Simulated()));
  await first.connect(world, table, true);
  await sleep(10_000);
  const cpuOf = async (work: () => Promise<unknown>): Promise<[wallMs: number, cpuMs: number]> => {
    const before = cpuNanos(pid);
    const wall = await timed(work);
    await sleep(500);
    return [wall, (cpuNanos(pid) - before) / 1e6];
  };
  const alone = residentMb(pid);
  const connectAll = () => Promise.all(others.map((one) => one.connect(world, table)));
  await connectAll();
  await sleep(2000);
  const changes: [number, number][] = [];
  while (changes.length < 7) {
    const before = others.map(({ commits }) => commits);
    world.change();
    changes.push(
      await cpuOf(() => until('all have it', () => others.every(({ commits }, n) => commits !== before[n]))),
    );
  }
  const memory = residentMb(pid) - alone;
  const again = await cpuOf(() => Promise.all(others.map((one) => one[Symbol.asyncDispose]())).then(connectAll));
  // A full garbage collection can double a single result.
  const fresh: number[] = [];
  while (fresh.length < 5) fresh.push((await cpuOf(() => run.use(new Simulated()).connect(world, new Table())))[1]);
  const title = `${shown(world.size)} Ingresses, ${shown(count)} proxies`;
  const withCpu = (what: string, [wallMs = 0, cpuMs = 0]: number[]): Figure => ({
    ...noted(`${title}: ${what}`, wallMs, ' ms'),
    detail: `${shown(cpuMs, ' ms')} of the operator's CPU`,
  });
  return [
    withCpu(
      'a change reaches all',
      [0, 1].map((part) => median(changes.map((change) => change[part] ?? 0))),
    ),
    withCpu('all reconnect at once', again),
    noted(`${title}: memory that their sessions add to the operator`, memory, ' MiB'),
    noted(`${title}: the operator's CPU for a proxy that has nothing yet`, median(fresh), ' ms'),
  ];
}
