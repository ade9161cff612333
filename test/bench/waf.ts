// CPU of the firewall's module beside native Coraza, both with the Core Rule Set. Names and most headers repeat, as in real
// traffic. Values never do, because the module remembers which patterns do not match a short value.

import { Coraza, type Reply } from '#proxy/filters/waf/engine/coraza.ts';
import { inspected, startNativeCoraza, statementsOf } from '#test/support/servers/native-coraza.ts';
import { type Figure, noted, ratioOf, type Settings, shown } from './figures.ts';
import { cpuNanos } from './processes.ts';

const vocabulary = 'garden window yellow river basket morning paper silver travel kitchen summer'.split(' ');
let serial = 0;
const word = () => `${vocabulary[++serial % vocabulary.length]}${serial}`;
const words = (length: number) => Array.from({ length }, word).join(' ');
const json = (value: object) => inspected('/orders', { 'Content-Type': 'application/json' }, JSON.stringify(value));
const browser = { 'Accept-Language': 'en-US,en;q=0.5', 'Accept-Encoding': 'gzip, br', Referer: 'https://shop.test/' };

const cases = [
  [
    'GET',
    undefined,
    200,
    () =>
      inspected(`/search?q=${word()}&page=${serial}&sort=${word()}`, {
        ...browser,
        Cookie: `id=${word()}; cart=${word()}`,
      }),
  ],
  [
    '2 KB of JSON',
    1.3,
    20,
    () => json({ note: words(9), items: Array.from({ length: 26 }, () => ({ article: word(), title: words(3) })) }),
  ],
  ['100 KB of text', 0.3, 1, () => json({ text: words(12_000).slice(0, 100_000) })],
] as const;

export async function measureWaf({ rounds }: Pick<Settings, 'rounds'>): Promise<Figure[]> {
  using native = await startNativeCoraza();
  const module = new Coraza();
  for (const engine of [module, native]) await engine.load('core', statementsOf({}));
  const figures: Figure[] = [];
  for (const [title, target, length, request] of cases) {
    const [own, other]: [number[], number[]] = [[], []];
    // The first two rounds warm up.
    for (let round = 0; round < rounds + 2; round++) {
      const requests = Array.from({ length }, request);
      own.push(await cpuMsEach(process.pid, requests, (one) => module.inspect('core', one)));
      other.push(await cpuMsEach(native.pid, requests, (one) => native.inspect('core', one)));
    }
    const detail = `${shown(own.at(-1) ?? 0)} ms ÷ ${shown(other.at(-1) ?? 0)} ms; module ${shown(module.memory().length / 2 ** 20)} MiB`;
    figures.push({ ...ratioOf(`${title}: CPU ÷ native Coraza`, target, own.slice(2), other.slice(2)), detail });
  }
  return [...figures, await costOfValue(module)];
}

/** All rules inspect each JSON value and its name, so the number of values matters more than the size of the body. */
async function costOfValue(module: Coraza): Promise<Figure> {
  const [rows, fields] = [300, 3];
  const request = () =>
    json({ rows: Array.from({ length: rows }, () => ({ id: ++serial, name: word(), city: word() })) });
  const ms = await cpuMsEach(process.pid, Array.from({ length: 5 }, request), (one) => module.inspect('core', one));
  return noted('JSON with 900 short values: CPU per value', ms / (rows * fields), ' ms');
}

async function cpuMsEach(
  pid: number,
  requests: Buffer[],
  inspect: (request: Buffer) => Reply | Promise<Reply>,
): Promise<number> {
  const before = cpuNanos(pid);
  for (const request of requests) {
    const reply = await inspect(request);
    if (reply.verdict?.hits.length !== 0) throw new Error(`a request did not pass: ${JSON.stringify(reply)}`);
  }
  return (cpuNanos(pid) - before) / 1e6 / requests.length;
}
