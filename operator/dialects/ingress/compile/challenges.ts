// Decides which namespace may answer ACME challenges for a host. Answering them gives access to certificates for the host
// (RFC 8555 8.3), so only the namespace that owns the host may do so. Other namespaces can share a host by adding paths, but
// do not own it. If a host has no owner, all namespaces may answer.
//
// The owner is the HTTPServer for the host on the plain HTTP port, where challenges arrive. Otherwise it is the older one of
// the first Ingress and the HTTPServer on the TLS port. If there is none, the same applies to the nearest wildcard.

import { hostKey, hostOwnerCell } from '#operator/compile/routes/hosts.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { memberNamespace } from './member-id.ts';
import { ingressOptions } from './options.ts';
import type { DatedMember } from './order.ts';
import { find } from '#operator/compile/engine/inputs.ts';

/**
 * The namespace that may answer ACME challenges for the host, or null if any may. `oldest` finds the oldest Ingress
 * that serves more than challenges on a host.
 */
export function challengedNamespace(
  read: Reader,
  host: string,
  oldest: (host: string) => DatedMember | null,
): string | null {
  const exact = ownerOf(read, { kind: 'exact', value: host }, oldest(host));
  if (exact !== null) return exact;
  const first = host.indexOf('.');
  for (let dot = first; dot !== -1; dot = host.indexOf('.', dot + 1)) {
    const rest = host.slice(dot);
    // Wildcards in an Ingress match one label.
    const ingress = dot === first ? oldest(`*${rest}`) : null;
    const found = ownerOf(read, { kind: 'suffix', value: rest }, ingress);
    if (found !== null) return found;
  }
  return null;
}

function ownerOf(
  read: Reader,
  match: { readonly kind: 'exact' | 'suffix'; readonly value: string },
  ingress: DatedMember | null,
): string | null {
  const { http, https } = read.get(ingressOptions, '');
  const clear = serverOf(read, hostKey(http, match));
  if (clear !== null) return namespaceOf(clear);
  const secure = serverOf(read, hostKey(https, match));
  if (secure === null || ingress === null) return namespaceOf(secure ?? ingress);
  return namespaceOf(secure.createdAt < ingress.createdAt ? secure : ingress);
}

function serverOf(read: Reader, key: string): DatedMember | null {
  const owner = read.get(hostOwnerCell, key);
  if (owner === '') return null;
  const slash = owner.indexOf('/');
  const { object } = find(read, 'HTTPServer', owner.slice(0, slash), owner.slice(slash + 1)) ?? {};
  return { createdAt: object?.createdAt ?? '', name: owner };
}

function namespaceOf(owner: DatedMember | null): string | null {
  return owner === null ? null : memberNamespace(owner.name);
}
