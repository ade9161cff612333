import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import pins from '#hack/launcher/node-pins.json' with { type: 'json' };
import { testedNode, warnOfUntestedNode } from '#proxy/common/process/build.ts';
import lockfile from '../../package-lock.json' with { type: 'json' };

const script = `${import.meta.dirname}/check-node.sh`;

it('pins one version of Node for the tests, the image, the launcher on Linux and the warning', () => {
  expect(lockfile.packages['hack/build/project-node'].optionalDependencies.node).toBe(testedNode);
  expect(lockfile.packages['node_modules/node'].version).toBe(testedNode);
  expect([pins['linux-x64'].version, pins['linux-arm64'].version]).toEqual([testedNode, testedNode]);
});

/** Runs the script in a tree whose Node is another program. */
function checkOtherProgram(pinned: object, ...flags: string[]) {
  using folder = mkdtempDisposableSync(`${tmpdir()}/check-node-`);
  for (const name of ['hack/launcher', 'node_modules/node/bin'])
    mkdirSync(`${folder.path}/${name}`, { recursive: true });
  cpSync(script, `${folder.path}/hack/build/check-node.sh`);
  cpSync(`${import.meta.dirname}/project-node`, `${folder.path}/hack/build/project-node`, { recursive: true });
  writeFileSync(`${folder.path}/hack/launcher/node-pins.json`, JSON.stringify(pinned));
  writeFileSync(`${folder.path}/node_modules/node/bin/node`, 'another program');
  const { status, stderr } = spawnSync('sh', [`${folder.path}/hack/build/check-node.sh`, ...flags]);
  return [status, String(stderr)];
}

it('accepts the installed Node, and refuses another program in its place', () => {
  expect(spawnSync('sh', [script]).status).toBe(0);
  const pinned = { [`${process.platform}-${process.arch}`]: pins['linux-x64'] };
  expect(checkOtherProgram(pinned)).toEqual([1, expect.stringContaining(`is not that of Node ${testedNode}`)]);
});

it('warns on a platform that has no digest of this version, and fails there for the image', () => {
  const older = { [`${process.platform}-${process.arch}`]: { ...pins['linux-x64'], version: '26.0.0' } };
  expect(checkOtherProgram(older)).toEqual([0, expect.stringContaining('the program is not checked')]);
  expect(checkOtherProgram(older, '--required')[0]).toBe(1);
});

const major = Number.parseInt(testedNode);

it.each([
  ['26.0.0', [expect.stringContaining('older')]],
  ['26.9.0', [expect.stringContaining('older')]],
  [testedNode, []],
  [`${major}.999.0`, []],
  [`${major + 1}.0.0-pre`, [expect.stringContaining('newer')]],
])('warns on Node %s only if it is older than the tested one, or of a newer major version', (node, expected) => {
  const warnings: string[] = [];
  warnOfUntestedNode({ warn: (_, message) => warnings.push(message) }, node);
  expect(warnings).toEqual(expected);
});
