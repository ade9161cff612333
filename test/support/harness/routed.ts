// What a proxy's router finds in compiled units.

import type { OwnerContent, RuleContent } from '#proxy/common/contract/units/units.ts';
import { HostTable } from '#proxy/router/hosts/host-table.ts';
import { compileOwner } from '#proxy/router/owner.ts';
import { RouteMatch } from '#proxy/router/route-match.ts';
import { compileRule } from '#proxy/router/rule.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { readySlot, request } from '../fixtures/routes.ts';

type Units = ReadonlyMap<string, CompiledUnit>;
interface Asked {
  readonly host: string;
  readonly target: string;
}

/** Name of the pipeline, `503`, or `404`. */
export function routed(units: Units, listener: string, asked: Asked): string {
  return routerOf(units, listener)(asked);
}

/** Like `routed`, for many requests. */
export function routerOf(units: Units, listener: string): (asked: Asked) => string {
  const table = new HostTable<string>();
  const contents = new Map([...units].map(([name, { unit }]) => [name, unit.content]));
  for (const [name, { unit }] of units) {
    if (unit.kind !== 'owner' || unit.content.listener !== listener) continue;
    const content: OwnerContent = unit.content;
    const rules = content.rules.map((each) => compileRule(each, contents.get(each) as RuleContent, readySlot));
    table.set(compileOwner(name, content, rules));
  }
  return ({ host, target }) => {
    const owner = table.choose(host);
    const match = new RouteMatch<string>();
    if (owner === null || owner.route(request(target, { authority: host }), '', match) === 'NoRoute') return '404';
    return match.slot?.name ?? '503';
  };
}
