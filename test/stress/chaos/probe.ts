// Measures a proxy: its memory after a forced garbage collection in all threads, and its open handles.

import { debugPage, type Member } from '#test/support/gateway/fleet.ts';

export interface Probe {
  readonly rss: number;
  readonly heapUsed: number;
  readonly resources: Readonly<Record<string, number>>;
}

export function probe(member: Member): Promise<Probe> {
  return debugPage<Probe>(member, 'memory');
}

export function percentOf(growth: number): string {
  return ((growth - 1) * 100).toFixed(0);
}

export function mb(bytes: number | undefined): number {
  return Math.round((bytes ?? 0) / 1024 / 1024);
}
