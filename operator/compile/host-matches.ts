// The hosts that a rule of an HTTPServer states, in the forms in which the router compares them.

import type { HostMatch } from '#proxy/contract/units.ts';
import { hostName } from '#proxy/primitives/host-name.ts';
import type { RuleSpec } from '#operator/resources/http-server.ts';

interface StatedHost {
  readonly match: HostMatch;
  /** Inside the rule: `host`, `hosts[1].value`. */
  readonly path: string;
}

const hostsByRule = new WeakMap<RuleSpec, readonly StatedHost[]>();

/** A rule's configured hosts. A lone `*` matches any host, so it gives an empty list, as no host does. */
export function hostsOf(rule: RuleSpec): readonly StatedHost[] {
  const known = hostsByRule.get(rule);
  if (known !== undefined) return known;
  const hosts = readHosts(rule);
  hostsByRule.set(rule, hosts);
  return hosts;
}

function readHosts(rule: RuleSpec): readonly StatedHost[] {
  const stated: StatedHost[] = [];
  if (rule.host !== '') stated.push({ match: hostMatch(rule.host), path: 'host' });
  if (rule.hostRegexp !== '') stated.push({ match: { kind: 'regexp', value: rule.hostRegexp }, path: 'hostRegexp' });
  rule.hosts.forEach(({ isRegexp, value }, index) => {
    if (value === '') return;
    const path = `hosts[${index}].value`;
    stated.push({ match: isRegexp ? { kind: 'regexp', value } : hostMatch(value), path });
  });
  return stated.some(({ match }) => match.kind === 'suffix' && match.value === '') ? [] : stated;
}

/** In the form in which the router compares, with an IPv6 address without brackets. */
function hostMatch(text: string): HostMatch {
  const host = hostName(text);
  if (host.endsWith('*') && host !== '*') return { kind: 'prefix', value: host.slice(0, -1) };
  const bare = host.replace(/^\[(.*)\]$/, '$1');
  return bare.startsWith('*') ? { kind: 'suffix', value: bare.slice(1) } : { kind: 'exact', value: bare };
}
