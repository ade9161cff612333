// A scrape of 10,000 routes that all had requests: how long it takes, and how it affects the latency of traffic. Rounds
// with and without a scrape alternate. One scrape in five seconds is three times the usual rate of Prometheus. The
// gateway may use both cores, as its main thread would in a Pod.

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { Agent, get } from 'node:http';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { measuredOn } from '#test/support/bench-results.ts';
import { manifest, object, route } from '#test/support/fixtures/manifests.ts';
import { startContestant } from './compare/contestant.ts';
import { load } from './compare/load.ts';
import { startOrigin } from './compare/origin.ts';
import { easegress } from './peers/easegress.ts';
import { hostNames, plainTask, type Peer } from './peers/peer.ts';
import { rows } from './compare/rows.ts';

const routes = 10_000;
const roundSeconds = 5;
const bars = { seconds: 1, p99Ratio: 1.1 };

/** The hosts are rules of 20 HTTPServers, so that all of them have metrics within the default `--max-series`. */
const manyRoutes: Peer = {
  name: 'scrape',
  prepare(args) {
    const command = easegress.prepare(args);
    const servers = [...Map.groupBy(hostNames(routes), (_, index) => index % 20)].map(([index, hosts]) => {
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

/** `factor` widens the bars. */
export async function measureScrape(
  dir: string,
  rounds: number,
  factor: number,
): Promise<{ text: string; passed: boolean }> {
  await using origin = await startOrigin(dir);
  await using gateway = await startContestant(manyRoutes, {
    task: plainTask,
    dir,
    upstreamPort: origin.port,
    cores: '0,1',
  });
  const { port, adminPort } = gateway;
  const [base] = rows;
  if (base === undefined) throw new Error('the bench has no rows');
  const target = { row: { ...base, hosts: routes }, port, dir };
  await askEveryRoute(port);
  const page = await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text();
  const shown = page.match(/^easegress_route_request_duration_seconds_count/gm)?.length ?? 0;
  await load(target, 2);

  const stats = { idle: [] as number[], loaded: [] as number[], quiet: [] as number[], scraped: [] as number[] };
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
    stats.idle.push((await scrape(adminPort)).seconds);
    wireBytes = during.bytes;
    failed += quiet.unexpected + quiet.socketErrors + scraped.unexpected + scraped.socketErrors;
  }
  const ratios = stats.scraped.map((p99, round) => p99 / (stats.quiet[round] ?? 0));
  const lines = [
    `${measuredOn()}. ${shown} routes in a page of ${(page.length / 1e6).toFixed(1)} MB, ${(wireBytes / 1e6).toFixed(1)} MB with gzip.`,
    `Medians of ${rounds} rounds (lowest–highest); ${failed} requests failed.`,
    '',
    '| Figure | Value | Bar |',
    '|---|---|---|',
    `| seconds for a scrape, no traffic | ${spread(stats.idle)} | ${bars.seconds} |`,
    `| seconds for a scrape, full load | ${spread(stats.loaded)} | ${bars.seconds} |`,
    `| p99 in ms without a scrape | ${spread(stats.quiet)} | |`,
    `| p99 in ms with a scrape every ${roundSeconds} s | ${spread(stats.scraped)} | |`,
    `| ratio of the two | ${spread(ratios)} | ${bars.p99Ratio} |`,
  ];
  const isFast = Math.max(median(stats.idle), median(stats.loaded)) < bars.seconds * factor;
  return {
    text: lines.join('\n'),
    passed: shown === routes && failed === 0 && isFast && median(ratios) <= bars.p99Ratio * factor,
  };
}

async function askEveryRoute(port: number): Promise<void> {
  const agent = new Agent({ keepAlive: true });
  const hosts = hostNames(routes);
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

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;
}

function spread(values: readonly number[]): string {
  return `${median(values).toFixed(2)} (${Math.min(...values).toFixed(2)}–${Math.max(...values).toFixed(2)})`;
}
