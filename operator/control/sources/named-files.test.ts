import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { manifest, pipeline } from '#test/support/fixtures/manifests.ts';
import { describeObjectSource, ObjectWitness } from '#test/support/suites/object-source-contract.ts';
import { withNamedFiles } from './named-files.ts';
import type { ObjectSource } from './object-event.ts';
import { fileSource } from '#test/support/extensions.ts';
import { kinds } from '#operator/startup/extensions.ts';

let folder = '';
let witness = new ObjectWitness();
let source: ObjectSource;

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'named-'));
  witness = new ObjectWitness();
  source = withNamedFiles(fileSource(folder), folder, kinds);
});

afterEach(async () => {
  await source[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});

const start = () => source.start(witness.listen);
const put = (name: string, text: string) => writeFile(path.join(folder, name), text);
const naming = (name: string, ...files: string[]) => {
  const rules = files.map((file) => ({ match: {}, code: 200, body: { valueFrom: { file } } }));
  return manifest(pipeline(name, [{ name: 'mock', kind: 'Mock', rules }]));
};

/** The file as a pipeline sees it: its text, or its error. */
function seen(owner: string, file: string): string | undefined {
  const reported = witness.objects.get(`File//Pipeline/default/${owner} ${file}`);
  if (reported === undefined) return undefined;
  const { data, fault, remedy } = reported.spec as Readonly<Record<string, string>>;
  return data === undefined ? `${fault}; ${remedy}` : Buffer.from(data, 'base64').toString();
}

describeObjectSource('a folder of files with those that they name', async () => {
  const place = await mkdtemp(path.join(tmpdir(), 'named-'));
  const files = withNamedFiles(fileSource(place), place, kinds);
  return {
    source: files,
    put: (kind, name, spec) => {
      const object = { apiVersion: 'easegress.megaease.com/v1alpha1', kind, metadata: { name }, spec };
      return writeFile(path.join(place, `${kind}-${name}.yaml`), JSON.stringify(object));
    },
    remove: (kind, name) => rm(path.join(place, `${kind}-${name}.yaml`)),
    async [Symbol.asyncDispose]() {
      await files[Symbol.asyncDispose]();
      await rm(place, { recursive: true, force: true });
    },
  };
});

describe('a file that a filter names', () => {
  it("is delivered with the object, and resolved relative to the manifest's folder", async () => {
    await mkdir(path.join(folder, 'sub'));
    await put('text', 'outer');
    await put('sub/text', 'inner');
    await put('a.yaml', naming('a', 'text'));
    await put('sub/b.yaml', naming('b', 'text', '../text'));
    await start();
    expect(witness.batches).toHaveLength(1);
    expect([seen('a', 'text'), seen('b', 'text'), seen('b', '../text')]).toEqual(['outer', 'inner', 'outer']);
  });

  it('is tracked as it changes, disappears, returns, and is no longer referenced', async () => {
    await put('text', 'one');
    await put('a.yaml', naming('a', 'text'));
    await start();
    await put('text', 'another');
    await witness.until(() => seen('a', 'text') === 'another');
    await rm(path.join(folder, 'text'));
    await witness.until(() => seen('a', 'text') === 'does not exist; create it or correct the path');
    await put('text', 'back');
    await witness.until(() => seen('a', 'text') === 'back');
    await put('a.yaml', naming('a'));
    await witness.until(() => seen('a', 'text') === undefined);
  });

  it('is not read as a manifest, whatever its name', async () => {
    await put('keys.json', '{"keys": []}');
    await put('a.yaml', naming('a'));
    await start();
    expect(witness.findings()).toEqual([expect.stringContaining('NotAnObject keys.json:1')]);
    await put('a.yaml', naming('a', 'keys.json'));
    await witness.until(() => seen('a', 'keys.json') === '{"keys": []}');
    expect(witness.findings()).toEqual([]);
    await put('keys.json', '{"keys": [1]}');
    await witness.until(() => seen('a', 'keys.json') === '{"keys": [1]}');
    expect(witness.findings()).toEqual([]);
  });

  it('is read from outside the folder only by an absolute path', async () => {
    const outside = await mkdtemp(path.join(tmpdir(), 'named-'));
    await writeFile(path.join(outside, 'key'), 'secret');
    await symlink(path.join(outside, 'key'), path.join(folder, 'link'));
    const files = [path.join(outside, 'key'), `../${path.basename(outside)}/key`, 'link', '.'];
    await put('a.yaml', naming('a', ...files));
    await start();
    expect(files.map((file) => seen('a', file))).toEqual([
      'secret',
      'is not in the folder of manifests; move it there, or use its absolute path',
      'cannot be read; the link points outside the folder; copy the file into it',
      'cannot be read; it is not a regular file; replace it with one',
    ]);
    await rm(outside, { recursive: true });
  });
});
