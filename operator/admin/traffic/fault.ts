import { keyOf } from '#operator/resources/object.ts';
import { intendedReasons, type Condition } from '#operator/control/status/conditions.ts';
import type { ObjectStatus } from '#operator/control/status/object-status.ts';
import { objectOf, type Units } from './names.ts';

/** Why the object of a unit is not served as it specifies. Empty if it is. */
export function faultOfUnit(units: Units, statuses: ReadonlyMap<string, ObjectStatus>, unit: string): string {
  const object = objectOf(units, unit);
  const status = object === null ? undefined : statuses.get(keyOf(object));
  // The conditions of a route of the Gateway API stay true while a GlobalFilter closes the whole route.
  const error = status?.diagnostics.find(({ severity, path }) => severity === 'error' && path === '');
  return faultIn(status?.conditions) || (error?.message ?? '');
}

/** The message of the first condition that reports a fault. Empty if there is none. */
export function faultIn(conditions: readonly Condition[] = []): string {
  const wrong = conditions.find(({ status, reason }) => status === 'False' && !intendedReasons.has(reason));
  return wrong === undefined ? '' : wrong.message || wrong.reason;
}
