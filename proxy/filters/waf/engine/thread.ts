// A thread of the firewall. It keeps the rule sets that were used last, and takes one job at a time from the pool
// (proxy/features/waf/pool.ts). An exception ends the thread, and the pool starts another.

import { getHeapStatistics } from 'node:v8';
import { parentPort } from 'node:worker_threads';
import { LRUCache } from 'lru-cache';
import { wafLimits } from '#proxy/common/contract/reports/firewall.ts';
import { abridged } from '#proxy/common/primitives/text/wording.ts';
import type { Statement } from '../rules/seclang.ts';
import { Coraza } from './coraza.ts';
import { encodeRequest, type Job, type JobResult } from './messages.ts';

export type FirewallThreadRole = 'easegress-firewall-thread';

export interface ToFirewallThread {
  readonly job: Job;
  readonly budgetMs: number;
}

/** `loading` precedes the result of a job whose rules are not loaded. */
export type FromFirewallThread =
  | 'loading'
  | { readonly result: JobResult; readonly memoryBytes: number; readonly needsRestart: boolean };

const maxSkippedRules = 16;
/** Patterns stay registered when their rule set is dropped. */
const maxPatterns = 20_000;
const warmUp = encodeRequest({
  client: '127.0.0.1',
  host: 'localhost',
  port: 80,
  method: 'GET',
  target: '/?page=first',
  protocol: 'HTTP/1.1',
  headers: ['Host', 'localhost', 'User-Agent', 'easegress', 'Cookie', 'theme=dark'],
  body: new Uint8Array(),
});

const coraza = new Coraza();
const ruleSets = new LRUCache<string, JobResult>({
  max: wafLimits.ruleSets,
  dispose({ error }, digest) {
    if (error === undefined) coraza.unload(digest);
  },
});
const send = (message: FromFirewallThread) => parentPort?.postMessage(message);
let releasedAt = 0;

parentPort?.on('message', ({ job, budgetMs }: ToFirewallThread) => {
  let result = ruleSets.get(job.digest);
  if (result === undefined) {
    send('loading');
    ruleSets.set(job.digest, (result = load(job)));
    if (result.error === undefined) coraza.inspect(job.digest, warmUp, budgetMs);
  }
  if (result.error === undefined && job.request !== undefined)
    result = coraza.inspect(job.digest, job.request, budgetMs);
  const [moduleBytes, heapBytes] = [coraza.memory().length, getHeapStatistics().used_heap_size];
  // Released patterns only leave the heap at the next garbage collection, so they are not released again right away.
  if (heapBytes > wafLimits.heapBytes * 0.75 && performance.now() > releasedAt + 10_000) {
    for (const pattern of coraza.patterns) pattern.release();
    releasedAt = performance.now();
  }
  const needsRestart = moduleBytes > wafLimits.moduleBytes * 0.75 || coraza.patterns.length > maxPatterns;
  send({ result, memoryBytes: moduleBytes + heapBytes, needsRestart });
});

/** Rules that only detect are loaded without the statements that the engine refuses. */
function load({ digest, rules, blocks }: Job): JobResult {
  const statements = JSON.parse(rules) as Statement[];
  const faults: string[] = [];
  for (;;) {
    const { error, statement } = coraza.load(
      digest,
      statements.map(({ text }) => text),
    );
    if (error === undefined) return { faults };
    // If a user's rule has the ID of a core rule, the error comes at the later of the two.
    const [, id] = /duplicated rule id (\d+)/.exec(error) ?? [];
    const duplicate = statements.findLastIndex(
      ({ line, text }) => line > 0 && /\bid:'?(\d+)/.exec(text)?.[1] === (id ?? ''),
    );
    const line = statements.splice(duplicate === -1 ? statement : duplicate, 1)[0]?.line ?? 0;
    const reason = abridged(error.replace('invalid WAF config from string: ', ''), 300);
    faults.push(line === 0 ? reason : `line ${line}: ${reason}; correct the rule`);
    if (blocks || line === 0 || faults.length > maxSkippedRules) return { faults, error: faults.at(-1) };
  }
}
