import { appendFile, mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ObjectWitness } from '#test/support/suites/object-source-contract.ts';
import type { ObjectSource } from './object-event.ts';
import { fileSource } from '#test/support/extensions.ts';

let folder = '';
let witness = new ObjectWitness();
let source: ObjectSource;

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'steps-'));
  witness = new ObjectWitness();
});

afterEach(async () => {
  await source[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});

const at = (name: string) => path.join(folder, name);
const put = (name: string, text: string) => writeFile(at(name), text);
const server = (name: string, port = 80) => `kind: HTTPServer\nname: ${name}\nport: ${port}\n`;
const pipeline = (...bodies: readonly string[]) =>
  `kind: Pipeline\nname: p\nfilters:\n${bodies.map((body, n) => `- name: f${n}\n  kind: Mock\n  rules:\n  - body: ${body}\n`).join('')}`;
const portOf = (name: string): unknown => witness.objects.get(`HTTPServer/default/${name}`)?.spec['port'];
const removed = () => witness.batches.flat().filter(({ type }) => type === 'delete');

async function start(settledMs: number): Promise<void> {
  source = fileSource(folder, { settledMs });
  await source.start(witness.listen);
}

/** Resolves once all earlier writes have been read. */
async function read(): Promise<void> {
  const name = `seen-${witness.batches.length}`;
  await put(`${name}.yaml`, server(name));
  await witness.until(() => portOf(name) === 80);
}

/** Milliseconds until objects missing from a file count as removed. No test runs this long. */
const never = 3_600_000;

describe('while a file is being written', () => {
  const before = `${server('a', 1)}---\n${pipeline('one', 'two')}`;

  it.each([
    ['nothing', ''],
    ['a comment', '# generated\n'],
    ['the first of two objects, changed', server('a', 2)],
    ['an object that is cut off between two lines', `${server('a', 2)}---\n${pipeline('one')}`],
    ['an object that is cut off within a value', `${server('a', 2)}---\n${pipeline('one', 'two').slice(0, -2)}`],
    ['an object that cannot be read yet', `${server('a', 2)}---\nkind: Pipeline\nname: p\nfilters: [`],
    ['an object without its name', `${server('a', 2)}---\nkind: Pipeline\n`],
    ['a list that has no entry yet', `${server('a', 2)}---\nkind: Pipeline\nname: p\nfilters:\n`],
  ])('all its objects stay unchanged: %s', async (_, text) => {
    await put('m.yaml', before);
    await start(never);
    await put('m.yaml', text);
    await read();
    expect([portOf('a'), removed(), witness.findings()]).toEqual([1, [], []]);
    expect(witness.objects.get('Pipeline/default/p')?.spec['filters']).toHaveLength(2);
    await put('m.yaml', `${server('a', 3)}---\n${pipeline('one', 'two')}`);
    await witness.until(() => portOf('a') === 3);
    expect(removed()).toEqual([]);
  });

  it('additions and changes are reported at once, even from a second command', async () => {
    await put('m.yaml', before);
    await start(never);
    await appendFile(at('m.yaml'), `---\n${server('b', 1)}`);
    await witness.until(() => portOf('b') === 1);
    await put('m.yaml', `${before.replace('port: 1', 'port: 2')}---\n${server('b', 2)}`);
    await witness.until(() => portOf('b') === 2);
    expect(portOf('a')).toBe(2);
  });

  it('an editor may remove and recreate it', async () => {
    await put('m.yaml', before);
    await start(never);
    await rm(at('m.yaml'));
    await read();
    await put('m.yaml', before.replace('port: 1', 'port: 2'));
    await witness.until(() => portOf('a') === 2);
    expect(removed()).toEqual([]);
  });
});

describe('an object that moves to another file never disappears:', () => {
  it.each([
    ['a.yaml', 'b.yaml'],
    ['b.yaml', 'a.yaml'],
  ])('%s is renamed to %s', async (from, to) => {
    await put(from, server('x', 1));
    await start(never);
    await rename(at(from), at(to));
    await witness.until(() => witness.objects.get('HTTPServer/default/x')?.location === `${to}:1`);
    await put(to, server('x', 2));
    await witness.until(() => portOf('x') === 2);
    expect([removed(), witness.findings()]).toEqual([[], []]);
  });

  it('a file is split, and the original is shortened first', async () => {
    await put('a.yaml', `${server('x', 1)}---\n${server('y', 1)}`);
    await start(never);
    await put('a.yaml', server('x', 1));
    await read();
    await put('b.yaml', server('y', 2));
    await witness.until(() => portOf('y') === 2);
    expect([removed(), witness.findings()]).toEqual([[], []]);
  });

  it('an object in two files keeps its version from the first while that file is being written', async () => {
    await put('a.yaml', server('x', 1));
    await put('b.yaml', server('x', 2));
    await start(never);
    await put('a.yaml', '# generated\n');
    await read();
    expect(portOf('x')).toBe(1);
  });
});

describe('intended removals take effect:', () => {
  it('for an object, a file, and a folder of files', async () => {
    await mkdir(at('team'));
    await put('team/a.yaml', server('a'));
    await put('b.yaml', server('b'));
    await put('c.yaml', `${server('c')}---\n${server('d')}`);
    await start(50);
    await put('c.yaml', server('d', 2));
    await witness.until(() => witness.names().join() === 'HTTPServer/a,HTTPServer/b,HTTPServer/d');
    expect(portOf('d')).toBe(2);
    await rm(at('b.yaml'));
    await witness.until(() => witness.objects.size === 2);
    await rm(at('team'), { recursive: true });
    await witness.until(() => witness.names().join() === 'HTTPServer/d');
  });

  it('even in a file that is rewritten constantly', async () => {
    await put('a.yaml', server('a'));
    await start(10);
    for (let n = 0; witness.objects.size > 0; n++) await put('a.yaml', `# ${n}\n`);
  });
});
