// The filters of a listener, which run before a route is chosen (GEP-5224, Gateway API 1.7).

import { z } from 'zod';
import { isMapping } from '#proxy/common/primitives/mapping.ts';
import { type FieldPath, type Finding, formatPath, isError } from '#operator/resources/validation/finding.ts';
import { readStrictly } from './read-strictly.ts';
import { externalAuthSchema } from './route-filters.ts';
import { localRefSchema } from './shared.ts';

const listenerFilterSchema = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('ExternalAuth'), externalAuth: externalAuthSchema }),
  z.strictObject({ type: z.literal('ExtensionRef'), extensionRef: localRefSchema }),
]);

export const listenerFiltersSchema = z.strictObject({ requests: z.array(listenerFilterSchema).max(64).default([]) });

export type ListenerFilter = z.infer<typeof listenerFilterSchema>;

/** Why the filters of a listener cannot be read. `field` is relative to the listener. */
export interface ListenerFilterFault {
  readonly reason: 'UnsupportedValue' | 'InvalidListenerFilter';
  readonly field: string;
  readonly message: string;
}

/** `at` is the path of the listener. Null if the filters are valid. */
export function checkListenerFilters(
  filters: unknown,
  at: FieldPath,
): { readonly fault: ListenerFilterFault; readonly findings: readonly Finding[] } | null {
  const { findings } = readStrictly(listenerFiltersSchema, filters, [...at, 'filters']);
  const first = findings.find(isError);
  if (first === undefined) return null;
  const field = formatPath(first.path.slice(at.length));
  const isUnsupported = first.code === 'UnknownProtectingField' || first.path.at(-1) === 'type';
  const reason = isUnsupported ? 'UnsupportedValue' : 'InvalidListenerFilter';
  return { fault: { reason, field, message: `${field}: ${first.message}` }, findings };
}

/**
 * Whether a listener has `filters`. Null and an empty list count as absent, because Helm charts render a field without
 * content that way.
 */
export function hasFilterField(listener: unknown): listener is { readonly filters: unknown } {
  const filters = isMapping(listener) ? (listener['filters'] ?? []) : [];
  return !Array.isArray(filters) || filters.length > 0;
}
