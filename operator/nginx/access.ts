// The access phase of a route: address rules and authentication. By default a request must pass all of them; with
// `satisfy: any` one is enough.

import type { Action, Condition, Step } from '#proxy/filters/schemas.ts';
import { type Flow, resultsOf } from './flow.ts';
import type { Route } from './route.ts';

export const allAddresses = ['0.0.0.0/0', '::/0'];

const refuse: Action = { respond: { status: 403, reason: 'the client address is not allowed' } };

/** Admitted requests go on with the steps called `next`, which the caller adds. */
export function addAccess(flow: Flow, route: Readonly<Route>, next: string): void {
  const { addressRules, authentication, satisfyAny } = route;
  if (!satisfyAny || authentication.length === 0) {
    flow.steps('addresses', addressSteps(addressRules, false, refuse));
    for (const filter of authentication) flow.filter(filter);
    return;
  }
  flow.steps('addresses', addressSteps(addressRules, true, { result: 'result0' }), { result0: next });
  for (const [index, filter] of authentication.entries()) {
    const other = authentication[index + 1]?.name;
    const refused = other === undefined ? [] : resultsOf(filter).map((result) => [result, other] as const);
    flow.filter(filter, { '': next, ...Object.fromEntries(refused) });
  }
}

/** Steps that take `action` for the addresses which the rules allow, or which they deny. */
export function addressSteps(rules: Route['addressRules'], allowed: boolean, action: Action): Step[] {
  return rules.flatMap(({ allow, networks }, index) => {
    if (allow !== allowed) return [];
    const earlier = rules.slice(0, index).flatMap((rule) => (rule.allow === allow ? [] : rule.networks));
    const when: Condition[] = [];
    if (earlier.length > 0) when.push({ value: '$remote_addr', within: earlier, not: true });
    if (networks !== allAddresses) when.push({ value: '$remote_addr', within: networks });
    return [{ when, do: [action] }];
  });
}
