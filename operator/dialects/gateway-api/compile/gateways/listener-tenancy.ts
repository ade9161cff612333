// With `tenancy: strict`, a shared Gateway or its ListenerSet must not choose the certificate for a host that another
// namespace holds, unless the holder is a route that names it.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import type { Parsed } from '#operator/compile/engine/inputs.ts';
import { seniority } from '#operator/compile/tenancy/areas.ts';
import { holderAgainst } from '#operator/compile/tenancy/holders.ts';
import { hostRefusal, isStrict } from '#operator/compile/tenancy/hosts.ts';
import { attachmentCell } from '../routes/attach.ts';
import type { ListenerState } from './gateways.ts';
import { hostMatchOf } from '../hostnames.ts';

/** Null if the listener may serve its certificates. `index`: its position in the spec. */
export function lostHostname(
  read: Reader,
  { object: gateway, source: { origin: object } }: Parsed,
  { served }: ListenerState,
  index: number,
): Diagnostic | null {
  if (!isStrict(read) || served?.placement.kind !== 'shared' || served.hostname === '') return null;
  const path = `spec.listeners[${index}].hostname`;
  if (object.kind === 'ListenerSet' && served.hostname.startsWith('*')) {
    return hostRefusal(read, { object, createdAt: gateway?.createdAt ?? '' }, hostMatchOf(served.hostname), path);
  }
  // A Gateway's wildcard claims nothing, so any holder of that wildcard or a wider one counts. No real host has the
  // label `-`.
  const name = served.hostname.replace('*', '-');
  const createdAt = name === served.hostname ? (gateway?.createdAt ?? '') : '9999';
  const holder = holderAgainst(read, { object, order: seniority(object, createdAt) }, name);
  if (holder === null) return null;
  if (read.get(attachmentCell, keyOf(holder)).parents.some(({ parent }) => parent === served.parent)) return null;
  const found = hostRefusal(read, { object, createdAt }, hostMatchOf(name), path);
  return found === null ? null : { ...found, message: found.message.replace(name, served.hostname) };
}
