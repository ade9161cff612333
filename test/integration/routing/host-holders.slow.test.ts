// Tests the record of host holders in an operator that runs from a folder, and the command that changes it.

import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { hostsCommand } from '#operator/commands/hosts.ts';
import { Fleet, type Member } from '#test/support/gateway/fleet.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';

const server = (namespace: string, day: number, host: string): string =>
  JSON.stringify({
    apiVersion: 'easegress.megaease.com/v1alpha1',
    kind: 'HTTPServer',
    metadata: { name: 'web', namespace, creationTimestamp: `2026-01-0${day}T00:00:00Z` },
    spec: { port: 8080, rules: [{ host }] },
  });
const hosts = async ({ debugPort }: Member, ...words: readonly string[]): Promise<string> =>
  (await runCommand(hostsCommand, [...words, '--debug', String(debugPort)])).out;

function fleetIn(dir: string): Fleet {
  const objects = ['--files', join(dir, 'manifests'), '--tenancy', 'strict'];
  return new Fleet({ dir, threads: 1, core: null, objects });
}

it('the state folder keeps the holder across a restart, until an administrator changes it', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'easegress-hosts-'));
  await using fleet = fleetIn(folder.path);
  await writeFile(join(fleet.manifests, 'b.yaml'), server('b', 2, '*.shop.test'));
  await fleet.stop(await fleet.startOperator());
  await writeFile(join(fleet.manifests, 'a.yaml'), server('a', 1, '*.shop.test'));
  const operator = await fleet.startOperator();
  expect(await hosts(operator)).toBe('HOST         NAMESPACE  CLAIMED BY\n*.shop.test  b          HTTPServer web\n');
  const metrics = await (await fetch(`http://127.0.0.1:${operator.adminPort}/metrics`)).text();
  expect(metrics).toContain('easegress_operator_hosts{state="held"} 1');
  expect(await hosts(operator, 'release', '*.Shop.test')).toContain('was released from namespace b');
  await expect.poll(() => hosts(operator), { timeout: 20_000 }).toMatch(/shop.test +a +HTTPServer web\n/);
  expect(await hosts(operator, 'assign', '*.shop.test', 'b')).toContain('belongs to namespace b (before: a)');
  await expect.poll(() => hosts(operator), { timeout: 20_000 }).toMatch(/shop.test +b +HTTPServer web \(assigned\)/);
  await expect(hosts(operator, 'release', 'other.test')).rejects.toThrow('other.test has no recorded holder');
  expect(await hosts(operator, 'assign', 'bücher.test', 'b')).toContain('xn--bcher-kva.test belongs to namespace b');
});

it('the holder is kept in memory if the state folder cannot store it', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'easegress-hosts-'));
  await using fleet = fleetIn(folder.path);
  await mkdir(join(folder.path, 'operator'), { mode: 0o700 });
  await writeFile(join(folder.path, 'operator', 'hosts'), 'not a folder');
  await writeFile(join(fleet.manifests, 'b.yaml'), server('b', 2, 'shop.test'));
  expect(await hosts(await fleet.startOperator())).toMatch(/shop.test +b/);
});

it.each([
  [['assign', 'shop.test'], 'use `assign HOST NAMESPACE`'],
  [['release', 'https://shop.test'], 'https://shop.test is not a host'],
  [['release', 'shop.test:443'], 'without a port'],
  [['assign', 'shop.test', 'Team B'], 'Team B is not the name of a namespace'],
  [[], 'use --debug'],
])('the command explains what is wrong with %j', async (words, message) => {
  await expect(runCommand(hostsCommand, words)).rejects.toThrow(message);
});
