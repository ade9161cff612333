// The hosts of an HTTPServer rule, in the forms that the router compares.

import type { HostMatch } from '#proxy/common/contract/units/units.ts';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import { hostName } from '#proxy/common/primitives/net/host-name.ts';
import type { RuleSpec } from '#operator/resources/http-server/http-server.ts';

interface ConfiguredHost {
  readonly match: HostMatch;
  /** Inside the rule: `host`, `hosts[1].value`. */
  readonly path: string;
}

const hostsByRule = new WeakMap<RuleSpec, readonly ConfiguredHost[]>();

/** A rule's configured hosts. A lone `*` matches any host, so it yields an empty list, like a rule without hosts. */
export function hostsOf(rule: RuleSpec): readonly ConfiguredHost[] {
  const known = hostsByRule.get(rule);
  if (known !== undefined) return known;
  const hosts = readHosts(rule);
  hostsByRule.set(rule, hosts);
  return hosts;
}

function readHosts(rule: RuleSpec): readonly ConfiguredHost[] {
  const configured: ConfiguredHost[] = [];
  if (rule.host !== '') configured.push({ match: hostMatch(rule.host), path: 'host' });
  if (rule.hostRegexp !== '')
    configured.push({ match: { kind: 'regexp', value: rule.hostRegexp }, path: 'hostRegexp' });
  rule.hosts.forEach(({ isRegexp, value }, index) => {
    if (value === '') return;
    const path = `hosts[${index}].value`;
    configured.push({ match: isRegexp ? { kind: 'regexp', value } : hostMatch(value), path });
  });
  return configured.some(({ match }) => match.kind === 'suffix' && match.value === '') ? [] : configured;
}

/** Converts to the form that the router compares, in which IPv6 addresses have no brackets. */
function hostMatch(text: string): HostMatch {
  const host = hostName(text);
  if (host.endsWith('*') && host !== '*') return { kind: 'prefix', value: host.slice(0, -1) };
  const bare = unbracketed(host);
  return bare.startsWith('*') ? { kind: 'suffix', value: bare.slice(1) } : { kind: 'exact', value: bare };
}
