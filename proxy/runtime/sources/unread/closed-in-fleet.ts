// Tells a new proxy whether waiting is of any use. Each proxy reports the units that it has closed because of unread
// inputs. If all proxies have closed a unit, a rollout cannot replace a proxy that serves the unit.

import type { Fleet } from '#proxy/runtime/main/fleet/fleet.ts';
import type { UnreadUnits } from './unread-units.ts';

/** Starts the reports. The returned function says whether another proxy may serve something that this one has closed. */
export function compareClosedUnits(
  unread: Pick<UnreadUnits, 'closedKeys'>,
  fleet: Pick<Fleet, 'reports' | 'state'>,
): () => boolean {
  let hasReported = false;
  fleet.reports('closed', () => {
    const { closedKeys } = unread;
    hasReported ||= closedKeys.length > 0;
    return hasReported ? Object.fromEntries(closedKeys.map((key) => [key, 1])) : null;
  });
  return () => {
    const closed = fleet.state('closed');
    // Proxies of all releases report their requests, so a proxy that says nothing about closed units counts as serving.
    const proxies = Math.max(fleet.state('requests')?.proxies ?? Infinity, closed?.proxies ?? 0);
    return unread.closedKeys.some((key) => closed?.values[key] !== proxies);
  };
}
