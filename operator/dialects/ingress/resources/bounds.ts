// Size limits of an Ingress, because each host and path costs time and memory in all proxies. If an Ingress exceeds them,
// all of its hosts answer 503, so that no other object gets their requests. Only hosts and paths are then read, so that it
// costs no more than the largest valid Ingress.

import { listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { type Finding, closing } from '#operator/resources/validation/finding.ts';

export const ingressBounds = { rules: 1000, paths: 2000, tls: 1000, tlsHosts: 2000 };

/** Findings for the size limits that an Ingress exceeds. */
export function ingressFaults(spec: unknown): Finding[] {
  const { rules, tls } = mappingOf(spec);
  const counts = [
    { field: 'rules', what: '`rules` has', count: listOf(rules).length, maxEntries: ingressBounds.rules },
    { field: 'tls', what: '`tls` has', count: listOf(tls).length, maxEntries: ingressBounds.tls },
    {
      field: 'rules',
      what: 'the paths of all `rules` have',
      count: countOf(rules, pathsOfRule),
      maxEntries: ingressBounds.paths,
    },
    {
      field: 'tls',
      what: 'the hosts of all `tls` have',
      count: countOf(tls, hostsOfTls),
      maxEntries: ingressBounds.tlsHosts,
    },
  ];
  return counts.flatMap(({ field, what, count, maxEntries }): Finding[] => {
    if (count <= maxEntries) return [];
    const problem = `${what} ${count} entries; expected at most ${maxEntries}`;
    const statement = closing('hosts', problem, '; split the Ingress into several');
    return [{ code: 'InvalidField', path: ['spec', field], ...statement }];
  });
}

export function pathsOfRule(rule: unknown): readonly unknown[] {
  return listOf(mappingOf(mappingOf(rule)['http'])['paths']);
}

function hostsOfTls(entry: unknown): readonly unknown[] {
  return listOf(mappingOf(entry)['hosts']);
}

function countOf(list: unknown, membersOf: (entry: unknown) => readonly unknown[]): number {
  return listOf(list).reduce((sum: number, entry) => sum + membersOf(entry).length, 0);
}
