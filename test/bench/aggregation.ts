// The row `aggregation`: the CPU for a request that calls three APIs, and filters and merges their JSON, beside a plain Go
// program. Both have core 1, and the load and nginx have core 0.

import { deepStrictEqual } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { cli } from '#test/support/command.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { type Figure, median, ratioOf, type Settings, shown } from './figures.ts';
import { cpuPerRequest, startPinned } from './processes.ts';

const apis = ['users', 'orders', 'news'];

/** `kilobytes` is the size of the three responses together. `requests` take about a second. */
const sizes = [
  { kilobytes: 2, requests: 6000 },
  { kilobytes: 25, requests: 2000 },
  { kilobytes: 250, requests: 300 },
];

function listOf(api: string, bytes: number): string {
  const items: string[] = [];
  for (let [id, length] = [1, 0]; length < bytes; id++) {
    const item = JSON.stringify({
      id,
      name: `Café ${api} ${id}`,
      price: (id * 137) / 100,
      inStock: id % 3 > 0,
      tags: ['new', `shelf-${id % 7}`],
      seller: { id: id % 50, city: 'Lisbon', rating: 4.5 },
      description: `Item ${id} is made of "oak" and steel, and is sent within two working days.`,
    });
    items.push(item);
    length += item.length;
  }
  return `{"items":[${items.join(',')}]}`;
}

function aggregating(originPort: number) {
  const branches = apis.map((api) => [
    { filter: `path-${api}`, namespace: api },
    { filter: 'origin', alias: api, namespace: api },
  ]);
  const parts = apis.map((api) => ({
    namespace: api,
    key: api,
    unwrap: 'items',
    pick: ['id', 'name', 'price', 'tags'],
  }));
  const filters = [
    ...apis.map((api) => ({ name: `path-${api}`, kind: 'RequestAdaptor', path: { addPrefix: `/${api}` } })),
    { name: 'origin', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${originPort}` }] }] },
    { name: 'join', kind: 'JSONMerger', parts },
  ];
  return pipeline('page', filters, { flow: [{ parallel: { branches } }, { filter: 'join' }] });
}

export async function measureAggregation({ dir, rounds, seconds }: Settings): Promise<Figure[]> {
  const [port, goPort, originPort] = [await reservePort(), await reservePort(), await reservePort()];
  for (const api of apis) {
    mkdirSync(path.join(dir, api));
    for (const { kilobytes } of sizes)
      writeFileSync(path.join(dir, api, String(kilobytes)), listOf(api, (kilobytes * 1000) / apis.length));
  }
  const [objects, configuration, errors] = [`${dir}/page.yaml`, `${dir}/origin.conf`, `${dir}/stderr`];
  const site = `default_type application/json; server { listen 127.0.0.1:${originPort}; root ${dir}; }`;
  writeFileSync(
    configuration,
    `daemon off; master_process off; pid ${dir}/origin.pid; events {} http { access_log off; keepalive_requests 100000000; ${site} }`,
  );
  writeFileSync(objects, manifest(server('web', port, [route('/', 'page')]), aggregating(originPort)));
  const folders = ['../../hack/cluster/go-program.sh', 'peers/go-aggregator'].map((to) =>
    path.join(import.meta.dirname, to),
  );
  const program = execFileSync('bash', folders, { encoding: 'utf8' }).trim();
  const flags = ['--threads=1', '--admin=127.0.0.1:0', '--debug-port=0', '--access-log=off'];

  await using _origin = await startPinned(['nginx', '-e', 'stderr', '-c', configuration], '0', originPort, errors);
  await using gateway = await startPinned([process.execPath, cli, 'run', '-f', objects, ...flags], '1', port, errors);
  await using go = await startPinned(
    [program, `127.0.0.1:${goPort}`, `http://127.0.0.1:${originPort}`],
    '1',
    goPort,
    errors,
  );

  const figures: Figure[] = [];
  for (const { kilobytes, requests } of sizes) {
    const [ownUrl, goUrl] = [`http://127.0.0.1:${port}/${kilobytes}`, `http://127.0.0.1:${goPort}/${kilobytes}`];
    deepStrictEqual(await (await fetch(ownUrl)).json(), await (await fetch(goUrl)).json());
    const [own, peer]: [number[], number[]] = [[], []];
    // Round -1 warms up.
    for (let round = -1; round < rounds; round++) {
      const load = { requests: requests * seconds };
      const costs = [await cpuPerRequest(gateway.pid, ownUrl, load), await cpuPerRequest(go.pid, goUrl, load)] as const;
      if (round < 0) continue;
      own.push(costs[0]);
      peer.push(costs[1]);
    }
    const detail = `${shown(median(own), ' µs')} ÷ ${shown(median(peer), ' µs')}`;
    figures.push({ ...ratioOf(`three APIs, ${kilobytes} KB of JSON: CPU ÷ Go`, 0.5, own, peer), detail });
  }
  return figures;
}
