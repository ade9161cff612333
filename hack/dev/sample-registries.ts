// `npm run sample:registries`: a real etcd and a real Consul with one server each, and `npm start` over
// config/registry-sample.

import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { onShutdown } from '#proxy/common/process/shutdown.ts';
import { accepts } from '#test/bench/processes.ts';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';
import { start, StartFault } from './start.ts';

export const sampleFile = join(import.meta.dirname, '../../config/registry-sample/orders.yaml');

/** The ports that the sample uses. */
export const samplePorts = { etcd: 12_379, consul: 18_500 } as const;

interface Ports {
  readonly etcd: number;
  readonly consul: number;
  /** The ports of the servers that etcd and Consul list. */
  readonly servers: readonly [number, number];
}

if (import.meta.main) {
  using shutdown = onShutdown(() => process.exit(1));
  try {
    await using _registries = await startSampleRegistries({ ...samplePorts, servers: [9001, 9002] });
    const agent = `http://127.0.0.1:${samplePorts.consul}/v1/agent/service`;
    console.log(`etcd lists echo-1, and Consul lists echo-2. To add echo-3 to the pool, and to remove echo-2:

  curl -X PUT ${agent}/register -d '{"ID": "echo-3", "Name": "orders", "Address": "127.0.0.1", "Port": 9003}'
  curl -X PUT ${agent}/deregister/echo-2
`);
    await start({ files: sampleFile, echoPorts: [9001, 9002, 9003], print: console.log }, shutdown.signal);
  } catch (error) {
    console.error(error instanceof StartFault ? error.message : error);
    process.exitCode = 1;
  }
}

export async function startSampleRegistries({ etcd, consul, servers }: Ports): Promise<AsyncDisposable> {
  for (const port of [etcd, consul]) {
    if (await accepts(port)) throw new StartFault(`port ${port} is in use; stop the process that uses it`);
  }
  await using run = new AsyncDisposableStack();
  const dir = await mkdtemp(join(tmpdir(), 'easegress-registries-'));
  run.defer(() => rm(dir, { recursive: true, force: true }));
  const [url, peer] = [`http://127.0.0.1:${etcd}`, `http://127.0.0.1:${await reservePort()}`];
  const etcdFlags = [
    [`--data-dir=${dir}/etcd`, `--listen-client-urls=${url}`, `--advertise-client-urls=${url}`],
    [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`, `--initial-cluster=default=${peer}`],
  ].flat();
  const consulFlags = [
    ['agent', '-dev', '-bind=127.0.0.1', '-hcl=disable_update_check = true', `-http-port=${consul}`, '-dns-port=-1'],
    [
      '-grpc-port=-1',
      '-serf-wan-port=-1',
      `-serf-lan-port=${await reservePort()}`,
      `-server-port=${await reservePort()}`,
    ],
  ].flat();
  const value = JSON.stringify({ serviceName: 'orders', instanceID: 'echo-1', address: '127.0.0.1', port: servers[0] });
  const ofEtcd = run.use(new Program('etcd', installed('etcd'), etcdFlags, dir));
  const ofConsul = run.use(new Program('consul', installed('consul'), consulFlags, dir));
  await send(ofEtcd, 'POST', `${url}/v3/kv/put`, { key: btoa('/services/orders/echo-1'), value: btoa(value) });
  const service = { ID: 'echo-2', Name: 'orders', Address: '127.0.0.1', Port: servers[1] };
  await send(ofConsul, 'PUT', `http://127.0.0.1:${consul}/v1/agent/service/register`, service);
  return run.move();
}

function installed(name: string): string {
  const script = join(import.meta.dirname, '../install/test-servers', `${name}.sh`);
  try {
    return execFileSync('bash', [script], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim();
  } catch {
    throw new StartFault(`${name} could not be installed; see the message above`);
  }
}

/** Repeats the request until the program has started. */
async function send(program: Program, method: string, url: string, body: object): Promise<void> {
  for (let tries = 0; tries < 600; tries++) {
    await program.check();
    const response = await fetch(url, { method, body: JSON.stringify(body) }).catch(() => null);
    await response?.arrayBuffer();
    if (response?.ok === true) return;
    await sleep(100);
  }
  throw new StartFault(`${program.name} has not started within a minute`);
}
