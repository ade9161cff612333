// Tells `easegress diff` which changes to header edits weaken a protection. It judges each header by its name.

import type { AccessRule } from '#proxy/common/contract/access.ts';
import { type Mapping, listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';

/** Headers that carry an identity or a credential, or that tell browsers and caches who may read a response. */
const bearsOnAccess =
  /auth|key|token|secret|cookie|user(?!-agent)|role|group|tenant|admin|internal|email|cert|forwarded-for|real-ip|access-control|security|policy|-options|cache-control/i;

/**
 * The rule for headers that a filter overwrites. Removing an entry is weaker, because the sender's value then passes.
 */
export const overwrittenHeaders: AccessRule = (before, after) => {
  const [old, now] = [relevantHeaders(before), relevantHeaders(after)];
  const isLost = (name: string): boolean => !Object.hasOwn(now, name) && !/^(?:access|cache)-control/.test(name);
  if (Object.keys(old).some(isLost)) return 'weaker';
  return sameValue(old, now) ? 'harmless' : 'unknown';
};

const removedHeaders: AccessRule = (before, after, parents) => {
  const asMap = (names: unknown) => Object.fromEntries(listOf(names).map((name) => [String(name).toLowerCase(), '']));
  const [old, now] = [asMap(before), asMap(after)];
  const direction = overwrittenHeaders(old, now, parents);
  return direction === 'harmless' && Object.keys(old).some((name) => !Object.hasOwn(now, name)) ? 'unknown' : direction;
};

export const headerEditAccess = { del: removedHeaders, set: overwrittenHeaders, add: overwrittenHeaders };

function relevantHeaders(headers: unknown): Mapping {
  const entries = Object.entries(mappingOf(headers)).filter(([name]) => bearsOnAccess.test(name));
  return Object.fromEntries(entries.map(([name, value]) => [name.toLowerCase(), value]));
}
