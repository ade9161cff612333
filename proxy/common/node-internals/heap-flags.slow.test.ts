import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

/** Two workers and the main thread collect all the time, so the settings change in every phase of a collection. */
const script = `
  const { Worker, isMainThread } = require('node:worker_threads');
  const { collectIncrementally } = require('./collect.ts');
  const { collectWithoutHelpers, collectYoungEarly } = require('./heap-flags.ts');
  const kept = [];
  let turns = 0;
  const turn = () => {
    kept[++turns % 50] = Array.from({ length: 2000 }, (_, at) => ({ at: [at], bytes: at % 100 || Buffer.alloc(100) }));
    if (turns % 40 === 0) collectIncrementally();
    if (isMainThread) collectWithoutHelpers(turns % 7 < 4), collectYoungEarly(turns % 5 < 3);
    if (turns < Number(process.env.TURNS)) setImmediate(turn);
    else console.log(kept.flat().reduce((sum, { at }) => sum + at[0], 0));
  };
  if (isMainThread) for (const _ of [1, 2]) new Worker(process.env.SCRIPT, { eval: true });
  turn();`;

it('switches the collector in a running process, with flags that V8 knows', () => {
  const env = { ...process.env, SCRIPT: script, TURNS: '1000' };
  const options = { encoding: 'utf8', cwd: import.meta.dirname, env } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, ['-e', script], options);
  expect({ status, stdout, stderr }).toEqual({ status: 0, stdout: '99950000\n'.repeat(3), stderr: '' });
});
