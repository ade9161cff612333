// The rows `closed-loop`, `burst` and `expensive-host`: load that takes all CPU of our gateway, but whose clients wait, so
// that a refusal would only do harm. README.md has the method.

import { readFileSync } from 'node:fs';
import path from 'node:path';
import { until } from '#test/support/until.ts';
import { startContestant } from '../compare/contestant.ts';
import { isReady } from '../compare/first-seconds.ts';
import { parseH2load, parseWrk, runGenerator } from '../compare/load.ts';
import { startOrigin } from '../compare/origin.ts';
import { atMost, exactly, type Figure, median, rangeOf, type Settings, shown } from '../figures.ts';
import { easegressOne } from '../peers/easegress.ts';
import { plainTask, secondHost } from '../peers/peer.ts';
import { Cgroup } from './cgroup.ts';

const millicores = 500;
/** A proxy refuses a request that has waited this long, so a longer burst misses the goal of no refusals. */
const maxWaitSeconds = 5;
/** In percent. Up to 18 % have been measured. */
const longBurstGuard = { guard: 22 };

/** A gateway with one data thread in its own control group. It has served for some seconds without a quota. */
async function startWarm(dir: string, upstreamPort: number, { flags = [] as string[], gzip = 0 } = {}) {
  await using stack = new AsyncDisposableStack();
  const group = stack.use(new Cgroup('cpu'));
  const name = ['easegress', ...flags].join('');
  const peer = group.around({ ...easegressOne, name, prepare: (args) => [...easegressOne.prepare(args), ...flags] });
  const task = { ...plainTask, secondPort: upstreamPort, gzip: gzip || undefined };
  const { port, adminPort } = stack.use(await startContestant(peer, { task, dir, upstreamPort, cores: '1' }));
  stack.defer(() => group.limitCpu(null));
  await until('it is ready', () => isReady(adminPort));
  const run = (line: string, target: string) =>
    runGenerator([...line.split(' '), `http://127.0.0.1:${port}${target}`], dir);
  const wrk = async (args: string) => parseWrk(await run(`wrk -t1 --timeout=20s ${args}`, '/'));
  const h2load = async (args: string, target = '/10k') => parseH2load(await run(`h2load ${args}`, target));
  await Promise.all([wrk('-c500 -d6s'), h2load('-c10 -m10 -D6')]);
  group.limitCpu(millicores);
  return Object.assign(stack.move(), { group, wrk, h2load });
}

function atLeast(what: string, percent: number, values: readonly number[], detail: string): Figure {
  const value = `${shown(median(values), ' %')} (${rangeOf(values)})`;
  return { what, value, target: `≥ ${percent} %`, passed: median(values) >= percent, detail };
}

export async function measureClosedLoop({ dir, rounds }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  await using usual = await startWarm(dir, origin.port);
  await using control = await startWarm(dir, origin.port, { flags: ['--early-refusal=false'] });
  const results = [];
  for (let round = 0; round < rounds; round++) {
    results.push({ on: await usual.wrk('-c1000 -d7s'), off: await control.wrk('-c1000 -d7s') });
  }
  const lost = results.reduce((sum, { on }) => sum + on.unexpected + on.socketErrors, 0);
  const shares = results.map(({ on, off }) => (100 * on.perSecond) / off.perSecond);
  const rate = shown(median(results.map(({ on }) => on.perSecond)), '/s');
  return [
    exactly(`1,000 clients that each wait for their response, with ${millicores}m of CPU: requests refused`, 0, lost),
    atLeast('the same: rate ÷ rate with `--early-refusal false`', 90, shares, rate),
  ];
}

export async function measureBurst({ dir, rounds }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  await using gateway = await startWarm(dir, origin.port);
  const figures: Figure[] = [];
  for (const quota of [millicores, null]) {
    gateway.group.limitCpu(quota);
    // The capacity varies from one second to the next, and sets the size of the burst. So the median round counts.
    const bursts: Burst[] = [];
    while (bursts.length < rounds) bursts.push(await sendBurst(gateway));
    const refusals = bursts.map(({ sent, served }) => (100 * (sent - served)) / sent);
    const refused = refusals.toSorted((a, b) => a - b)[Math.floor(rounds / 2)] ?? Number.NaN;
    const middle = bursts[refusals.indexOf(refused)];
    if (middle === undefined) throw new Error('no burst was sent');
    const { sent, served, seconds } = middle;
    const what = `four seconds of work within one, ${quota === null ? 'without a CPU limit' : `with ${quota}m of CPU`}`;
    const title = `${what}: requests refused`;
    const detail = `${shown(served)} of ${shown(sent)} served in ${shown(seconds, ' s')}; rounds: ${rangeOf(refusals)} %`;
    if (served === sent || seconds <= maxWaitSeconds) figures.push({ ...exactly(title, 0, sent - served), detail });
    else {
      const figure = atMost(title, longBurstGuard, refused, ' %');
      figures.push({ ...figure, detail: `${detail}; the goal is 0, which bursts of over ${maxWaitSeconds} s miss` });
    }
  }
  return figures;
}

interface Burst {
  readonly sent: number;
  readonly served: number;
  readonly seconds: number;
}

async function sendBurst({ h2load }: Awaited<ReturnType<typeof startWarm>>): Promise<Burst> {
  // The better run counts, because a capacity that is measured too low would make the burst too easy.
  const runs = [await h2load('-c10 -m10 -D3'), await h2load('-c10 -m100 -D3')];
  const capacity = Math.max(...runs.map(({ perSecond }) => perSecond));
  const clients = Math.ceil((4 * capacity) / 100);
  const sent = clients * 100;
  const { requests, unexpected, socketErrors, perSecond } = await h2load(`-c${clients} -m100 --rps=100 -n${sent}`);
  const served = requests - unexpected - socketErrors;
  return { sent, served, seconds: served / perSecond };
}

export async function measureExpensiveHost({ dir, rounds }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  await using gateway = await startWarm(dir, origin.port, { gzip: 9 });
  const [shares, rates, sent]: [number[], number[], number] = [[], [], 4800];
  for (let round = 0; round < rounds; round++) {
    const log = path.join(dir, `latencies-${round}`);
    const [expensive] = await Promise.all([
      gateway.h2load('-c100 -D6 -Haccept-encoding:gzip', '/text'),
      gateway.h2load(`-c50 -m100 --rps=16 -n${sent} -H:authority:${secondHost} --log-file=${log}`, '/'),
    ]);
    const lines = readFileSync(log, 'utf8')
      .split('\n')
      .map((line) => line.split('\t'));
    shares.push((100 * lines.filter(([, status, micros]) => status === '200' && Number(micros) < 2e6).length) / sent);
    rates.push(expensive.perSecond);
  }
  const what = `a cheap host beside one that takes all of ${millicores}m for compression: responses within 2 s`;
  return [atLeast(what, 95, shares, `the expensive host gets ${shown(median(rates), '/s')}`)];
}
