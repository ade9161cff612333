// The order in which Envoy Gateway tries matches, for Gateways with the annotation `match-order`. It differs from ours in
// four ways: the longer of two expressions wins, `/a/` wins over the prefix `/a`, a method only counts as one header, and
// exact headers and queries win over expressions. Source: internal/gatewayapi/sort.go of Envoy Gateway 1.9.

import type { PathContent } from '#proxy/common/contract/units/units.ts';
import type { Match } from './matches.ts';

/** The lengths of the expressions that Envoy Gateway writes for a gRPC match without a service or method. */
const anyNameLength = { service: 44, method: 22 };

/** Returns the conditions of the match with their `matchOrder`, whose weights proxy/router/match-index.ts compares. */
export function inEnvoyOrder({ conditions, written }: Match): Partial<PathContent> {
  const { pathLength: _, ...withoutLength } = conditions;
  const { pathPrefix = '', methods, headers, queries } = conditions;
  const length = expressionLength(written);
  const matchOrder = [
    // Among expressions the longer one wins, and among equal prefixes the one with a trailing slash.
    length || Number(/.\/$/.test(pathPrefix)),
    methods.length + headers.length,
    methods.length + countExact(headers),
    queries.length,
    countExact(queries),
  ];
  return { ...(length > 0 ? withoutLength : conditions), matchOrder };
}

/** In bytes. 0 if the path is not a regular expression. */
function expressionLength(match: Match['written']): number {
  if ('path' in match) return match.path.type === 'RegularExpression' ? Buffer.byteLength(match.path.value) : 0;
  const { type, service = '', method = '' } = match.method ?? {};
  if (type !== 'RegularExpression' || service + method === '') return 0;
  return '//'.length + (service.length || anyNameLength.service) + (method.length || anyNameLength.method);
}

function countExact(conditions: PathContent['headers']): number {
  return conditions.filter(({ regexp }) => regexp === '').length;
}
