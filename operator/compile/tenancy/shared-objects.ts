// Objects in the operator's namespace that serve all namespaces.

import type { Reader } from '../engine/graph.ts';
import { watchedNamespaces } from '../engine/inputs.ts';
import { fleetInput } from '../listeners/fleet.ts';
import { operatorNamespace } from './options.ts';

/**
 * Continues the remedy "create one". `value` enables the kind in the chart. With `isAlwaysRead`, the operator reads the kind
 * in its own namespace even if that namespace is not watched.
 */
export function sharedObjectHint(read: Reader, value: string, { isAlwaysRead = false } = {}): string {
  if (read.get(fleetInput, '') === null) return '';
  const watched = read.get(watchedNamespaces, '');
  const watchesOwnNamespace = watched.length === 0 || watched.includes(read.get(operatorNamespace, ''));
  const unread =
    watchesOwnNamespace || isAlwaysRead
      ? ''
      : " (one in the operator's namespace is not seen, because `--namespace` leaves that out)";
  return `, and set \`${value}\` in the values of the chart${unread}`;
}
