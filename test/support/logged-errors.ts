// Collects the errors that the gateways of a test log. The gateway survives most of its bugs, so without this list a
// test would stay green over a bug. fail-on-logged-errors.ts fails the test during which such a line appears.
//
// A line counts if its level is `error`, or if it carries the stack of an exception. A test that provokes such a line
// on purpose calls `allowLoggedError` first.

import { closeSync, openSync, readFileSync } from 'node:fs';
import { logTo, type Log, type LogFields, type LogLevel } from '#proxy/common/process/log.ts';
import { framesOf, isBug } from '#proxy/common/process/stacks.ts';

/** Benchmarks share the helpers that start gateways, but never empty the list. */
const maxErrors = 100;

const errors: string[] = [];
let allowed: (string | RegExp)[] = [];
/** Null outside a test file. */
let logFiles: Map<string, { fd: number; reader: (text: string) => void }> | null = null;

/**
 * Lets the gateways log errors whose message or fields match. The permission lasts until the end of the test file,
 * because a gateway that several tests share can log the line after the provoking test has ended.
 */
export function allowLoggedError(...patterns: (string | RegExp)[]): void {
  allowed.push(...patterns);
}

/** Returns the log for a gateway in the test's own process. `write` gets every line. */
export function watchedLog(write?: (level: LogLevel, fields: LogFields, message: string) => void): Log {
  return logTo((level, fields, message) => {
    const { err } = fields;
    const hasStack = Array.isArray(fields['stack']) || isBug(err);
    if (level === 'error' || hasStack) {
      const details = JSON.stringify(fields, (_, value) => (value instanceof Error ? String(value) : printable(value)));
      record([`${message} ${details}`, ...framesOf(err)].join('\n    at '));
    }
    write?.(level, fields, message);
  });
}

function printable(value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}

/** Returns a function that takes the standard error of a gateway's process in pieces, as JSON or as text. */
export function outputReader(): (text: string) => void {
  let unfinished = '';
  /** The text format prints the frames of a stack on lines of their own, after this line. */
  let entry = { line: '', isRecorded: false };
  return (text) => {
    const lines = (unfinished + text).split('\n');
    unfinished = lines.pop() ?? '';
    for (const line of lines) {
      const isFrame = line.startsWith('    at ');
      if (!isFrame) entry = { line, isRecorded: false };
      if (entry.isRecorded || !(isFrame || /^\{"level":"error"|^\{.*"stack":\[|^\d\d:\d\d:\d\d error /.test(line)))
        continue;
      entry.isRecorded = true;
      record(isFrame ? `${entry.line}\n${line}` : line);
    }
  };
}

/** Watches the file to which a gateway's process writes its log. The test may delete the file before it ends. */
export function watchLogFile(file: string): void {
  if (logFiles?.has(file) === false) logFiles.set(file, { fd: openSync(file, 'r'), reader: outputReader() });
}

/** Returns the errors that were logged since the last call, except for the allowed ones. */
export function takeUnexpectedErrors(): string[] {
  // Each read continues where the previous read of the descriptor ended.
  for (const { fd, reader } of logFiles?.values() ?? []) reader(readFileSync(fd, 'utf8'));
  return errors.splice(0).filter((line) => !isAllowed(line));
}

/** Forgets the permissions and log files of the previous test file, because test files share their processes. */
export function beginTestFile(): void {
  for (const { fd } of logFiles?.values() ?? []) closeSync(fd);
  logFiles = new Map();
  allowed = [];
  errors.length = 0;
}

function record(line: string): void {
  if (errors.length < maxErrors && !isAllowed(line)) errors.push(line);
}

function isAllowed(line: string): boolean {
  return allowed.some((pattern) => (typeof pattern === 'string' ? line.includes(pattern) : pattern.test(line)));
}
