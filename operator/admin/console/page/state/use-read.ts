// Keeps a view current by polling. A hidden or paused page sends no requests, so it costs the proxies nothing.

import { useLayoutEffect, useState } from 'preact/hooks';
import type { ConsoleReads } from '#operator/admin/console/api.ts';
import { Cell } from './cell.ts';
import { read, type Fault, type Outcome } from './session.ts';

export const paused = new Cell(false);

export interface Reading<Value> {
  /** The last good response. It stays while another query loads, and while the operator is unavailable. */
  readonly value: Value | null;
  readonly fault: Fault | null;
}

export function useRead<Path extends keyof ConsoleReads>(
  path: Path,
  query: ConsoleReads[Path]['query'],
  intervalMs = 2000,
): Reading<ConsoleReads[Path]['response']> {
  return usePolled((signal) => read(path, query, { signal }), JSON.stringify([path, query]), intervalMs);
}

/** Starts over whenever `key` changes. */
export function usePolled<Value>(
  ask: (signal: AbortSignal) => Promise<Outcome<Value>>,
  key: unknown,
  intervalMs = 2000,
): Reading<Value> {
  const [reading, setReading] = useState<Reading<Value>>({ value: null, fault: null });
  useLayoutEffect(() => {
    const stop = new AbortController();
    const { signal } = stop;
    let timer: ReturnType<typeof setTimeout>;
    const load = async (): Promise<void> => {
      const outcome = await ask(signal);
      if (signal.aborted) return;
      if ('value' in outcome) setReading({ value: outcome.value, fault: null });
      else setReading(({ value }) => ({ value: isTemporary(outcome.fault) ? value : null, fault: outcome.fault }));
      timer = setTimeout(poll, intervalMs);
    };
    const poll = (): void => {
      if (document.hidden || paused.value) timer = setTimeout(poll, 250);
      else void load();
    };
    void load();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [key, intervalMs]);
  return reading;
}

export function isTemporary({ status }: Fault): boolean {
  return status === 0 || status === 429 || status >= 500;
}
