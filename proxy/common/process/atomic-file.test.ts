import { mkdtempDisposable, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createFile, replaceFile } from './atomic-file.ts';

function* breaksOff(): Generator<string> {
  yield 'half';
  throw new Error('disk full');
}

it('keeps the old content after a failed write, and cleans up temporary files, also those of a crash', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'atomic-file-'));
  const file = join(folder.path, 'key');
  await writeFile(join(folder.path, '.key.new'), 'left behind', { mode: 0o644 });
  await replaceFile(file, 'old');
  await expect(replaceFile(file, breaksOff())).rejects.toThrow('disk full');
  expect([await readFile(file, 'utf8'), await readdir(folder.path)]).toEqual(['old', ['key']]);
  expect((await stat(file)).mode & 0o777).toBe(0o600);
});

it.each([
  ['with', undefined],
  ['without', () => Promise.reject(Object.assign(new Error('operation not permitted'), { code: 'EPERM' }))],
])('lets one of several writers create a file, on a volume %s hard links', async (_, link) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'atomic-file-'));
  const file = join(folder.path, 'state', 'key');
  const created = await Promise.all(['0', '1', '2'].map((text) => createFile(file, text, link)));
  expect(created.filter(Boolean)).toHaveLength(1);
  expect(await readFile(file, 'utf8')).toBe(String(created.indexOf(true)));
});
