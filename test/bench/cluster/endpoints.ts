// Measures how long requests still reach an endpoint that is removed from its slice. Also runs a rolling update of a
// backend of ten Pods under GET and POST with bodies, over keep-alive and new connections. Like a Deployment, it
// replaces one Pod at a time, with a preStop of five seconds and without one.

import { setTimeout as sleep } from 'node:timers/promises';
import { get, KeptConnection, post } from '#test/support/clients/answers.ts';
import { Gateway, type Bench } from './gateway.ts';
import { Pod } from './pods.ts';
import { atMost, exactly, quantile, type Figure } from '../figures.ts';
import { ready, terminating, type World } from './world.ts';

const name = 'rolling';
const host = 'rolling.bench.test';
const podCount = 10;
/** Differs from the port of the server that responds for all other addresses. */
const podPort = 8090;

export async function endpoints(bench: Bench): Promise<Figure[]> {
  const { world, short } = bench;
  await world.grow(1000);
  await using gateway = await Gateway.create(bench);
  await gateway.start();
  const backend = { namespace: `${world.prefix}-0`, name };
  const addresses = Array.from({ length: 2 }, (_, i) => `10.77.98.${i + 1}`);
  await using _both = await startBoth(addresses);
  await world.createBackend(backend.namespace, name, addresses, podPort);
  await world.createIngress(backend.namespace, name, host);
  await using _made = { [Symbol.asyncDispose]: () => world.remove(backend) };
  await answering(gateway.port);
  const delays: number[] = [];
  for (let n = 0; n < (short ? 30 : 100); n++) delays.push(await outOfRotation(world, backend, { gateway, addresses }));
  const seconds = short ? [1] : [5];
  const gentle = await rolling(world, backend, { gateway, preStopMs: (seconds[0] ?? 5) * 1000 });
  const rough = await rolling(world, backend, { gateway, preStopMs: 0 });
  const title = 'rolling update of 10 Pods';
  return [
    atMost('an endpoint is out of rotation after, p50', 50, quantile(delays, 0.5), ' ms'),
    exactly(`${title}, preStop of ${seconds[0]} s: requests that failed`, 0, gentle.gets.failed + gentle.posts.failed),
    {
      ...exactly(`${title}, ended at SIGTERM: GET that failed`, 0, rough.gets.failed),
      detail: `POST: ${rough.posts.failed} of ${rough.posts.sent}`,
    },
  ];
}

async function startBoth(addresses: readonly string[]): Promise<AsyncDisposable> {
  const stack = new AsyncDisposableStack();
  for (const address of addresses) stack.use(await Pod.start(address, podPort));
  return stack;
}

interface Backend {
  readonly namespace: string;
  readonly name: string;
}

async function answering(port: number): Promise<void> {
  await using connection = new KeptConnection(port);
  while ((await connection.ask(get('/', host))).status !== 200) await sleep(20);
}

/** Milliseconds from the API server's response to the last request that reached the removed endpoint. */
async function outOfRotation(
  world: World,
  backend: Backend,
  { gateway, addresses }: { readonly gateway: Gateway; readonly addresses: readonly string[] },
): Promise<number> {
  const [gone = '', stays = ''] = addresses;
  await world.setEndpoints(backend, addresses.map(ready));
  await using connection = new KeptConnection(gateway.port);
  const where = async (): Promise<string> => (await connection.ask(get('/', host))).body.split(' ')[0] ?? '';
  while ((await where()) !== gone) await sleep(1);
  await world.setEndpoints(backend, [ready(stays)]);
  const began = performance.now();
  let last = 0;
  // With two alternating endpoints, ten responses in a row from one show that the other is out.
  for (let alone = 0; alone < 10;) {
    if ((await where()) === gone) {
      last = performance.now() - began;
      alone = 0;
    } else {
      alone++;
    }
    await sleep(1);
  }
  return last;
}

interface Count {
  sent: number;
  failed: number;
}

interface Load {
  readonly gets: Count;
  readonly posts: Count;
  readonly faults: string[];
  over: boolean;
}

async function rolling(
  world: World,
  backend: Backend,
  { gateway, preStopMs }: { readonly gateway: Gateway; readonly preStopMs: number },
): Promise<Load> {
  await using stack = new AsyncDisposableStack();
  const start = async (address: string): Promise<Pod> => stack.use(await Pod.start(address, podPort));
  const block = preStopMs === 0 ? 96 : 97;
  let pods = await Promise.all(Array.from({ length: podCount }, (_, i) => start(`10.77.${block}.${i + 1}`)));
  await world.setEndpoints(
    backend,
    pods.map(({ address }) => ready(address)),
  );
  await sleep(1000);
  const load: Load = { gets: { sent: 0, failed: 0 }, posts: { sent: 0, failed: 0 }, faults: [], over: false };
  const clients = Promise.all(
    ['get', 'post', 'get', 'post'].map((kind, i) => ask(gateway.port, load, { kind, kept: i < 2 })),
  );
  const ending: Promise<void>[] = [];
  for (let i = 0; i < podCount; i++) {
    const [old, ...others] = pods;
    if (old === undefined) break;
    const fresh = await start(`10.77.${block}.${i + 101}`);
    pods = [...others, fresh];
    // The slice shows `terminating` as soon as the kubelet starts to stop the Pod.
    await world.setEndpoints(backend, [...pods.map(({ address }) => ready(address)), terminating(old.address)]);
    ending.push(sleep(preStopMs).then(() => old.terminate()));
    await sleep(300);
  }
  await Promise.all(ending);
  await world.setEndpoints(
    backend,
    pods.map(({ address }) => ready(address)),
  );
  await sleep(500);
  load.over = true;
  await clients;
  return load;
}

/** Sends one request after another, on a keep-alive connection or on a new connection each time. */
async function ask(port: number, load: Load, { kind, kept }: { kind: string; kept: boolean }): Promise<void> {
  const count = kind === 'get' ? load.gets : load.posts;
  const body = 'x'.repeat(2000);
  const request = kind === 'get' ? get('/', host) : post('/', body).replace('Host: a.test', `Host: ${host}`);
  const wanted = kind === 'get' ? ' 0' : ` ${body.length}`;
  let connection: KeptConnection | null = null;
  while (!load.over) {
    connection ??= new KeptConnection(port);
    count.sent++;
    const answer = await connection.ask(request).catch((error: unknown) => String(error));
    const right = typeof answer !== 'string' && answer.status === 200 && answer.body.endsWith(wanted);
    if (!right) {
      count.failed++;
      load.faults.push(
        `${kind}: ${typeof answer === 'string' ? answer : `${answer.status} ${answer.body}`}`.slice(0, 120),
      );
    }
    if (!right || !kept) {
      await connection[Symbol.asyncDispose]();
      connection = null;
    }
    await sleep(2);
  }
  await connection?.[Symbol.asyncDispose]();
}
