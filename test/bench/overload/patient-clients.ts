// The rows `closed-loop`, `burst` and `expensive-host`: load that takes all CPU of our gateway, but whose clients wait, so
// that a refusal would only do harm. README.md has the method.

import { readFileSync } from 'node:fs';
import path from 'node:path';
import { startContestant } from '../compare/contestant.ts';
import { parseH2load, parseWrk, runGenerator } from '../compare/load.ts';
import { startOrigin } from '../compare/origin.ts';
import { exactly, type Figure, median, noisyReleaseCheck, rangeOf, type Settings, shown } from '../figures.ts';
import { easegressOne, releasedOne } from '../peers/easegress.ts';
import { plainTask, secondHost } from '../peers/peer.ts';
import { Cgroup } from './cgroup.ts';

const millicores = 500;

/** A gateway with one data thread in its own control group. It has served for some seconds without a quota. */
async function startWarm(
  dir: string,
  upstreamPort: number,
  { flags = [] as string[], gzip = 0, version = easegressOne } = {},
) {
  await using stack = new AsyncDisposableStack();
  const group = stack.use(new Cgroup('cpu'));
  const name = [version.name, ...flags].join('');
  const peer = group.around({ ...version, name, prepare: (args) => [...version.prepare(args), ...flags] });
  const task = { ...plainTask, secondPort: upstreamPort, gzip: gzip || undefined };
  const { port } = stack.use(await startContestant(peer, { task, dir, upstreamPort, cores: '1' }));
  stack.defer(() => group.limitCpu(null));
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
  await using release = await startWarm(dir, origin.port, { version: releasedOne });
  const figures: Figure[] = [];
  for (const quota of [millicores, null]) {
    for (const { group } of [gateway, release]) group.limitCpu(quota);
    const [own, released]: [Burst[], Burst[]] = [[], []];
    for (let round = 0; round < rounds; round++) {
      const sent = await sizeOfBurst(gateway);
      own.push(await sendBurst(gateway, sent));
      released.push(await sendBurst(release, sent));
    }
    const what = `four seconds of work within one, ${quota === null ? 'without a CPU limit' : `with ${quota}m of CPU`}`;
    // A faster machine gets a larger burst, of which it serves a smaller share. So no fixed guard fits all machines.
    const comparison = `${what}: requests served in %, beside ${releasedOne.name}`;
    figures.push(
      refusalsOf(what, own),
      noisyReleaseCheck(comparison, own.map(servedPercent), released.map(servedPercent)),
    );
  }
  return figures;
}

type WarmGateway = Awaited<ReturnType<typeof startWarm>>;

interface Burst {
  readonly sent: number;
  readonly served: number;
  readonly seconds: number;
}

const servedPercent = ({ sent, served }: Burst): number => (100 * served) / sent;

/** The capacity varies from one second to the next, and sets the size of the burst. So the median round counts. */
function refusalsOf(what: string, bursts: readonly Burst[]): Figure {
  const refusals = bursts.map((burst) => 100 - servedPercent(burst));
  const middle = bursts[refusals.indexOf(median(refusals))];
  if (middle === undefined) throw new Error('no burst was sent');
  const { sent, served, seconds } = middle;
  const detail = `${shown(served)} of ${shown(sent)} served in ${shown(seconds, ' s')}; rounds: ${rangeOf(refusals)} %`;
  return { ...exactly(`${what}: requests refused`, 0, sent - served), detail };
}

/** Four seconds of work, in whole connections. */
async function sizeOfBurst({ h2load }: WarmGateway): Promise<number> {
  // The better run counts, because a capacity that is measured too low would make the burst too easy.
  const runs = [await h2load('-c10 -m10 -D3'), await h2load('-c10 -m100 -D3')];
  const capacity = Math.max(...runs.map(({ perSecond }) => perSecond));
  return 100 * Math.ceil((4 * capacity) / 100);
}

async function sendBurst({ h2load }: WarmGateway, sent: number): Promise<Burst> {
  const { requests, unexpected, socketErrors, perSecond } = await h2load(`-c${sent / 100} -m100 --rps=100 -n${sent}`);
  // The rate that h2load reports includes the refused requests.
  return { sent, served: requests - unexpected - socketErrors, seconds: requests / perSecond };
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
