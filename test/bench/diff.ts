// The time of `easegress diff` beside that of `validate`, for Ingresses with a Service each.

import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { cli } from '#test/support/command.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { type Figure, ratioOf, type Settings, shown } from './figures.ts';

export function measureDiff({ dir, short, rounds }: Settings): Figure[] {
  const count = short ? 1000 : 10_000;
  for (const changed of [0, 1, count]) {
    mkdirSync(path.join(dir, String(changed)));
    for (let first = 0; first < count; first += 100) {
      const objects = Array.from({ length: 100 }, (_, index) => first + index).flatMap((at) => [
        ingress(`a${at}`, { ingressClassName: 'easegress', rules: [hostRule(`a${at}.test`, { '/app': `a${at}` })] }),
        ...service(`a${at}`, at < changed ? 81 : 80),
      ]);
      writeFileSync(path.join(dir, String(changed), `${first}.yaml`), manifest(...objects));
    }
  }
  const time = (expected: string, ...argv: string[]): number => {
    const began = performance.now();
    const { stdout, stderr } = spawnSync(process.execPath, [cli, ...argv], {
      cwd: dir,
      encoding: 'utf8',
      maxBuffer: 2 ** 26,
    });
    if (!stdout.replaceAll(',', '').includes(expected))
      throw new Error(`${argv.join(' ')}: ${stderr}${stdout.slice(-500)}`);
    return performance.now() - began;
  };
  const runs = Array.from({ length: Math.min(rounds, 3) }, () => ({
    validate: time(' 0 errors', 'validate', '0'),
    one: time('\n1 change', 'diff', '--from', '0', '1'),
    all: time(`\n${count} changes`, 'diff', '--from', '0', String(count)),
  }));
  return (['one', 'all'] as const).map((which) =>
    ratioOf(
      `${shown(count)} routes, ${which} changed: time ÷ validate`,
      3,
      runs.map((run) => run[which]),
      runs.map((run) => run.validate),
    ),
  );
}
