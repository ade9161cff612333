// A scrape of 10,000 routes that all had requests: how long it takes, and how it affects the latency of traffic. Rounds
// with and without a scrape alternate. One scrape in five seconds is three times the usual rate of Prometheus. The
// gateway may use both cores, as its main thread would in a Pod.

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { Agent, get } from 'node:http';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { manifest, object, route } from '#test/support/fixtures/manifests.ts';
import { startContestant } from './compare/contestant.ts';
import { load } from './compare/load.ts';
import { startOrigin } from './compare/origin.ts';
import { easegress } from './peers/easegress.ts';
import { plainTask, type Peer } from './peers/peer.ts';
import { baseRow } from './compare/rows.ts';
import { atMost, type Figure, median, ratioOf, type Settings, shown } from './figures.ts';

const routes = 10_000;
const roundSeconds = 5;
/** The p99 of a saturated gateway differs severalfold between rounds, so a short run needs all these rounds too. */
const rounds = 9;

const hostNames = Array.from({ length: routes }, (_, index) => `h${index}.test`);

/** The hosts are rules of 20 HTTPServers, so that all of them have metrics within the default `--max-series`. */
const manyRoutes: Peer = {
  name: 'scrape',
  prepare(args) {
    const command = easegress.prepare(args);
    const servers = [...Map.groupBy(hostNames, (_, index) => index % 20)].map(([index, hosts]) => {
      const rules = hosts.map((host) => ({ host, paths: [route('/', 'origin')] }));
      return object('HTTPServer', `s${index}`, {
        address: '127.0.0.1',
        port: args.port,
        keepAliveTimeout: '60s',
        rules,
      });
    });
    writeFileSync(path.join(args.dir, 'manifests', 'route-0.yaml'), manifest(...servers));
    return command;
  },
};

export async function measureScrape({ dir }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  await using gateway = await startContestant(manyRoutes, {
    task: plainTask,
    dir,
    upstreamPort: origin.port,
    cores: '0,1',
  });
  const { port, adminPort } = gateway;
  const target = { row: baseRow, hosts: hostNames, port, dir };
  await askEveryRoute(port);
  const page = await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text();
  const listed = page.match(/^easegress_route_request_duration_seconds_count/gm)?.length ?? 0;
  await load(target, 2);

  const stats = { loaded: [] as number[], quiet: [] as number[], scraped: [] as number[] };
  let wireBytes = 0;
  let failed = 0;
  for (let round = 0; round < rounds; round++) {
    const quiet = await load(target, roundSeconds);
    const [scraped, during] = await Promise.all([
      load(target, roundSeconds),
      sleep(1000).then(() => scrape(adminPort)),
    ]);
    stats.quiet.push(quiet.p99Ms);
    stats.scraped.push(scraped.p99Ms);
    stats.loaded.push(during.seconds);
    wireBytes = during.bytes;
    failed += quiet.unexpected + quiet.socketErrors + scraped.unexpected + scraped.socketErrors;
  }
  if (listed !== routes || failed > 0) throw new Error(`${listed} routes have metrics, and ${failed} requests failed`);
  const detail = `${shown(page.length / 1e6, ' MB')}, ${shown(wireBytes / 1e6, ' MB')} with gzip`;
  return [
    { ...atMost('a scrape of 10,000 routes under full load', 1, median(stats.loaded), ' s'), detail },
    ratioOf('p99 with a scrape every 5 s ÷ without', { guard: 1.5 }, stats.scraped, stats.quiet),
  ];
}

async function askEveryRoute(port: number): Promise<void> {
  const agent = new Agent({ keepAlive: true });
  const hosts = [...hostNames];
  const work = async (): Promise<void> => {
    for (let host = hosts.pop(); host !== undefined; host = hosts.pop()) {
      const options = { agent, port, host: '127.0.0.1', headers: { host } };
      await new Promise((resolve, reject) =>
        get(options, (got) => got.resume().on('end', resolve)).on('error', reject),
      );
    }
  };
  await Promise.all(Array.from({ length: 16 }, work));
  agent.destroy();
}

/** Sends the headers of Prometheus. The page is not decompressed, since Prometheus would do that on another machine. */
async function scrape(port: number): Promise<{ seconds: number; bytes: number }> {
  const headers = ['-H', 'Accept: application/openmetrics-text;version=1.0.0', '-H', 'Accept-Encoding: gzip'];
  const output = ['-sSf', '-o', '/dev/null', '-w', '%{time_total} %{size_download}'];
  const { stdout } = await promisify(execFile)('curl', [...headers, ...output, `http://127.0.0.1:${port}/metrics`]);
  const [seconds = Number.NaN, bytes = 0] = stdout.split(' ').map(Number);
  return { seconds, bytes };
}
