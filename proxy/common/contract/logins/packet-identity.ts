// Decides whether the Connect pipeline of an MQTT broker proves who a client is. Compile and the broker use the same rule.

import type { FilterSchema } from '../filter-schema.ts';
import { allNodes, type NodeContent } from '../units/flow.ts';
import type { FilterLookup } from './later-rules.ts';

export function identifiesClients(flow: readonly NodeContent[], filterOf: FilterLookup): boolean {
  return allNodes(flow).some(({ filter }) => {
    const schema = filterOf(filter)?.schema;
    return schema !== undefined && mayIdentify(schema);
  });
}

/**
 * False for filters that only ban, limit, change or deliver packets. Users' own rules and calls may check anything, such as
 * a template that compares the certificate's name, or a server that gets the password.
 */
function mayIdentify({ role, identifies, forPackets, results }: FilterSchema): boolean {
  if (role === 'adaptor') return results.includes('result0');
  return identifies === true || (role !== 'guard' && forPackets !== true);
}
