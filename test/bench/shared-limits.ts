// Rate limits over three proxy processes: how accurately a limit of 1,000 a second is enforced, and the memory of
// 10,000 clients.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, get } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RateLimit } from '#proxy/limits/rate/rate-limit.ts';
import { debugPage, Fleet, type Member } from '#test/support/gateway/fleet.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { atMost, type Figure, report } from './figures.ts';

const port = await reservePort(3);
const agent = new Agent({ keepAlive: true, maxSockets: 32 });
const windowMs = 10_000;
const nodeFlags = ['--expose-gc'];
const even = [600, 600, 600];

function objects(): string {
  const perClient = { limitBy: { header: 'X-Key' }, limitForPeriod: 10, limitRefreshPeriod: '1h' };
  const policies = [
    { name: 'route', scope: 'fleet', limitForPeriod: 1000, limitRefreshPeriod: '1s' },
    { name: 'fleet', scope: 'fleet', ...perClient },
  ];
  const urls = policies.map(({ name }) => ({ url: { exact: `/${name}` }, policyRef: name }));
  const filters = [
    { name: 'limit', kind: 'RateLimiter', policies, urls },
    { name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200 }] },
  ];
  return manifest(server('web', port, [route('/', 'limited')]), pipeline('limited', filters));
}

/** The status, or 0 if the proxy is gone. */
function ask(proxy: number, target: string, key = ''): Promise<number> {
  const options = { host: '127.0.0.1', port: port + proxy * portStep, path: target, agent, headers: { 'X-Key': key } };
  return new Promise((resolve) => {
    get(options, (response) => resolve(response.resume().statusCode ?? 0)).on('error', () => resolve(0));
  });
}

/** Sends at fixed rates, whatever the responses are. */
class Load implements Disposable {
  /** Requests per second to each proxy. */
  rates = even;
  private readonly admitted: number[] = [];
  private readonly timer = setInterval(() => this.tick(), 5);
  private last = performance.now();

  /** Checks every 10 s window that overlaps with `act` or the 10 s after it. */
  async measure(what: string, act: () => unknown): Promise<Figure> {
    const from = performance.now() - windowMs;
    await act();
    const to = performance.now();
    await sleep(windowMs);
    const rates: number[] = [];
    for (let start = from; start <= to; start += 100) {
      rates.push(this.admitted.reduce((sum, at) => sum + Number(at >= start && at < start + windowMs), 0) / 10);
    }
    const error = Math.max(...rates.map((rate) => Math.abs(rate - 1000))) / 10;
    return atMost(`error of a limit over three proxies: ${what}`, 5, error, ' %');
  }

  [Symbol.dispose](): void {
    clearInterval(this.timer);
  }

  private tick(): void {
    const now = performance.now();
    for (const [proxy, rate] of this.rates.entries()) {
      for (let due = Math.floor((now * rate) / 1000) - Math.floor((this.last * rate) / 1000); due > 0; due--) {
        void ask(proxy, '/route').then((status) => status === 200 && this.admitted.push(performance.now()));
      }
    }
    this.last = now;
  }
}

async function accuracy(fleet: Fleet, operator: Member, third: Member): Promise<Figure[]> {
  using load = new Load();
  await sleep(windowMs + 2000);
  return [
    await load.measure('one proxy is killed and starts again', async () => {
      load.rates = [900, 900, 0];
      await fleet.stop(third, 'SIGKILL');
      await fleet.startProxy(3);
      load.rates = even;
    }),
    await load.measure('the load shifts to 1,400, 300 and 100', () => (load.rates = [1400, 300, 100])),
    await load.measure('the operator is killed', () => fleet.stop(operator, 'SIGKILL')),
  ];
}

/** Compared with the same number of requests from a single client. */
async function memory(proxy: Member, scope: string): Promise<Figure> {
  const after = async (clients: number): Promise<number> => {
    for (let first = 0; first < 10_000; first += 20) {
      await Promise.all(Array.from({ length: 20 }, (_, n) => ask(0, `/${scope}`, `${(first + n) % clients}`)));
    }
    return (await debugPage<{ heapUsed: number }>(proxy, 'memory')).heapUsed;
  };
  const before = await after(1);
  const heap = Math.max(0, (await after(10_000)) - before) / 1e6;
  const tables = tableBytes(scope) / 1e6;
  return atMost(`memory of 10,000 clients, \`scope: ${scope}\``, 10, tables + heap, ' MB');
}

/** The pages of shared memory that 10,000 clients write to; the others are never resident. */
function tableBytes(scope: string): number {
  const pageWords = 1024;
  const { now, timer, shared, blocks } = new TestDeps();
  const settings = { name: scope, timeout: 0, period: 3_600_000, perCycle: 10, per: 'key', fleet: scope === 'fleet' };
  const limit = new RateLimit(settings, scope, { now, timer, sharedByAll: shared, count() {} });
  for (let client = 0; client < 10_000; client++) limit.take(`${client}`, now());
  let pages = 0;
  for (const block of blocks.values()) {
    for (let at = 0; at < block.length; at += pageWords) if (block.subarray(at, at + pageWords).some(Boolean)) pages++;
  }
  return pages * pageWords * Int32Array.BYTES_PER_ELEMENT;
}

const dir = mkdtempSync(path.join(tmpdir(), 'shared-limits-'));
try {
  await using fleet = new Fleet({ dir, threads: 1, core: null, nodeFlags });
  writeFileSync(path.join(fleet.manifests, 'web.yaml'), objects());
  const operator = await fleet.startOperator();
  const [first, , third] = await Promise.all([fleet.startProxy(1), fleet.startProxy(2), fleet.startProxy(3)]);
  report(await memory(first, 'fleet'), ...(await accuracy(fleet, operator, third)));
} finally {
  agent.destroy();
  rmSync(dir, { recursive: true, force: true });
}
