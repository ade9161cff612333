import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { build } from '#proxy/common/process/build.ts';
import { withVersion } from './version.ts';

it('finds the same version in the package, the chart, the image and the manual', () => {
  expect([...withVersion(build).keys()]).toEqual([]);
});

it('leaves no trace of the old version but that of dependencies', () => {
  const changed = withVersion('7.8.9-rc.1');
  expect(changed.size).toBe(8);
  for (const [file, text] of changed) if (!file.startsWith('package')) expect(text, file).not.toContain(build);
});

it('refuses a tag in place of a version', () => {
  expect(() => withVersion('v1.2.3')).toThrow('write one such as 1.2.3');
});

it('has a section of the changelog for this version', () => {
  expect(readFileSync(new URL('../../CHANGELOG.md', import.meta.url), 'utf8')).toContain(`\n## ${build}\n`);
});
