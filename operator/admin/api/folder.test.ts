// The admin API edits files that people have written. It must not lose what it was not asked to change.

import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { readYaml } from '#operator/resources/yaml/yaml.ts';
import type { Store } from '#operator/control/store.ts';
import { CustomData } from './custom-data.ts';
import { ManifestFolder } from './folder.ts';
import type { ObjectDeps } from './objects.ts';
import { readDocument, optionsOf } from '#test/support/extensions.ts';
import { kinds } from '#operator/startup/extensions.ts';

const pipeline = (name: string): string => `{ kind: Pipeline, name: ${name} }`;
const objectsIn = (text: string, file = ''): RawObject[] =>
  readYaml(text).documents.flatMap(({ value }) => readDocument(value, `${file}:1`).objects);

let dir: string;
let files: string;
let folder: ManifestFolder;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'easegress-folder-'));
  await mkdir((files = join(dir, 'enabled')));
  // This store acts as if it had already noticed every removal.
  const store = { get: () => undefined } as unknown as Store;
  folder = new ManifestFolder({ files, store, isServed: () => true, kinds });
});
afterEach(() => rm(dir, { recursive: true }));

async function written(file: string, text: string): Promise<RawObject[]> {
  await writeFile(join(files, file), text);
  return objectsIn(text, file);
}

it('changes no file if a list also holds objects of other programs', async () => {
  const list = `kind: List\nitems: [${pipeline('a')}, { apiVersion: apps/v1, kind: Deployment }]\n`;
  const objects = [...(await written('b.yaml', pipeline('b'))), ...(await written('list.yaml', list))];
  await expect(folder.remove(objects)).rejects.toThrow('list.yaml defines the object in a list');
  expect(await readdir(files)).toEqual(['b.yaml', 'list.yaml']);
});

it('removes many objects from a file at once, including a whole list', async () => {
  const many = Array.from({ length: 50 }, (_, index) => pipeline(`p${index}`));
  const parts = [pipeline('kept'), `[${pipeline('a')}, ${pipeline('b')}]`, ...many];
  await folder.remove((await written('all.yaml', parts.join('\n---\n'))).slice(1));
  expect(await readFile(join(files, 'all.yaml'), 'utf8')).toBe(`${pipeline('kept')}\n`);
});

it('removes a symlink with its last object, but not its target outside the folder', async () => {
  await writeFile(join(dir, 'shop.yaml'), pipeline('shop'));
  await symlink('../shop.yaml', join(files, 'shop.yaml'));
  await folder.remove(objectsIn(pipeline('shop'), 'shop.yaml'));
  expect([await readdir(files), await readdir(dir)]).toEqual([[], ['enabled', 'shop.yaml']]);
});

function customData(kind: string, fields: string): { data: CustomData; saved: RawObject[] } {
  const metadata = 'metadata: { name: custom-data, labels: { team: a } }';
  const [holder] = objectsIn(`apiVersion: v1\nkind: ${kind}\n${metadata}\n${fields}`);
  const saved: RawObject[] = [];
  const deps = {
    store: { get: (key: string) => (key.startsWith(kind) ? holder : undefined) },
    folder: { put: (object: RawObject) => Promise.resolve(void saved.push(object)) },
    compiling: optionsOf(),
  };
  return { data: new CustomData(deps as unknown as ObjectDeps), saved };
}

it.each([
  ['a value that is no text', 'data: { users: "ada: {}", limit: 5 }'],
  ['definitions that cannot be read', 'data: { _kinds: "[{ name: users }, { nam: typo }]" }'],
])('does not overwrite custom data with %s', async (_what, fields) => {
  const { data, saved } = customData('ConfigMap', fields);
  await expect(data.putKind({ name: 'new' })).rejects.toThrow('correct its manifest');
  expect(saved).toEqual([]);
});

it('keeps the labels and the other keys of the Secret with custom data', async () => {
  const { data, saved } = customData('Secret', 'data: { key: /+7d, users: e30= }');
  await data.putEntries('users', new Map([['ada', { password: 'x' }]]));
  expect(saved.map(({ labels, spec }) => ({ labels, spec }))).toEqual([
    { labels: { team: 'a' }, spec: { data: { key: '/+7d' }, stringData: { users: 'ada:\n  password: x\n' } } },
  ]);
});
