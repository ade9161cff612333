// How long one change takes from the file to the first new response, and what is pushed for it, through a real operator and proxy.

import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { reservePort } from '#test/support/ports.ts';
import { startTcpRelay } from '#test/support/servers/relay.ts';
import { until } from '#test/support/until.ts';
import { atMost, type Figure, median, noted, type Settings, shown } from '../figures.ts';
import { objects, paths, type World } from './worlds.ts';

interface PropagationStats {
  readonly p50Ms: number;
  readonly bytes: number;
}

export async function measurePropagation({ short }: Settings): Promise<Figure[]> {
  const [size, changes] = short ? [2000, 20] : [10_000, 50];
  const hosts = await measure(objects(size), changes);
  const oneHost = await measure(paths(size), changes);
  const ratio = noted(
    `one change in a host with ${shown(size)} paths ÷ among as many hosts`,
    oneHost.p50Ms / hosts.p50Ms,
  );
  return [
    atMost(`one changed file among ${shown(size)} hosts is served after, p50`, 100, hosts.p50Ms, ' ms'),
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
    await fleet.startOperator();
    await using relay = await startTcpRelay(fleet.operatorPort);
    await fleet.startProxy(1, relay.port);
    await using client = await openClient(port);
    await until(
      'the last route answers',
      async () => (await client.ask(world.address(world.routes - 1))) === 'red',
      120,
    );
    await sleep(3000);

    const before = relay.received;
    const latencies: number[] = [];
    for (let n = 0; n < changes; n++) {
      latencies.push(await change(world, fleet.manifests, port, { n, client }));
      await sleep(60);
    }
    const bytes = (relay.received - before) / changes;
    return { p50Ms: median(latencies), bytes };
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
