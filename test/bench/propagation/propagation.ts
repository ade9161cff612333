// How long one change takes from the file to the first new response, and what it costs, through a real operator and proxy.

import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Fleet, until, type Member } from '#test/support/gateway/fleet.ts';
import { reservePort } from '#test/support/ports.ts';
import { atMost, type Figure, median, noted, type Settings, shown } from '../figures.ts';
import { cpuNanos } from '../processes.ts';
import { startRelay } from './relay.ts';
import { objects, paths, type World } from './worlds.ts';

interface PropagationStats {
  readonly p50Ms: number;
  readonly cpuMs: number;
  readonly bytes: number;
  readonly steadyP50Ms: number;
}

export async function measurePropagation({ short }: Settings): Promise<Figure[]> {
  const [size, changes] = short ? [2000, 20] : [10_000, 50];
  const few = await measure(objects(100), changes);
  const hosts = await measure(objects(size), changes);
  const oneHost = await measure(paths(size), changes);
  const ratio = atMost(
    `one change in a host with ${shown(size)} paths ÷ among as many hosts`,
    1.5,
    oneHost.p50Ms / hosts.p50Ms,
  );
  return [
    atMost(`one changed file among ${shown(size)} hosts is served after, p50`, 100, hosts.p50Ms, ' ms'),
    noted('the same at 50 changes a second', hosts.steadyP50Ms, ' ms'),
    atMost('its CPU ÷ that among 100 hosts', 3, hosts.cpuMs / few.cpuMs),
    atMost('what is pushed for it', 64, hosts.bytes / 1024, ' KiB'),
    { ...ratio, detail: `${shown(oneHost.p50Ms, ' ms')}; ${shown(oneHost.bytes / 1024, ' KiB')} pushed` },
  ];
}

async function measure(world: World, changes: number): Promise<PropagationStats> {
  const dir = mkdtempSync(path.join(tmpdir(), 'propagation-'));
  try {
    await using fleet = new Fleet({ dir, threads: 1, core: null });
    const port = await reservePort();
    world.create(fleet.manifests, port);
    const operator = await fleet.startOperator();
    await using relay = await startRelay(fleet.operatorPort);
    const proxy = await fleet.startProxy(1, relay.port);
    await using client = await openClient(port);
    await until(
      'the last route answers',
      async () => (await client.ask(world.address(world.routes - 1))) === 'red',
      120,
    );
    await sleep(3000);

    const idle = await cpuOver([operator, proxy], () => sleep(2000));
    const before = relay.counts.down;
    const latencies: number[] = [];
    const busy = await cpuOver([operator, proxy], async () => {
      for (let n = 0; n < changes; n++) {
        latencies.push(await change(world, fleet.manifests, port, { n, client }));
        await sleep(60);
      }
    });
    const bytes = (relay.counts.down - before) / changes;
    const steady = await steadily(world, fleet.manifests, port, client);
    return {
      p50Ms: median(latencies),
      // Subtracts what the processes use when nothing changes, which includes timers and the polling by this bench.
      cpuMs: Math.max(0, busy.cpuMs - idle.cpuMs * (busy.wallMs / idle.wallMs)) / changes,
      bytes,
      steadyP50Ms: median(steady),
    };
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** One change at a time: from the rename of the file to the first new response, in milliseconds. */
async function change(
  world: World,
  folder: string,
  port: number,
  { n, client }: { n: number; client: Client },
): Promise<number> {
  const i = (n * 7919 + 13) % world.routes;
  const color = n % 2 === 0 ? 'blue' : 'red';
  const old = await client.ask(world.address(i));
  const wanted = old === color ? (color === 'blue' ? 'red' : 'blue') : color;
  world.change(folder, port, i, wanted);
  const began = performance.now();
  await untilAnswer(client, world.address(i), wanted);
  return performance.now() - began;
}

/** 50 changes a second for four seconds; the lag of every tenth is measured. */
async function steadily(world: World, folder: string, port: number, client: Client): Promise<number[]> {
  const latencies: number[] = [];
  let next = performance.now();
  for (let n = 0; n < 200; n++) {
    const i = (n * 104_729 + 7) % world.routes;
    const wanted = (await client.ask(world.address(i))) === 'red' ? 'blue' : 'red';
    world.change(folder, port, i, wanted);
    if (n % 10 === 0) {
      const began = performance.now();
      await untilAnswer(client, world.address(i), wanted);
      latencies.push(performance.now() - began);
    }
    next += 20;
    await sleep(Math.max(0, next - performance.now()));
  }
  return latencies;
}

async function untilAnswer(client: Client, address: { host: string; path: string }, wanted: string): Promise<void> {
  const end = performance.now() + 30_000;
  while ((await client.ask(address)) !== wanted) {
    if (performance.now() > end)
      throw new Error(`${address.host}${address.path} did not change to ${wanted} within 30 s`);
    await sleep(1);
  }
}

interface Client extends AsyncDisposable {
  ask(address: { host: string; path: string }): Promise<string>;
}

/** One keep-alive connection. Responses are small, so a head and its body arrive in one or two chunks. */
async function openClient(port: number): Promise<Client> {
  let waiting: ((body: string) => void) | null = null;
  let text = '';
  let socket: Socket | null = null;
  const open = async (): Promise<Socket> => {
    await until(
      'the listener accepts',
      () =>
        new Promise<boolean>((resolve) => {
          const attempt = connect(port, '127.0.0.1');
          attempt.once('error', () => resolve(false));
          attempt.once('connect', () => {
            socket = attempt;
            resolve(true);
          });
        }),
      120,
    );
    if (socket === null) throw new Error('no connection');
    socket.on('data', (data) => {
      text += data.toString('latin1');
      const head = text.indexOf('\r\n\r\n');
      const length = Number(/content-length: (\d+)/i.exec(text)?.[1] ?? 0);
      if (head === -1 || text.length < head + 4 + length) return;
      const body = text.slice(head + 4);
      text = '';
      waiting?.(body);
    });
    socket.on('close', () => {
      socket = null;
      text = '';
      waiting?.('');
    });
    socket.on('error', () => undefined);
    return socket;
  };
  return {
    async ask({ host, path: target }) {
      const current = socket ?? (await open());
      return new Promise((resolve) => {
        waiting = resolve;
        current.write(`GET ${target} HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
      });
    },
    async [Symbol.asyncDispose]() {
      socket?.destroy();
    },
  };
}

async function cpuOver(
  members: readonly Member[],
  work: () => Promise<unknown>,
): Promise<{ cpuMs: number; wallMs: number }> {
  const begin = performance.now();
  const before = members.reduce((sum, member) => sum + cpuNanos(member.pid), 0);
  await work();
  const after = members.reduce((sum, member) => sum + cpuNanos(member.pid), 0);
  return { cpuMs: (after - before) / 1e6, wallMs: performance.now() - begin };
}
