// Converts addresses to the form of Ingress status, which has separate fields for IP addresses and host names. The API
// server rejects a status that mixes them up. Sorted and deduplicated, so that equal sets give equal lists.

import { isIP } from 'node:net';
import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';

export type PublishedAddress = { readonly ip: string } | { readonly hostname: string };

/** Omits values that are neither an address nor a DNS name. */
export function publishedAddresses(texts: Iterable<string>): readonly PublishedAddress[] {
  const sorted = [...new Set([...texts].map((text) => text.trim().toLowerCase()))].filter(isAddress).toSorted();
  return sorted.map((text) => (isIP(text) === 0 ? { hostname: text } : { ip: text }));
}

export function isAddress(text: string): boolean {
  if (isIP(text) !== 0) return true;
  return (
    text.length <= 253 &&
    /^(?=.*[a-z])([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)(\.[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)*$/.test(text)
  );
}

/**
 * A Service's external addresses, chosen as other Ingress controllers do. LoadBalancer: its assigned and external
 * addresses. ExternalName: that name. Any other type: its external addresses, else its cluster IP.
 */
export function serviceAddresses(service: Mapping): readonly PublishedAddress[] {
  const spec = mappingOf(service['spec']);
  const own = textsOf([spec['clusterIP']]).filter((text) => text !== 'None');
  const external = textsOf(spec['externalIPs']);
  switch (spec['type']) {
    case 'LoadBalancer': {
      const { ingress } = mappingOf(mappingOf(service['status'])['loadBalancer']);
      const points = (Array.isArray(ingress) ? ingress : []).map(mappingOf);
      const given = points.flatMap(({ ip, hostname }) =>
        textsOf([ip]).concat(typeof ip === 'string' ? [] : textsOf([hostname])),
      );
      return publishedAddresses([...given, ...external]);
    }
    case 'NodePort':
      return publishedAddresses(external.length > 0 ? external : own);
    case 'ExternalName':
      return publishedAddresses(textsOf([spec['externalName']]));
    default:
      return publishedAddresses(external.length > 0 ? external : own);
  }
}

function textsOf(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string' && each !== '') : [];
}
