// Converts addresses to the form of Ingress status, which has separate fields for IP addresses and host names. The API
// server rejects a status that mixes them up. Sorted and deduplicated, so that equal sets give equal lists.

import { isIP } from 'node:net';
import type { V1Service } from '@kubernetes/client-node';
import type { Json } from '#operator/kubernetes/json.ts';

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
export function serviceAddresses({ spec, status }: Json<V1Service>): readonly PublishedAddress[] {
  const { type, clusterIP = 'None', externalIPs = [], externalName = '' } = spec ?? {};
  if (type === 'ExternalName') return publishedAddresses([externalName]);
  if (type === 'LoadBalancer') {
    const given = (status?.loadBalancer?.ingress ?? []).map(({ ip, hostname }) => ip ?? hostname ?? '');
    return publishedAddresses([...given, ...externalIPs]);
  }
  return publishedAddresses(externalIPs.length > 0 || clusterIP === 'None' ? externalIPs : [clusterIP]);
}
