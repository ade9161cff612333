// A proxy closes a unit, and so refuses its requests, if the operator cannot read the unit's Secrets or ConfigMaps. A new
// proxy then delays its readiness, so that a rollout does not replace a proxy that still serves the unit. That delay is
// useless if all proxies have closed the unit, so each proxy reports its closed units to the fleet.

import type { Fleet } from './fleet.ts';

/** Starts the reports. The returned function says whether another proxy may serve something that this one has closed. */
export function compareClosedUnits(
  closedKeys: () => readonly string[],
  fleet: Pick<Fleet, 'reports' | 'state'>,
): () => boolean {
  let hasReported = false;
  fleet.reports('closed', () => {
    const keys = closedKeys();
    hasReported ||= keys.length > 0;
    return hasReported ? Object.fromEntries(keys.map((key) => [key, 1])) : null;
  });
  return () => {
    const closed = fleet.state('closed');
    // Proxies of all releases report their requests, so a proxy that says nothing about closed units counts as serving.
    const proxies = Math.max(fleet.state('requests')?.proxies ?? Infinity, closed?.proxies ?? 0);
    return closedKeys().some((key) => closed?.values[key] !== proxies);
  };
}
