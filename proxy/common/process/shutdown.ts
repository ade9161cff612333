// Signal handling. The first SIGTERM or SIGINT starts a graceful shutdown, and a second exits immediately. With a
// terminal, SIGHUP means that it was closed and starts a graceful shutdown. Without one, SIGHUP reopens the log, like
// SIGUSR1.

import { isatty } from 'node:tty';

export interface ShutdownSignal extends Disposable {
  /** Aborted by the first signal. */
  readonly signal: AbortSignal;
  /** Starts a graceful shutdown from inside the process. */
  request(): void;
}

const signals = ['SIGTERM', 'SIGINT'] as const;

/** npm and npx forward signals that the terminal has already delivered, so one Ctrl-C arrives twice. */
const samePressMs = 300;

/** `second` is called for a signal that arrives during shutdown. */
export function onShutdown(second: () => void, clock: () => number = () => performance.now()): ShutdownSignal {
  const controller = new AbortController();
  let first: { readonly name: string; readonly at: number } | null = null;
  const receive = (name: string): void => {
    if (first !== null && first.name === name && clock() - first.at < samePressMs) return;
    first ??= { name, at: clock() };
    if (controller.signal.aborted) second();
    else controller.abort();
  };
  const hangUp = (): void => controller.abort();
  for (const name of signals) process.on(name, receive);
  if (isatty(0)) process.on('SIGHUP', hangUp);
  return {
    signal: controller.signal,
    request: () => controller.abort(),
    [Symbol.dispose]() {
      for (const name of signals) process.off(name, receive);
      process.off('SIGHUP', hangUp);
    },
  };
}

/** Calls `reopen` for SIGUSR1, and for SIGHUP of a process without a terminal. */
export function onReopen(reopen: () => void): Disposable {
  const names = isatty(0) ? (['SIGUSR1'] as const) : (['SIGUSR1', 'SIGHUP'] as const);
  for (const name of names) process.on(name, reopen);
  return {
    [Symbol.dispose]() {
      for (const name of names) process.off(name, reopen);
    },
  };
}
