// Hosts of an Ingress that exceeds a limit. All of them respond with 503, so that no wildcard or default backend gets
// their requests. They share one owner per port, because ten thousand hosts with an owner and a rule each would cost a
// hundred times as much. If another Ingress has the same host, the owner of that host has precedence and decides by
// age, as usual (hosts.ts).

import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { HostMatch, RuleContent } from '#proxy/common/contract/units/units.ts';
import { inGroups } from '#operator/resources/http-server/closed-rules.ts';
import { emit } from '#operator/compile/engine/emit.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { hostMatches } from './claims.ts';
import { ownerContent } from './hosts.ts';
import { ingressPortCell } from './listeners.ts';
import type { Parsed } from '#operator/compile/engine/inputs.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { mayHave } from '#operator/compile/tenancy/hosts.ts';

export function closedOwners(read: Reader, { object, source }: Parsed<'Ingress'>): CompiledUnit[] {
  if (object === null || object.spec.closedHosts.length === 0) return [];
  const ingress = `${object.namespace}/${object.name}`;
  const claimant = { object: source.origin, createdAt: object.createdAt };
  const stated = object.spec.closedHosts.flatMap(({ host }) => hostMatches(host));
  const hosts = stated.filter((match) => mayHave(read, claimant, match));
  const rules = inGroups(hosts).map((group: HostMatch[], index) => {
    const content: RuleContent = { hosts: group, ipFilter: null, paths: [{ ...openPath, pipeline: null }] };
    return emit('rule', `rule/Ingress/${ingress}/closed/${index}`, content, [source]);
  });
  const names = rules.map(({ unit }) => unit.name);
  const precedence = { rank: 2, createdAt: object.createdAt, key: ingress };
  const owners = (['http', 'https'] as const).flatMap((port) => {
    const listener = read.get(ingressPortCell, port);
    if (listener === null) return [];
    return [
      emit('owner', `owner/Ingress/${port}/${ingress}/closed`, ownerContent(listener, precedence, names), [source]),
    ];
  });
  return [...owners, ...rules];
}
