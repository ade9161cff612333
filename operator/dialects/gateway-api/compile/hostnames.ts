// Hostnames of listeners and routes. `*.a.io` stands for one or more labels before `a.io`, and '' for any host.

import type { HostMatch } from '#proxy/common/contract/units/units.ts';

/** Whether every host that matches `narrow` also matches `wide`. */
export function covers(wide: string, narrow: string): boolean {
  return wide === '' || wide === narrow || (wide.startsWith('*.') && narrow.endsWith(wide.slice(1)));
}

/** All other hostnames that cover this one, from the most specific to ''. */
export function widerHostnames(hostname: string): string[] {
  if (hostname === '') return [];
  const labels = hostname.split('.');
  const wildcards = labels.slice(1).map((_, index) => ['*', ...labels.slice(index + 1)].join('.'));
  return [...wildcards.filter((wildcard) => wildcard !== hostname), ''];
}

/** The hostnames that match both the listener and the route. A route without any takes the listener's. */
export function intersect(listener: string, route: readonly string[]): readonly string[] {
  if (route.length === 0) return [listener];
  const both = route.flatMap((name) => (covers(listener, name) ? [name] : covers(name, listener) ? [listener] : []));
  return [...new Set(both)];
}

/** Converts a hostname of the Gateway API to a host match. Null for '', which is any host. */
export function hostMatchOf(hostname: string): HostMatch | null {
  if (hostname === '') return null;
  return hostname.startsWith('*.') ? { kind: 'suffix', value: hostname.slice(1) } : { kind: 'exact', value: hostname };
}
