// The role of a session: proxy, runner or sidecar. Tenants control the Pods of runners and sidecars, so those do not
// count as proxies of the gateway. They get no ticket secrets and no questions, and only affect the status of objects in
// their own namespace.

import type { SessionAcks } from '../acks.ts';
import { isRunner } from '#proxy/common/contract/units/function-unit.ts';
import { isSidecar, serviceOfSidecar } from '#proxy/common/contract/sidecar.ts';
import type { View } from '../views/view.ts';

export type SessionRole = 'proxies' | 'runners' | 'sidecars';

export function roleOf(audiences: readonly string[]): SessionRole {
  if (isRunner(audiences)) return 'runners';
  return isSidecar(audiences) ? 'sidecars' : 'proxies';
}

export function standingOf(view: View): Pick<SessionAcks, 'noProxy' | 'holds' | 'names'> {
  const role = roleOf(view.audiences);
  if (role === 'proxies') return { holds: (unit) => view.has(unit) };
  if (role === 'runners') return { noProxy: true, holds: (unit) => view.has(unit) };
  const own = serviceOfSidecar(view.audiences)?.namespace;
  return {
    noProxy: true,
    names: () => view.names(),
    holds: (unit) => view.unit(unit)?.unit.origins.some(({ namespace }) => namespace === own) === true,
  };
}
