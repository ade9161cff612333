// Selects the requests that `easegress compare` sends, and counts those that it leaves out.

import type { Terminal } from '../terminal.ts';
import type { IngressPaths } from './ingress-paths.ts';
import { readRequests } from './request-list.ts';
import type { Probe } from './send.ts';

interface Selection {
  readonly requests: string;
  readonly methods: readonly string[];
  readonly host: string;
  readonly limit: number;
}

export interface GroupedProbe extends Probe {
  /** The Ingress, or the host if no Ingress has the path. */
  readonly group: string;
}

export async function selectProbes(
  selection: Selection,
  paths: IngressPaths,
  terminal: Terminal,
): Promise<{ probes: GroupedProbe[]; notes: string[] }> {
  const { requests, methods, limit } = selection;
  const notes: string[] = [];
  const all =
    requests === ''
      ? paths.requests().map((one) => ({ ...one, method: methods[0] ?? 'GET', upstream: '' }))
      : await readRequests(requests, terminal, notes);
  const skipped = new Map<string, number>();
  const skip = (why: string, count = 1): void => void skipped.set(why, (skipped.get(why) ?? 0) + count);
  const distinct = new Map<string, GroupedProbe>();
  for (const request of all) {
    if (request === null) {
      skip('lines without a request');
      continue;
    }
    const { method, target, upstream } = request;
    const host = request.host || (paths.hostOf(upstream, target) ?? selection.host);
    if (!methods.includes(method)) skip('requests whose method is not in --methods');
    else if (host === '') skip('requests whose host is unknown; pass their Ingresses, or set --host');
    else if (selection.host !== '' && host !== selection.host) skip('requests for other hosts');
    else {
      const ingress = paths.ingressOf(host, target);
      const group = ingress === undefined ? `Host ${host}` : `Ingress ${ingress}`;
      distinct.set(`${method} ${host}${target}`, { method, host, target, group });
    }
  }
  if (distinct.size > limit) skip('requests beyond --limit', distinct.size - limit);
  // Groups take turns, so that a busy Ingress does not use up the limit.
  const probes = [...Map.groupBy(distinct.values(), ({ group }) => group).values()]
    .flatMap((group) => group.map((probe, turn) => ({ probe, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .slice(0, limit)
    .map(({ probe }) => probe);
  return { probes, notes: [...notes, ...[...skipped].map(([why, count]) => `skipped (${count}): ${why}`)] };
}
