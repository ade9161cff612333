// `npm run chaos -- --minutes 5` sends all protocols through a real operator and proxy, with route and certificate
// swaps, aborted requests and attacks. `-- --swaps 1000` runs fast swaps under HTTP/1.1 load, and `--kills` also kills
// processes. `npm run soak` is the first run for an hour. Prints
// JSON, and fails unless all responses are correct, memory is flat and nothing is left open.
// `-- --ordinary --minutes 20` runs an ordinary month instead, in which nothing fails (../month/month.ts).

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { launchMonth } from '../month/launch.ts';
import { runMixed } from './mixed.ts';
import { runSwaps } from './swaps.ts';

const { values } = parseArgs({
  options: {
    swaps: { type: 'string', default: '1000' },
    kills: { type: 'boolean', default: false },
    ordinary: { type: 'boolean', default: false },
    snapshots: { type: 'boolean', default: false },
    minutes: { type: 'string' },
    rate: { type: 'string', default: '250' },
    threads: { type: 'string', default: '2' },
    keep: { type: 'boolean', default: false },
  },
});

const dir = mkdtempSync(path.join(tmpdir(), 'chaos-'));
const { minutes, swaps, rate, kills, ordinary, snapshots } = values;
const threads = Number(values.threads);
try {
  if (ordinary) process.exitCode = launchMonth({ dir, minutes: Number(minutes ?? 3), threads, snapshots });
  else if (minutes === undefined) process.exitCode = await runSwaps({ dir, swaps: Number(swaps), kills, threads });
  else process.exitCode = await runMixed({ dir, minutes: Number(minutes), perSecond: Number(rate), threads });
} finally {
  if (values.keep || snapshots || (ordinary && process.exitCode === 1)) console.log(`kept ${dir}`);
  else rmSync(dir, { recursive: true, force: true });
}
