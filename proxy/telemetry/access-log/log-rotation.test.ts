import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { lineOf } from '#test/support/gateway/log-lines.ts';
import { LogRotation } from './log-rotation.ts';
import { LogWriter } from './log-writer.ts';

describe('the rotation of the access log', () => {
  let dir = '';
  let file = '';
  let lock = new Int32Array(1);
  let seen = { rotations: 0, dropped: 0, reported: [] as (string | null)[] };
  let writers: LogWriter[] = [];

  beforeEach(() => {
    dir = mkdtempSync(path.join(tmpdir(), 'log-rotation-'));
    file = path.join(dir, 'access.log');
    lock = new Int32Array(1);
    seen = { rotations: 0, dropped: 0, reported: [] };
    writers = [];
  });
  afterEach(async () => {
    await Promise.all(writers.map((writer) => writer.close()));
    rmSync(dir, { recursive: true });
  });

  /** The writer of one thread. Its function resolves when the line is written or dropped. */
  function thread(maxFiles: number, maxBytes = 4): (line: string) => Promise<void> {
    let notify = (): void => undefined;
    const writer = new LogWriter({
      place: file,
      flushLength: 1,
      rotation: new LogRotation({ file, maxBytes, maxFiles, lock, rotated: () => seen.rotations++ }),
      counted(_, dropped) {
        seen.dropped += dropped;
        notify();
      },
      troubled: (error) => seen.reported.push(error?.message.split(':')[0] ?? null),
    });
    writers.push(writer);
    return (line) =>
      new Promise((resolve) => {
        notify = resolve;
        writer.line(lineOf(line));
      });
  }

  const files = (): Record<string, string> =>
    Object.fromEntries(readdirSync(dir).map((name) => [name, readFileSync(path.join(dir, name), 'utf8')]));

  it('keeps the newest files, each within the size limit', async () => {
    const write = thread(2);
    for (const line of 'abcdefg') await write(line);
    expect(files()).toEqual({ 'access.log': 'g\n', 'access.log.1': 'e\nf\n', 'access.log.2': 'c\nd\n' });
    expect(seen.rotations).toBe(3);
  });

  it('loses no line when several threads write at once', async () => {
    const lines = ['a', 'b', 'c'].map((name) => Array.from({ length: 40 }, (_, i) => `${name}${i}`));
    await Promise.all(
      lines.map(async (own) => {
        const write = thread(100, 60);
        for (const line of own) await write(line);
      }),
    );
    expect(Object.values(files()).join('').trimEnd().split('\n').toSorted()).toEqual(lines.flat().toSorted());
    expect(readdirSync(dir).length).toBeGreaterThan(1);
    expect(seen.reported).toEqual([]);
  });

  it('counts the file of an earlier run, and replaces one that was deleted', async () => {
    writeFileSync(file, 'old\n');
    const write = thread(1);
    await write('a');
    rmSync(file);
    await write('b');
    expect(files()).toEqual({ 'access.log': 'b\n', 'access.log.1': 'old\n' });
  });

  it('keeps writing while another thread has the lock', async () => {
    const write = thread(1);
    lock[0] = 1;
    for (const line of 'abc') await write(line);
    lock[0] = 0;
    await write('d');
    expect(files()).toEqual({ 'access.log': 'd\n', 'access.log.1': 'a\nb\nc\n' });
  });

  it('drops lines while the file cannot be renamed, reports it once, and recovers', async () => {
    mkdirSync(`${file}.1`);
    const write = thread(1);
    for (const line of 'abcd') await write(line);
    rmSync(`${file}.1`, { recursive: true });
    await write('e');
    expect(seen).toEqual({ rotations: 1, dropped: 2, reported: ['EISDIR', null] });
    expect(files()).toEqual({ 'access.log': 'e\n', 'access.log.1': 'a\nb\n' });
  });
});
