// A standalone listener with HTTP/3, and its counters.

import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { createMetrics } from '#proxy/common/process/metrics/metrics.ts';
import { registerStats } from '#proxy/features/http3/stats.ts';
import { loadHttp3 } from '#proxy/features/http3/transport/load.ts';
import { createArena, SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import { testAuthority } from '../fixtures/tls.ts';
import { startTls, type TlsListener, type TlsListenerOptions } from './tls-listener.ts';

export const authority = testAuthority('quic');

export interface Http3Listener extends TlsListener {
  readonly address: string;
  readonly logs: string[];
  stat(name: string): Promise<number>;
}

export async function startHttp3(
  options: TlsListenerOptions & { readonly stateDir?: string } = {},
  tls: Partial<TlsContent> = {},
): Promise<Http3Listener> {
  const logs: string[] = [];
  const log = logTo((_level, _fields, message) => logs.push(message));
  const memory = createArena(100_000);
  const arena = new SharedArena(memory, () => {});
  const metrics = createMetrics(log);
  registerStats(metrics, memory);
  const shared = (key: string, slots: number) => arena.counters(key, slots);
  const transportOf = await loadHttp3({ index: 0, group: undefined, shared, stateDir: options.stateDir ?? '', log });
  const content = { http3: true as const, ...options.content };
  const started = await startTls({ a: [authority.server('a.test'), 'a.test'] }, tls, {
    ...options,
    content,
    transportOf,
  });
  const stat = async (name: string) =>
    Number(new RegExp(`^easegress_http3_${name} (\\d+)`, 'm').exec(await metrics.render())?.[1]);
  return { ...started, address: `127.0.0.1:${started.listener.port}`, logs, stat };
}
