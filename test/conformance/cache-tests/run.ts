// The suite `cache-tests`: the required cases of http-cache-tests (https://cache-tests.fyi), against a pool with
// `memoryCache: {}`. A case passes only if the cases that it depends on pass as well.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import path from 'node:path';
import { reservePort } from '#test/support/ports.ts';
import { startJudged } from '../gateway.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install, runTool } from '../tool.ts';

interface Case {
  readonly id: string;
  readonly kind?: string;
  readonly browser_only?: boolean;
  readonly depends_on?: readonly string[];
}

type Handler = (segments: string[], request: IncomingMessage, response: ServerResponse) => void;

const bar = 143;
const setsCookie = 'a response that sets a cookie is not stored, because it may be personal';
const notStale = 'it depends on serving stale responses without `stale-if-error`, which is off by default';
const olderAge = 'it predates RFC 9111 5.1, which uses the first Age and ignores an invalid one';
const exceptions: Readonly<Record<string, string>> = {
  'headers-store-Set-Cookie': setsCookie,
  '304-etag-update-response-Set-Cookie': setsCookie,
  'headers-store-Transfer-Encoding': 'an unknown transfer coding gives 502, with or without a cache',
  'age-parse-nonnumeric': olderAge,
  'age-parse-negative': olderAge,
  'age-parse-float': olderAge,
  'age-parse-prefix-twoline': olderAge,
  'age-parse-dup-0': olderAge,
  'age-parse-dup-0-twoline': olderAge,
  'age-parse-dup-old': olderAge,
  'stale-close-must-revalidate': notStale,
  'stale-close-proxy-revalidate': notStale,
  'stale-close-no-cache': notStale,
  'stale-close-s-maxage=2': notStale,
};

export const cacheTests: Suite = {
  name: 'cache-tests',
  async run() {
    const [folder = ''] = await install('cache-tests');
    // The package has no types.
    const load = async <T>(file: string): Promise<T> =>
      ((await import(path.join(folder, file))) as { default: T }).default;
    // The package's own server would listen on all addresses.
    const handlers = new Map<string, Handler>();
    for (const name of ['config', 'test', 'state']) handlers.set(name, await load(`server/handle-${name}.mjs`));
    await using origin = createServer((request, response) => {
      const [, name = '', ...segments] = new URL(request.url ?? '', 'http://origin').pathname.split('/');
      const handler = handlers.get(name);
      if (handler === undefined) response.writeHead(404).end();
      else handler(segments, request, response);
    });
    const originPort = await reservePort();
    await once(origin.listen(originPort, '127.0.0.1'), 'listening');
    await using gateway = await startJudged({ originPort, pool: { memoryCache: {} } });
    const env = { npm_config_base: `http://127.0.0.1:${gateway.port}`, npm_package_config_id: '' };
    const runCases = async (): Promise<Record<string, unknown>> => {
      const { stdout } = await runTool(process.execPath, ['cli.mjs'], { cwd: folder, env, limitMs: 300_000 });
      return JSON.parse(stdout);
    };
    const cases = (await load<{ tests: Case[] }[]>('tests/index.mjs')).flatMap(({ tests }) => tests);
    const results = await runCases();
    // The cache does not store a response if a write to a URL with the same hash was under way (store/flights.ts). The
    // suite writes to hundreds of random URLs at once, so a case may miss the cache by chance, but not in two runs.
    const missedCache = (id: string): boolean => String(results[id]).includes('does not come from cache');
    const first = judge(cases, results);
    if (first.failures.length === 0) return first;
    const repeated = Object.entries(await runCases()).filter(([id]) => missedCache(id));
    return judge(cases, { ...results, ...Object.fromEntries(repeated) });
  },
};

function judge(cases: readonly Case[], results: Readonly<Record<string, unknown>>): SuiteResult {
  const passes = (id: string): boolean =>
    results[id] === true && (cases.find((one) => one.id === id)?.depends_on ?? []).every(passes);
  const required = cases.filter(({ kind = 'required' }) => kind === 'required');
  const failures: string[] = [];
  const notes: string[] = [];
  for (const { id, browser_only: isForBrowsers } of required) {
    const exception = isForBrowsers === true ? 'it only runs in a browser' : exceptions[id];
    if (passes(id)) {
      if (exception !== undefined) failures.push(`${id} passes; remove it from the exceptions`);
    } else if (exception === undefined) failures.push(`${id}: ${JSON.stringify(results[id])}`);
    else notes.push(`${id}: ${exception}`);
  }
  const optimal = cases.filter(({ kind, id }) => kind === 'optimal' && id in results);
  const missed = optimal.map(({ id }) => id).filter((id) => !passes(id));
  notes.push(`${optimal.length - missed.length} of ${optimal.length} optional cases pass; not ${missed.join(', ')}`);
  return { passed: required.filter(({ id }) => passes(id)).length, of: required.length, bar, failures, notes };
}
