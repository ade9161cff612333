// Vitest runs this file before each test file. It fails a test whose gateway has logged an error that the test did not
// allow (logged-errors.ts).

import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { afterAll, beforeEach } from 'vitest';
import { beginTestFile, outputReader, takeUnexpectedErrors } from './logged-errors.ts';

beginTestFile();
subscribe('child_process', watchChild);

// Registered as the first callback of the test, so that it runs after all of the test's own cleanup.
beforeEach(({ onTestFinished }) => onTestFinished(failOnErrors));
afterAll(() => {
  unsubscribe('child_process', watchChild);
  failOnErrors();
});

function failOnErrors(): void {
  const errors = takeUnexpectedErrors();
  if (errors.length === 0) return;
  const lines = errors.slice(0, 5).map((line) => line.slice(0, 2000));
  // The logged error comes first, because the report of a second try only has the first line.
  throw new Error(`the gateway logged: ${lines.join('\n')}\nIf the test means to cause that, call allowLoggedError.`);
}

/** Reads along with the standard error of every `easegress` process that a test starts, however the test starts it. */
function watchChild(message: unknown): void {
  const { process: child } = message as { process: ChildProcess };
  child.once('spawn', () => {
    const { stderr, spawnargs } = child;
    if (stderr === null || !spawnargs.some((word) => /(?:cli\.ts|easegress\.js)\b/.test(word))) return;
    // A `data` listener would drain the pipe, which some tests leave unread on purpose.
    const [read, push] = [outputReader(), stderr.push.bind(stderr)];
    stderr.push = (chunk, encoding) => {
      if (chunk !== null) read(String(chunk));
      return push(chunk, encoding);
    };
  });
}
