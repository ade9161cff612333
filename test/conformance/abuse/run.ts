// The suite `abuse`: runs each row of the abuse table against a real proxy process over TLS. Hostile connections attack
// one after the other for a few seconds, while a second client sends 20 requests per second. A row passes when
//
// - each hostile connection gets GOAWAY(ENHANCE_YOUR_CALM or PROTOCOL_ERROR) or is closed,
// - the backend saw no more of its requests than the row allows,
// - the proxy grew by less than 64 MB and is back within 30 s,
// - no request of the second client failed, and its p99 is less than three times its baseline.
//
// To allow for noise, a baseline p99 under 20 ms counts as 20 ms, and `back` means within 24 MB of the earlier value. A
// row that only misses the p99 or is not back is repeated up to twice with new baselines: real slowdowns and leaks
// recur, but uncollected garbage does not. With `--latency told`, for shared machines, the p99 is only printed.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { abuseManifest } from '#test/support/clients/hostile/abuse-manifests.ts';
import type { Attack, Place } from '#test/support/clients/hostile/attack.ts';
import { HonestOrigin } from '#test/support/clients/hostile/honest-origin.ts';
import { HostileOrigins, originAttacks } from '#test/support/clients/hostile/hostile-origins.ts';
import { http1Attacks } from '#test/support/clients/hostile/http1-attacks.ts';
import { http2Attacks } from '#test/support/clients/hostile/http2-attacks.ts';
import { SecondClient } from '#test/support/clients/hostile/second-client.ts';
import type { Span } from '#test/support/clients/hostile/second-client-thread.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';

const host = 'abuse.test';
const rows: readonly Attack[] = [...http2Attacks, ...http1Attacks, ...originAttacks];

const quietSeconds = 10;
const triesAgain = 2;
/**
 * Shorter attacks are repeated, so that the second client has enough samples for a rough p99. Fewer are enough if the
 * p99 is only printed.
 */
const leastSeconds = { judged: 5, told: 2 };
const betweenMs = 250;
const quietFloorMs = 20;
const maxGrowthMb = 64;
const backWithinMb = 24;
const backSeconds = 30;

export const abuse: Suite = {
  name: 'abuse',
  async run({ only, latency }): Promise<SuiteResult> {
    const dir = mkdtempSync(path.join(tmpdir(), 'abuse-'));
    try {
      return await runIn(
        dir,
        rows.filter(({ id }) => only === undefined || id.includes(only)),
        latency === 'judged',
      );
    } finally {
      rmSync(dir, { recursive: true, force: true });
    }
  },
};

async function runIn(dir: string, attacks: readonly Attack[], checksLatency: boolean): Promise<SuiteResult> {
  await using honest = await HonestOrigin.start();
  await using hostile = await HostileOrigins.start();
  await using fleet = new Fleet({ dir, threads: 2, core: null });
  const authority = testAuthority('abuse');
  const secure = await reservePort();
  const place: Place = { port: secure, secure: true, host };
  const certificate = authority.server(host);
  const text = abuseManifest({ secure, host, certificate, honest: honest.http1Port, hostile });
  writeFileSync(path.join(fleet.manifests, 'abused.yaml'), text);
  await fleet.startOperator();
  const { pid } = await fleet.startProxy(1);
  await using second = new SecondClient({ port: secure, host, ca: authority.ca });
  await second.answered(20);
  const first = await quietP99(second);
  const failures: string[] = [];
  for (const attack of attacks) {
    let row = await checkAttack(attack, { place, pid, second, honest, quiet: first, checksLatency });
    for (let again = 0; again < triesAgain && row.mayBeNoise; again++) {
      const quiet = await quietP99(second);
      row = await checkAttack(attack, { place, pid, second, honest, quiet, checksLatency });
    }
    const { faults, stats } = row;
    console.log(`  ${faults.length === 0 ? 'ok  ' : 'MISS'} ${attack.id}: ${stats}`);
    if (faults.length > 0) failures.push(`${attack.id}: ${faults.join('; ')}`);
  }
  const notes = checksLatency ? [] : ['the p99 of the second client was told, not judged'];
  notes.push(`p99 of the second client in quiet, at first: ${first.toFixed(1)} ms`);
  return { passed: attacks.length - failures.length, of: attacks.length, bar: attacks.length, failures, notes };
}

async function quietP99(second: SecondClient): Promise<number> {
  await second.span();
  await sleep(quietSeconds * 1000);
  return p99(await second.span());
}

interface Ground {
  readonly place: Place;
  readonly pid: number;
  readonly second: SecondClient;
  readonly honest: HonestOrigin;
  /** The second client's p99 without an attack, in milliseconds. */
  readonly quiet: number;
  readonly checksLatency: boolean;
}

async function checkAttack(
  attack: Attack,
  { place, pid, second, honest, quiet, checksLatency }: Ground,
): Promise<{ faults: string[]; stats: string; mayBeNoise: boolean }> {
  const faults: string[] = [];
  await second.span();
  const before = rssMb(pid);
  let peak = before;
  const watch = setInterval(() => (peak = Math.max(peak, rssMb(pid))), 50);
  await honest.hostile();
  let runs = 0;
  const seconds = checksLatency ? leastSeconds.judged : leastSeconds.told;
  for (const end = performance.now() + seconds * 1000; performance.now() < end; runs++) {
    const ending = await attack.run(place).catch((error: unknown) => String(error));
    if (!(attack.ends as readonly string[]).includes(ending)) faults.push(`a hostile connection: ${ending}`);
    await sleep(betweenMs);
  }
  const span = await second.span();
  const backAt = performance.now();
  const back = await until('it is back', () => rssMb(pid) < before + backWithinMb, backSeconds).then(
    () => true,
    () => false,
  );
  const backMs = performance.now() - backAt;
  clearInterval(watch);
  faults.splice(3);
  const seen = await honest.hostile();
  if (seen > runs * attack.requests) faults.push(`${seen} requests of ${runs} connections reached the back end`);
  if (peak - before >= maxGrowthMb) faults.push(`it grew by ${peak - before} MB`);
  if (span.faults.length > 0) faults.push(`${span.faults.length} of the second client failed: ${span.faults[0]}`);
  const maxMs = 3 * Math.max(quiet, quietFloorMs);
  const slow = checksLatency && p99(span) >= maxMs;
  const mayBeNoise = (slow || !back) && faults.length === 0;
  if (!back) faults.push(`RSS was ${before} MB before and is ${rssMb(pid)} MB after ${backSeconds} s`);
  if (slow) faults.push(`p99 of the second client ${p99(span).toFixed(1)} ms, most ${maxMs.toFixed(1)} ms`);
  const stats =
    `${runs} connections, ${seen} requests seen, +${peak - before} MB, back in ${(backMs / 1000).toFixed(1)} s, ` +
    `p99 ${p99(span).toFixed(1)} ms of ${span.times.length} (quiet ${quiet.toFixed(1)} ms)`;
  return { faults, stats, mayBeNoise };
}

function p99({ times }: Span): number {
  return times.toSorted((a, b) => a - b)[Math.ceil(times.length * 0.99) - 1] ?? Number.POSITIVE_INFINITY;
}

function rssMb(pid: number): number {
  return Math.round(Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024);
}
