import { execFile } from 'node:child_process';
import { appendFileSync, globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import type { Log } from '#proxy/common/process/log.ts';
import { createLogger } from '#proxy/common/process/logger.ts';
import { allowLoggedError, outputReader, takeUnexpectedErrors, watchedLog, watchLogFile } from './logged-errors.ts';

const throughOutput = (format: 'json' | 'text'): Log =>
  createLogger({ level: 'info', format, destination: { write: outputReader() } });

it.each([
  ['in the same process', watchedLog()],
  ['as JSON', throughOutput('json')],
  ['as text', throughOutput('text')],
])('notices errors and bugs that are logged %s, unless they are allowed', (_, log) => {
  allowLoggedError('on purpose');
  log.info({ path: ' error ' }, 'started');
  log.warn({ err: new Error('refused') }, 'degraded');
  log.error({}, 'on purpose');
  log.error({}, 'broken');
  log.warn({ err: new TypeError('x is undefined') }, 'a hidden bug');
  expect(takeUnexpectedErrors()).toEqual([expect.stringContaining('broken'), expect.stringContaining('a hidden bug')]);
});

it('reads a log file once, also after the file is deleted', () => {
  {
    using folder = mkdtempDisposableSync(`${tmpdir()}/logged-errors-`);
    writeFileSync(`${folder.path}/log`, '{"level":"error","msg":"first"}\n{"level":"err');
    watchLogFile(`${folder.path}/log`);
    expect(takeUnexpectedErrors()).toEqual([expect.stringContaining('first')]);
    appendFileSync(`${folder.path}/log`, 'or","msg":"second"}\n');
  }
  expect(takeUnexpectedErrors()).toEqual([expect.stringContaining('second')]);
});

it('reads along with a process of the gateway', async () => {
  const line = '{"level":"error","msg":"broken"}';
  const { stderr } = await promisify(execFile)('sh', ['-c', `echo '${line}' >&2`, 'easegress.js']);
  expect([stderr, takeUnexpectedErrors()]).toEqual([`${line}\n`, [line]]);
});

it.fails('fails a test whose gateway logs an error while the test cleans up', ({ onTestFinished }) => {
  onTestFinished(() => watchedLog().error({}, 'broken'));
});

it('watches every gateway that a test starts in its own process', () => {
  const files = globSync(['{operator,proxy,test}/**/*.test.ts', 'test/support/**/*.ts']);
  const unwatched = files.filter((file) => {
    const text = readFileSync(file, 'utf8');
    return /^import .*\bstart(?:Proxy|Operator|Sidecar|Runner|\w*Control)\b/m.test(text) && /\blogTo\(/.test(text);
  });
  expect(unwatched, 'replace logTo with watchedLog').toEqual([]);
});
