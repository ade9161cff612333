// Shows that the settings of V8's garbage collector are in effect, however a gateway is started. A preloaded observer
// causes full collections in the thread that serves requests, and V8's trace tells how long helper threads worked on each.

import { execFileSync, spawn } from 'node:child_process';
import { cpSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { optionalInternalsVariable } from '#proxy/common/node-internals/optional.ts';
import { writeMesh } from '#test/bench/sidecars.ts';
import { cli } from '#test/support/command.ts';
import { folderWith } from '#test/support/fixtures/folder.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { isLinux } from '#test/support/platform.ts';
import { until } from '#test/support/until.ts';

const root = path.join(import.meta.dirname, '../../..');

/** Begins a collection like collectIncrementally(), which a process of the image cannot import. */
const observer = `
  const v8 = require('node:v8');
  let keys = 0;
  if (require('node:worker_threads').isMainThread === (process.env.OBSERVED === 'main')) setInterval(() => {
    require('node:fs').writeSync(1, 'pool of ' + Buffer.poolSize + ' bytes\\n');
    for (const flag of ['--trace-gc', '--trace-gc-nvp', '--stress-incremental-marking']) v8.setFlagsFromString(flag);
    Object.create(null)[String(keys++).padEnd(300 * 1024)] = true;
    v8.setFlagsFromString('--no-stress-incremental-marking');
  }, 1500).unref();`;

/** Each way adds what it needs to `folder`, and returns its command. */
const ways = {
  'the installed command'(folder: string) {
    cpSync(path.join(root, 'hack/launcher'), path.join(folder, 'hack/launcher'), { recursive: true });
    symlinkSync(path.dirname(cli), path.join(folder, 'dist'));
    return [process.execPath, 'hack/launcher/easegress.js', 'proxy', '--threads=1', '--state-dir=state'];
  },
  'the image'(folder: string) {
    execFileSync(path.join(root, 'hack/image/root.sh'), [folder, process.execPath, path.dirname(cli)]);
    return [
      'unshare',
      '--map-root-user',
      '--root=.',
      '/usr/bin/easegress',
      'proxy',
      '--threads=1',
      '--state-dir=state',
    ];
  },
  'a sidecar': () => [
    process.execPath,
    cli,
    'sidecar',
    '--service=shop',
    '--incoming=127.0.0.1:0',
    '--outgoing=127.0.0.1:0',
  ],
};

/** Starts an operator, and a gateway in the given way. Returns the gateway's output, which keeps growing. */
async function observe(way: keyof typeof ways, optionalInternals: string) {
  const dir = folderWith({ 'observer.cjs': observer, 'package.json': '{ "type": "module" }' });
  const [program = '', ...args] = ways[way](dir);
  const fleet = new Fleet({ dir, threads: 1, core: null, debug: false });
  onTestFinished(() => fleet[Symbol.asyncDispose]());
  writeMesh(fleet, [{ name: 'shop' }]);
  await fleet.startOperator();
  const operator = [
    `--operator=127.0.0.1:${fleet.operatorPort}`,
    '--token-file=operator/token',
    '--ca-file=operator/ca.pem',
  ];
  const env = {
    PATH: process.env['PATH'],
    NODE_OPTIONS: '--require ./observer.cjs',
    OBSERVED: way === 'a sidecar' ? 'main' : 'worker',
    [optionalInternalsVariable]: optionalInternals,
  };
  const child = spawn(program, [...args, ...operator, '--admin=127.0.0.1:0'], { env, cwd: dir });
  onTestFinished(() => void child.kill('SIGKILL'));
  const output = { text: '' };
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (output.text += data));
  return output;
}

/** For each incremental full collection, the milliseconds for which helper threads have marked objects. */
function helperMs(trace: string): number[] {
  return [...trace.matchAll(/"is_incremental":true.*"background\.mark":([\d.]+)/g)].map(([, ms]) => Number(ms));
}

it.runIf(isLinux).each(['the installed command', 'the image', 'a sidecar'] as const)(
  'collects without helper threads in %s',
  async (way) => {
    const output = await observe(way, 'on');
    await expect
      .poll(() => ({ ms: helperMs(output.text).slice(-2), end: output.text.slice(-900) }), { timeout: 50_000 })
      .toMatchObject({ ms: [0, 0] });
    expect(output.text).toContain('pool of 8192 bytes');
    expect(output.text).not.toMatch(/unrecognized flag|illegal value/);
  },
);

it.runIf(isLinux)('leaves the helper threads on if the optional uses of internals are off', async () => {
  const output = await observe('a sidecar', 'off');
  await until('the sidecar has run four collections', () => helperMs(output.text).length >= 4, 50);
  expect(Math.max(...helperMs(output.text).slice(-2))).toBeGreaterThan(0);
});
