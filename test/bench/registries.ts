// 2,000 services with 5 instances each in a real etcd, and a pool for each of them: the initial sync, the memory of the
// operator, and the time from a change in etcd until a proxy serves it. Both processes run the bundle, as users do.

import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ask, get } from '#test/support/clients/answers.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { type EtcdServer, startEtcd } from '#test/support/servers/registries/etcd-server.ts';
import { residentMb, startPinned } from './processes.ts';
import { cli } from '#test/support/command.ts';
import { atMost, type Figure } from './figures.ts';

const services = Array.from({ length: 2000 }, (_, n) => `s${n}`);
const instances = 5;
/** An idle operator frees the garbage of a large change within this time. */
const restMs = 7000;

export async function measureRegistries(dir: string): Promise<Figure[]> {
  await using etcd = await startEtcd();
  await using origins = new AsyncDisposableStack();
  const ports: number[] = [];
  while (ports.length < instances) ports.push(origins.use(await startEchoUpstream('first')).port);
  await using second = await startEchoUpstream('second');
  await fill(etcd, ports);
  const [port, push, admin] = [await reservePort(), await reservePort(), await reservePort()];
  const [files, state] = [path.join(dir, 'registry-files'), path.join(dir, 'registry-state')];
  mkdirSync(files);
  const pools = services.map((name) =>
    pipeline(name, [{ name: 'proxy', kind: 'Proxy', pools: [{ serviceRegistry: 'etcd', serviceName: name }] }]),
  );
  const rules = Array.from({ length: services.length / 100 }, (_, n) => ({
    paths: services.slice(n * 100, n * 100 + 100).map((name) => route(`/${name}/`, name)),
  }));
  writeFileSync(path.join(files, 'pools.yaml'), manifest(server('web', port, [], { rules }), ...pools));
  const start = (flags: readonly string[], at: number) =>
    startPinned([process.execPath, cli, ...flags], '0-1023', at, path.join(dir, 'registries.log'));
  const own = [`--files=${files}`, `--state-dir=${state}`, `--listen=127.0.0.1:${push}`, `--admin=127.0.0.1:${admin}`];
  await using operator = await start(['operator', ...own], push);
  const trust = [`--operator=127.0.0.1:${push}`, `--ca-file=${state}/ca.pem`, `--token-file=${state}/token`];
  await using _proxy = await start(['proxy', ...trust, '--admin=127.0.0.1:0', '--threads=1', '--grace=0s'], port);
  await sleep(restMs);

  const answers = async (service: string, name: string): Promise<boolean> =>
    (await ask(port, get(`/${service}/`))).body.includes(`"${name}"`);
  const spec = { type: 'etcd', endpoints: [`127.0.0.1:${etcd.ports[0]}`] };
  writeFileSync(path.join(files, 'etcd.yaml'), manifest(object('ServiceRegistry', 'etcd', spec)));
  const syncMs = await timeUntil(async () => (await answers('s0', 'first')) && answers('s999', 'first'));
  for (const name of services) if (!(await answers(name, 'first'))) throw new Error(`${name} has no instances`);
  let changeMs = 0;
  for (const name of services.slice(0, 10)) {
    const written = etcd.put(name, { id: '1', address: '127.0.0.1', port: second.port });
    changeMs = Math.max(changeMs, await timeUntil(() => written.then(() => answers(name, 'second'))));
  }
  await sleep(restMs);
  return [
    atMost('2,000 services of five instances in etcd: first sync', { guard: 7900 }, syncMs, ' ms'),
    atMost('one change, the slowest of ten', 1000, changeMs, ' ms'),
    atMost('the operator at rest, with 2,000 pipelines', 150, residentMb(operator.pid), ' MB'),
  ];
}

async function fill(etcd: EtcdServer, ports: readonly number[]): Promise<void> {
  for (let from = 0; from < services.length; from += 20) {
    const success = services.slice(from, from + 20).flatMap((name) =>
      ports.map((port, id) => {
        const value = JSON.stringify({ serviceName: name, instanceID: `${id}`, address: '127.0.0.1', port });
        return { requestPut: { key: btoa(`/services/${name}/${id}`), value: btoa(value) } };
      }),
    );
    const url = `http://127.0.0.1:${etcd.ports[0]}/v3/kv/txn`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify({ success }) });
    const text = await response.text();
    if (!response.ok) throw new Error(`etcd: ${text}`);
  }
}

async function timeUntil(holds: () => Promise<boolean>): Promise<number> {
  const begun = performance.now();
  while (!(await holds())) {
    if (performance.now() - begun > 60_000) throw new Error('the instances have not reached the proxy within a minute');
    await sleep(5);
  }
  return performance.now() - begun;
}
