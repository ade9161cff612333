import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { usesOptionalInternals } from '#proxy/common/node-internals/optional.ts';
import { cli } from '#test/support/command.ts';
import { mockPipeline } from '#test/support/fixtures/wire-units.ts';

const mebibyte = 2 ** 20;

/**
 * Runs in every thread. When asked, prints the largest size of the thread's young generation, before and after many objects
 * survive. One round may not be enough: a full collection, such as the one after the first load, shrinks the young
 * generation. The objects come from JSON.parse(), because V8 soon moves the objects of a literal to the old generation.
 */
const probe = `
  import { getHeapSpaceStatistics } from 'node:v8';
  import { isMainThread } from 'node:worker_threads';
  import { writeSync } from 'node:fs';
  const young = () => getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size;
  let largest = 0;
  setInterval(() => (largest = Math.max(largest, young())), 5).unref();
  const report = async () => {
    const atStart = Math.max(largest, young());
    const kept = [];
    for (let round = 0; round < 500 && largest <= ${8 * mebibyte}; round++) {
      kept[round % 50] = Array.from({ length: 20_000 }, () => JSON.parse('{"a":1}'));
      largest = Math.max(largest, young());
      await new Promise(setImmediate);
    }
    writeSync(1, JSON.stringify({ isMainThread, atStart, later: largest }) + '\\n');
  };
  const channel = new BroadcastChannel('probe');
  channel.onmessage = report;
  if (isMainThread) process.stdin.once('data', () => (channel.postMessage(''), report()));
`;

it.runIf(usesOptionalInternals)(
  'keeps young generations small while the first units load, and lets them grow afterwards',
  async () => {
    await using dir = await mkdtempDisposable(path.join(tmpdir(), 'first-load-'));
    const [units, preload] = [path.join(dir.path, 'units.json'), path.join(dir.path, 'probe.mjs')];
    const pipelines = Array.from({ length: 4000 }, (_, index) => mockPipeline(`pipeline/${index}`, `body ${index}`));
    await writeFile(units, JSON.stringify({ units: pipelines }));
    await writeFile(preload, probe);
    const flags = ['--units', units, '--threads', '1', '--admin', '127.0.0.1:0'];
    const proxy = spawn(process.execPath, ['--import', pathToFileURL(preload).href, cli, 'proxy', ...flags]);
    const ended = once(proxy, 'exit');
    const threads: { atStart: number; later: number }[] = [];
    try {
      for await (const line of createInterface(proxy.stderr)) if (line.includes('proxy has started')) break;
      proxy.stdin.write('\n');
      for await (const line of createInterface(proxy.stdout)) if (threads.push(JSON.parse(line)) === 2) break;
    } finally {
      proxy.kill('SIGKILL');
      await ended;
    }
    expect(threads).toHaveLength(2);
    for (const { atStart, later } of threads) {
      expect(atStart).toBeLessThanOrEqual(8 * mebibyte);
      expect(later).toBeGreaterThan(8 * mebibyte);
    }
  },
);
