import { intendedReasons, type Condition } from '#operator/status/conditions.ts';

/** The message of the first condition that says that something is wrong; '' = there is none. */
export function faultIn(conditions: readonly Condition[] = []): string {
  const wrong = conditions.find(({ status, reason }) => status === 'False' && !intendedReasons.has(reason));
  return wrong === undefined ? '' : wrong.message || wrong.reason;
}
