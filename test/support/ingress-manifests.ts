// Manifests of Ingresses and their backends.

import type { KeyedCertificate } from '#proxy/primitives/crypto/certificate.ts';

type Fields = Readonly<Record<string, unknown>>;

export interface Meta {
  readonly namespace?: string;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly creationTimestamp?: string;
}

export function ingress(name: string, spec: Fields, meta: Meta = {}): Fields {
  return { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata: { name, ...meta }, spec };
}

/** `=/a` is an exact path, `/a` a prefix. */
export function hostRule(host: string, paths: Readonly<Record<string, string>>): Fields {
  const list = Object.entries(paths).map(([path, service]) => ({
    path: path.replace(/^=/, ''),
    pathType: path.startsWith('=') ? 'Exact' : 'Prefix',
    backend: backend(service),
  }));
  return { host, http: { paths: list } };
}

export function backend(service: string): Fields {
  return { service: { name: service, port: { name: 'http' } } };
}

/** A Service with one endpoint on this machine. */
export function service(name: string, port: number, { namespace = 'default' }: Meta = {}): Fields[] {
  const labels = { 'kubernetes.io/service-name': name };
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name, namespace },
      spec: { ports: [{ name: 'http', port: 80 }] },
    },
    {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name: `${name}-1`, namespace, labels },
      addressType: 'IPv4',
      endpoints: [{ addresses: ['127.0.0.1'] }],
      ports: [{ name: 'http', port }],
    },
  ];
}

export function tlsSecret(name: string, { certificate, key }: KeyedCertificate): Fields {
  const stringData = { 'tls.crt': certificate, 'tls.key': key };
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name }, type: 'kubernetes.io/tls', stringData };
}
