// A standalone listener with HTTP/3, and its counters.

import type { FleetValues } from '#proxy/common/contract/reports/fleet-topics.ts';
import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import { watchedLog } from '../logged-errors.ts';
import { createMetrics } from '#proxy/common/process/metrics/metrics.ts';
import { registerStats } from '#proxy/features/http3/stats.ts';
import { loadHttp3 } from '#proxy/features/http3/transport/load.ts';
import { DataThread, type ThreadDeps } from '#proxy/pipeline/data-thread.ts';
import { createArena, SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import { testAuthority } from '../fixtures/tls.ts';
import { startTls, type TlsListener, type TlsListenerOptions } from './tls-listener.ts';

export const authority = testAuthority('quic');

export interface Http3Listener extends TlsListener {
  readonly address: string;
  readonly logs: string[];
  readonly thread: DataThread;
  /** Sends the listener's last report again to all listeners of `fleet`, and returns the report. */
  report(): FleetValues;
  /** Stops the listener in the same steps as a proxy does at SIGTERM. */
  shutDown(deadlineMs?: number): Promise<void>;
  stat(name: string): Promise<number>;
}

interface Http3Options extends TlsListenerOptions {
  readonly stateDir?: string;
  /** The listeners that share this set receive each other's reports, as if through an operator. */
  readonly fleet?: Set<DataThread>;
}

export async function startHttp3(options: Http3Options = {}, tls: Partial<TlsContent> = {}): Promise<Http3Listener> {
  const logs: string[] = [];
  const log = watchedLog((_level, _fields, message) => logs.push(message));
  const memory = createArena(100_000);
  const arena = new SharedArena(memory, () => {});
  const metrics = createMetrics(log);
  registerStats(metrics, memory);
  const shared = arena.counters;
  const { fleet = new Set(), stateDir = '' } = options;
  let reported: FleetValues = {};
  const report = (values = reported): FleetValues => {
    reported = values;
    for (const member of fleet) member.receive('quic', values);
    return values;
  };
  const timer: ThreadDeps['timer'] = (ms, run) => {
    const running = setTimeout(run, ms).unref();
    return () => clearTimeout(running);
  };
  const thread = new DataThread({
    index: 0,
    count: 1,
    now: () => performance.now(),
    timer,
    shared,
    warn() {},
    report: (_topic, values) => void report(values),
  });
  fleet.add(thread);
  const http3 = await loadHttp3({ index: 0, group: undefined, shared, stateDir, log, thread });
  const started = await startTls({ a: [authority.server('a.test'), 'a.test'] }, tls, {
    ...options,
    content: { http3: true, ...options.content },
    transportOf: (_content, owner) => http3.open(owner),
  });
  const shutDown = async (deadlineMs = 60_000): Promise<void> => {
    http3.stop();
    await started.listener.drain(0, deadlineMs);
    await http3.close();
  };
  const stat = async (name: string) =>
    Number(new RegExp(`^easegress_http3_${name} (\\d+)`, 'm').exec(await metrics.render())?.[1]);
  return { ...started, address: `127.0.0.1:${started.listener.port}`, logs, thread, report, shutDown, stat };
}
