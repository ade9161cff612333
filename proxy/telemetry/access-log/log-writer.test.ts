import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  openSync,
  readSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { isLinux } from '#test/support/platform.ts';
import { lineOf } from '#test/support/gateway/log-lines.ts';
import { LogWriter } from './log-writer.ts';

describe('the writer of the access log', () => {
  let dir = '';
  let file = '';
  let reported: (string | null)[] = [];
  let written = 0;
  let dropped = 0;
  const troubled = (error: Error | null): void => void reported.push(error?.message.split(':')[0] ?? null);
  let notify: () => void = () => undefined;
  const counted = (more: number, less: number): void => {
    written += more;
    dropped += less;
    notify();
  };

  beforeEach(() => {
    dir = mkdtempSync(path.join(tmpdir(), 'log-writer-'));
    file = path.join(dir, 'access.log');
    reported = [];
    written = 0;
    dropped = 0;
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  it('writes a small batch after a while', async () => {
    const writer = new LogWriter({ place: file, counted, troubled, flushMs: 1 });
    const over = new Promise<void>((resolve) => (notify = resolve));
    writer.line(lineOf('a'));
    writer.line(lineOf('ü'));
    await over;
    expect(readFileSync(file, 'utf8')).toBe('a\nü\n');
    expect(written).toBe(2);
  });

  it('writes all lines in order when it is closed, and none afterwards', async () => {
    const writer = new LogWriter({ place: file, counted, troubled, flushMs: 1e6, flushLength: 100 });
    const lines = Array.from({ length: 500 }, (_, index) => `line ${index}`);
    for (const line of lines) writer.line(lineOf(line));
    await writer.close();
    writer.line(lineOf('late'));
    expect(readFileSync(file, 'utf8')).toBe(`${lines.join('\n')}\n`);
    expect([written, dropped]).toEqual([500, 1]);
  });

  it('drops and counts lines that the descriptor does not accept in time', async () => {
    const writer = new LogWriter({ place: file, counted, troubled, flushMs: 1e6, flushLength: 10, maxLength: 100 });
    for (let i = 0; i < 1000; i++) writer.line(lineOf('0123456789'));
    await writer.close();
    expect(dropped).toBeGreaterThan(900);
    expect(written + dropped).toBe(1000);
    expect(readFileSync(file, 'utf8').split('\n').length - 1).toBe(written);
  });

  it('keeps room for other owners while one owner writes more than the descriptor accepts', async () => {
    const writer = new LogWriter({ place: file, counted, troubled, flushLength: 10, maxLength: 1000 });
    for (let i = 0; i < 1000; i++) writer.line(lineOf('0123456789'), 'noisy');
    for (let i = 0; i < 10; i++) writer.line(lineOf('quiet'), 'quiet');
    await writer.close();
    expect(dropped).toBeGreaterThan(900);
    expect(readFileSync(file, 'utf8').match(/quiet/g)).toHaveLength(10);
  });

  it('starts a new file without a signal when its file was deleted', async () => {
    const writer = new LogWriter({ place: file, counted, troubled, lookMs: 0 });
    rmSync(file);
    writer.line(lineOf('a'));
    await writer.close();
    expect(readFileSync(file, 'utf8')).toBe('a\n');
  });

  it.runIf(isLinux)('drops lines that cannot be written, reports that once, and resumes when it can', async () => {
    symlinkSync('/dev/full', file);
    const writer = new LogWriter({ place: file, counted, troubled, flushMs: 1 });
    const over = (): Promise<void> => new Promise((resolve) => (notify = resolve));
    for (const line of ['a', 'b']) {
      writer.line(lineOf(line));
      await over();
    }
    expect([written, dropped, reported]).toEqual([0, 2, ['ENOSPC']]);
    rmSync(file);
    writer.reopen();
    for (const line of ['c', 'd']) {
      writer.line(lineOf(line));
      await over();
    }
    await writer.close();
    expect([written, dropped, reported]).toEqual([2, 2, ['ENOSPC', null]]);
    expect(readFileSync(file, 'utf8')).toBe('c\nd\n');
  });

  it('counts the lines that fitted on a full disk, and starts a new line after the torn one', () => {
    // A file size limit behaves like a full disk. The script then makes room by removing the first line.
    const script = `
      import { readFileSync, writeFileSync } from 'node:fs';
      import { LogWriter } from ${JSON.stringify(import.meta.resolve('./log-writer.ts'))};
      const place = process.argv[1];
      const lineOf = (text) => ({ bytes: Buffer.from(text), length: text.length });
      const writer = new LogWriter({ place, flushMs: 1, troubled() {}, counted(written, dropped) {
        console.log(written, dropped);
        if (dropped === 0) return;
        writeFileSync(place, readFileSync(place).subarray(500));
        writer.line(lineOf('next'));
      } });
      for (const letter of 'ab') writer.line(lineOf(letter.repeat(499)));`;
    const command = ['-c', 'ulimit -f 1; exec "$@"', 'sh', process.execPath, '--input-type=module', '-e', script, file];
    expect(execFileSync('sh', command, { encoding: 'utf8' })).toBe('1 1\n1 0\n');
    expect(readFileSync(file, 'utf8')).toBe(`${'b'.repeat(12)}\nnext\n`);
  });

  it.runIf(isLinux)('keeps lines whole when threads share a pipe with a slow reader', async () => {
    execFileSync('mkfifo', [file]);
    const reader = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
    const lines = ['a', 'b'].map((letter) => letter.repeat(700));
    const writers = lines.map((line) => {
      const writer = new LogWriter({ place: file, isShared: true, counted, troubled, flushMs: 1 });
      for (let i = 0; i < 300; i++) writer.line(lineOf(line));
      return writer;
    });
    let text = '';
    const piece = Buffer.alloc(8192);
    const readPiece = (): number => {
      const size = readSync(reader, piece);
      text += piece.toString('utf8', 0, size);
      return text.length;
    };
    await expect.poll(readPiece, { interval: 2, timeout: 20_000 }).toBe(600 * 701);
    await Promise.all(writers.map((writer) => writer.close()));
    closeSync(reader);
    expect(new Set(text.trimEnd().split('\n'))).toEqual(new Set(lines));
    expect([written, dropped]).toEqual([600, 0]);
  });

  it('retries with every batch to open a file that cannot be opened', async () => {
    file = path.join(dir, 'later', 'access.log');
    const writer = new LogWriter({ place: file, counted, troubled, flushMs: 1 });
    const dropping = new Promise<void>((resolve) => (notify = resolve));
    writer.line(lineOf('a'));
    await dropping;
    mkdirSync(path.dirname(file));
    writer.line(lineOf('b'));
    await writer.close();
    expect([written, dropped, reported]).toEqual([1, 1, ['ENOENT', null]]);
    expect(readFileSync(file, 'utf8')).toBe('b\n');
  });

  it('continues in a new file when the previous file was moved away', async () => {
    const writer = new LogWriter({ place: file, counted, troubled, flushMs: 1 });
    const over = new Promise<void>((resolve) => (notify = resolve));
    writer.line(lineOf('a'));
    await over;
    renameSync(file, `${file}.1`);
    writer.reopen();
    writer.line(lineOf('b'));
    await writer.close();
    expect([readFileSync(`${file}.1`, 'utf8'), readFileSync(file, 'utf8')]).toEqual(['a\n', 'b\n']);
  });
});
